using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// One transaction's request for one leader's write lock. For a transaction on a follower, the follower and the leader
/// each have an instance.
/// </summary>
/// <param name="token">The token that the transaction's commit command will carry.</param>
/// <param name="limit">How long an idle holder may keep others waiting.</param>
/// <param name="idle">The initial value of <see cref="Idle"/>.</param>
internal sealed class LockRequest(ulong token, TimeSpan limit, Func<TimeSpan> idle)
{
    private readonly TaskCompletionSource _granted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly AsyncSignal _changed = new() { Work = LoopWork.Short };
    private readonly Lock _gate = new();
    private volatile WriteLockState _state;

    internal ulong Token => token;

    internal TimeSpan Limit => limit;

    /// <summary>
    /// Returns how long the transaction has been waiting for its client. For a follower's transaction, the leader has
    /// only the last reported value.
    /// </summary>
    internal Func<TimeSpan> Idle { get; set; } = idle;

    /// <summary>The executor that had run all earlier writes at the grant, if this node had one.</summary>
    internal ICommandExecutor? Executor { get; set; }

    /// <summary>Whether the holder waits for <see cref="Applied"/>. Owned by the group's turns.</summary>
    internal bool IsUrgent { get; set; }

    /// <summary>The node that has the other instance; null for a transaction on the leader.</summary>
    internal NodeId? Peer { get; init; }

    /// <summary>
    /// Whether the transaction belongs to a remote client, so that only Graft's own short code awaits the request.
    /// </summary>
    internal bool IsServed { get; init; }

    /// <summary>
    /// The end of the busy timeout. From then on, the leader refuses the request while another transaction is ahead.
    /// </summary>
    internal Instant BusyAt { get; init; } = Instant.Never;

    /// <summary>The state. Thread-safe.</summary>
    internal WriteLockState State => _state;

    /// <summary>Completes when the lock is granted or the request ends.</summary>
    internal Task Granted => _granted.Task;

    /// <summary>
    /// Completes when the leader has applied or dropped the writes that it admitted before the grant, or when the
    /// request ends.
    /// </summary>
    internal Task Applied => _applied.Task;

    /// <summary>An index at or after those writes; zero until they are applied.</summary>
    internal LogIndex Index { get; private set; }

    /// <summary>Whether the state that the holder reads may lack some of those writes. Owned by the holder.</summary>
    internal bool IsBehind { get; set; } = true;

    /// <summary>Whether others wait for this holder. A follower learns this at each renewal. Thread-safe.</summary>
    internal bool HasWaiters
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The leader's term at the grant.</summary>
    internal Term Term { get; private set; }

    internal Instant GrantedAt { get; private set; }

    /// <summary>The leader's time for entries, and when it was read. Null if the leader hasn't reported it.</summary>
    internal (long WallTicks, Instant At)? LeaderClock { get; set; }

    /// <summary>When the leader last heard of a follower's request. Owned by the group's turns.</summary>
    internal Instant HeardAt { get; set; }

    /// <summary>Canceled when the connection of a follower's last call closes. Owned by the group's turns.</summary>
    internal CancellationToken Disconnected { get; set; }

    /// <summary>The <see cref="LockUse.Upload"/> of the holder's commit, if that is sent in parts.</summary>
    internal long Upload { get; set; }

    /// <summary>
    /// Returns the limit for the holders that follow a stalled one. Ten stalled holders then cost 2.5 times the limit.
    /// </summary>
    internal static TimeSpan Shorten(TimeSpan limit) => limit / 6;

    /// <summary>Returns the leader's time, as far as <see cref="LeaderClock"/> shows it.</summary>
    internal DateTimeOffset? LeaderTimeAt(Instant now) =>
        LeaderClock is var (ticks, at) ? DateTimeOffset.UnixEpoch.AddTicks(ticks) + (now - at) : null;

    /// <summary>Returns whether a command is this transaction's commit, or a part of it.</summary>
    internal bool Owns(LockUse use) => (use.Token != 0 && use.Token == token) || (Upload != 0 && use.Upload == Upload);

    /// <summary>
    /// Waits for <see cref="Granted"/> or <see cref="Applied"/>. Only the transaction may call this method. A served
    /// transaction resumes after the group's turn on the same thread if possible, because all writers wait for it.
    /// </summary>
    internal async Task WaitAsync(Task step)
    {
        while (IsServed && !step.IsCompleted)
        {
            await _changed.WaitAsync();
        }

        await step;
    }

    internal void Grant(Term term, Instant now)
    {
        (Term, GrantedAt) = (term, now);
        TrySet(WriteLockState.Held);
        _granted.TrySetResult();
        _changed.Set();
    }

    internal void SetApplied(LogIndex index)
    {
        Index = index;
        _applied.TrySetResult();
        _changed.Set();
    }

    /// <summary>Ends the request. Thread-safe.</summary>
    /// <returns>False if the request had already ended.</returns>
    internal bool TryEnd(WriteLockState state)
    {
        bool isSet = TrySet(state);
        _granted.TrySetResult();
        _applied.TrySetResult();
        _changed.Set();
        return isSet;
    }

    private bool TrySet(WriteLockState state)
    {
        lock (_gate)
        {
            bool isOpen = _state is WriteLockState.Waiting or WriteLockState.Held;
            _state = isOpen ? state : _state;
            return isOpen;
        }
    }
}
