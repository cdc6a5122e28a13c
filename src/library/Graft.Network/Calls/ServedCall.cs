namespace Graft.Network;

/// <summary>A request being served.</summary>
/// <param name="id">The request id, unique within its connection.</param>
/// <param name="deadline">The caller's deadline, as a timestamp.</param>
internal sealed class ServedCall(ulong id, long deadline)
{
    internal ulong Id { get; } = id;

    internal long Deadline { get; } = deadline;

    internal CancellationTokenSource Cancellation { get; } = new();

    /// <summary>Whether the caller has canceled the request. If so, no response is sent.</summary>
    internal bool IsCanceledByCaller { get; set; }

    internal Task Task { get; set; } = Task.CompletedTask;
}
