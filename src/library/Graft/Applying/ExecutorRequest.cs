namespace Graft;

/// <summary>Requests that an executor be opened on the state after everything submitted so far.</summary>
/// <param name="PartBytesMax">The maximum size of a part of the executor's effects.</param>
internal sealed record ExecutorRequest(int PartBytesMax)
{
    internal TaskCompletionSource<OpenedExecutor> Done { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal void Refuse(RejectReason reason, string message) =>
        Done.TrySetException(new RejectedException(reason, message));
}
