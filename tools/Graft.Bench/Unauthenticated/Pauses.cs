namespace Graft.Bench.Strangers;

/// <summary>Pauses all unauthenticated clients. Thread-safe.</summary>
internal sealed class Pauses
{
    private TaskCompletionSource _end = Ended();

    /// <summary>Waits until the current pause, if any, has ended.</summary>
    internal Task EndAsync(CancellationToken cancellation) => Volatile.Read(ref _end).Task.WaitAsync(cancellation);

    internal void Begin() =>
        Volatile.Write(ref _end, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));

    internal void End() => Volatile.Read(ref _end).TrySetResult();

    private static TaskCompletionSource Ended()
    {
        var ended = new TaskCompletionSource();
        ended.SetResult();
        return ended;
    }
}
