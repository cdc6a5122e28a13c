using System.Threading.Tasks.Sources;

namespace Graft.Network;

/// <summary>A request awaiting a response. Completes exactly once, with whichever outcome comes first.</summary>
/// <param name="id">The request ID, unique within its connection.</param>
/// <param name="position">
/// The end offset of the request in the outgoing stream; see <see cref="Outbox.TakenPosition"/>.
/// </param>
/// <param name="timeout">The caller's timeout.</param>
/// <param name="deadline">The deadline, as a timestamp.</param>
/// <param name="onItem">Receives items pushed before the response.</param>
internal sealed class PendingCall(
    ulong id,
    ulong position,
    TimeSpan timeout,
    long deadline,
    Action<ReadOnlyMemory<byte>>? onItem
) : IValueTaskSource<CallReply>
{
    private ManualResetValueTaskSourceCore<CallReply> _source = new() { RunContinuationsAsynchronously = true };
    private CallReply _reply;
    private Exception? _failure;

    internal ulong Id { get; } = id;

    internal ulong Position { get; } = position;

    internal TimeSpan Timeout { get; } = timeout;

    internal long Deadline { get; } = deadline;

    internal Action<ReadOnlyMemory<byte>>? OnItem { get; } = onItem;

    /// <summary>How long the request keeps running after <see cref="Deadline"/>.</summary>
    internal TimeSpan Extension { get; init; }

    /// <summary>Disposed when the caller takes the outcome.</summary>
    internal CancellationTokenRegistration Cancellation { private get; set; }

    internal ValueTask<CallReply> Task => new(this, _source.Version);

    /// <summary>Stores the response. Must be followed by one of the methods that resume the caller.</summary>
    internal void SetReply(in CallReply reply) => _reply = reply;

    /// <summary>Runs the caller's continuation on the current thread.</summary>
    internal void ResumeHere()
    {
        _source.RunContinuationsAsynchronously = false;
        Resume();
    }

    /// <summary>Schedules the caller's continuation.</summary>
    internal void ResumeElsewhere() => Resume();

    internal void Fail(Exception exception)
    {
        _failure = exception;
        ResumeElsewhere();
    }

    private void Resume()
    {
        if (_failure is null)
        {
            _source.SetResult(_reply);
        }
        else
        {
            _source.SetException(_failure);
        }
    }

    CallReply IValueTaskSource<CallReply>.GetResult(short token)
    {
        Cancellation.Dispose();
        return _source.GetResult(token);
    }

    ValueTaskSourceStatus IValueTaskSource<CallReply>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<CallReply>.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    ) => _source.OnCompleted(continuation, state, token, CallerContext.KeepSimulation(flags));
}
