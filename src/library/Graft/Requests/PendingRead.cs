using System.Threading.Tasks.Sources;
using Graft.Consensus;

namespace Graft;

/// <summary>Tracks one read from the call to its result.</summary>
internal sealed class PendingRead : IValueTaskSource<QueryResult>
{
    /// <summary>
    /// A canceled request is released within this interval, regardless of the deadline, because the request may hold a
    /// large query or part of a memory budget.
    /// </summary>
    internal static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(5);

    // Copying a longer result into a response would delay the next entries.
    internal const int InlineResultBytesMax = 64 << 10;

    private ManualResetValueTaskSourceCore<QueryResult> _source = new() { RunContinuationsAsynchronously = true };
    private CancellationTokenRegistration _registration;
    private object? _query;
    private int _isEnded;

    internal PendingRead(
        ReadConsistency consistency,
        ReadOnlyMemory<byte>? query,
        Instant deadline,
        CancellationToken cancellation
    ) =>
        (Consistency, _query, Deadline, Cancellation, Level) = (
            consistency,
            query,
            deadline,
            cancellation,
            consistency.Kind
        );

    internal ReadConsistency Consistency { get; }

    /// <summary>
    /// The query for the state machine, or null if the read only waits. Cleared when the read fails, because the query
    /// may be large and a failed read may stay queued for a long time.
    /// </summary>
    internal ReadOnlyMemory<byte>? Query => Volatile.Read(ref _query) as ReadOnlyMemory<byte>?;

    /// <summary>
    /// A callback that queries the state machine, as an alternative to <see cref="Query"/>. Null if the read has no
    /// callback or has failed.
    /// </summary>
    internal Func<CancellationToken, ValueTask>? Ask
    {
        get => Volatile.Read(ref _query) as Func<CancellationToken, ValueTask>;
        init => _query = value ?? _query;
    }

    /// <summary>
    /// An optional callback that accesses the state machine directly, while no command is being applied.
    /// </summary>
    internal Action<IStateMachine>? Visit { get; init; }

    /// <summary>Whether the read ends when a quorum has confirmed it, without involving the state machine.</summary>
    internal bool IsConfirmationOnly { get; init; }

    /// <summary>
    /// Whether the caller's continuation is Graft's own short code, which may run on the thread that has the result.
    /// </summary>
    internal bool IsServed { get; init; }

    internal Instant Deadline { get; private set; }

    /// <summary>
    /// A separate time limit for the state machine, which replaces the deadline once the query starts. Zero if the
    /// deadline covers the query too.
    /// </summary>
    internal TimeSpan QueryTimeout { get; init; }

    internal CancellationToken Cancellation { get; }

    /// <summary>The consistency that was reached.</summary>
    internal ReadConsistencyKind Level { get; set; }

    /// <summary>The time at which confirmation was requested from the quorum, by this node's clock.</summary>
    internal Instant AskedAt { get; set; }

    /// <summary>The index that must be applied before the read is served.</summary>
    internal LogIndex WaitFor { get; set; }

    /// <summary>The meters that measure this read, or null if the read is not measured.</summary>
    internal GroupMeters? Meters { get; set; }

    /// <summary>The clock timestamp of the call.</summary>
    internal long BegunAt { get; set; }

    internal bool IsEnded => Volatile.Read(ref _isEnded) != 0;

    internal ValueTask<QueryResult> Task => new(this, _source.Version);

    /// <summary>Called when the state machine starts the query.</summary>
    internal void BeginQuery(Instant now) => Deadline = QueryTimeout > TimeSpan.Zero ? now + QueryTimeout : Deadline;

    internal void ListenToCancellation()
    {
        if (Cancellation.CanBeCanceled)
        {
            _registration = Cancellation.UnsafeRegister(
                static (read, token) =>
                    ((PendingRead)read!).TryFail(new OperationCanceledException("The read was canceled.", token)),
                this
            );
        }
    }

    internal bool TryComplete(LogIndex applied, ReadOnlyMemory<byte> result)
    {
        if (Interlocked.Exchange(ref _isEnded, 1) != 0)
        {
            return false;
        }

        Meters?.End(this, null);
        _source.RunContinuationsAsynchronously = !IsServed || result.Length > InlineResultBytesMax;
        _source.SetResult(new QueryResult(applied, Level, result));
        return true;
    }

    internal bool TryFail(Exception failure)
    {
        if (Interlocked.Exchange(ref _isEnded, 1) != 0)
        {
            return false;
        }

        Volatile.Write(ref _query, null);
        Meters?.End(this, failure);
        _source.SetException(failure);
        return true;
    }

    QueryResult IValueTaskSource<QueryResult>.GetResult(short token)
    {
        _registration.Dispose();
        return _source.GetResult(token);
    }

    ValueTaskSourceStatus IValueTaskSource<QueryResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<QueryResult>.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    ) => _source.OnCompleted(continuation, state, token, CallerContext.KeepSimulation(flags));
}
