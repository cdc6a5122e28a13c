using Graft.Consensus;

namespace Graft;

/// <summary>
/// Implements group commit: decides whether a leader proposes new writes now or waits until the previous batch is
/// stored.
/// </summary>
/// <remarks>
/// The overhead of a batch on each node is about that of a hundred entries, and while one batch is being fsynced the
/// next would wait for the disks anyway. So writes accumulate meanwhile, like packets under Nagle's algorithm (RFC
/// 896). If commits are slow because the nodes are far apart, the next batch is sent as soon as one node has stored the
/// previous batch. If most callers of a small batch are about to write again (see <see cref="CallerResumer"/>), the
/// next batch also waits for their writes. Otherwise the callers would split into two sets that take turns.
/// </remarks>
internal sealed class BatchWindow(RaftCore core)
{
    private static readonly TimeSpan ShortCommit = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(5);

    // Larger batches gain more from overlapping with each other than from growing.
    private const int AwaitedWritesMax = 128;

    private LogIndex _last;
    private volatile bool _awaitsCallers;
    private TimeSpan _applyTime;
    private volatile bool _isBusy;
    private volatile bool _isCommitNear = true;
    private volatile bool _isExecutionEndingSoon;
    private volatile bool _isLockInUse;

    // Commit latency is measured for only one batch at a time, because under load the next batch is sent before the
    // previous commit is recorded.
    private LogIndex _timed;
    private Instant _timedFrom;
    private TimeSpan _commitTime;

    /// <summary>The time at which the last batch was proposed.</summary>
    internal Instant ProposedAt { get; private set; }

    /// <summary>The time at which the next batch is sent regardless, or Never if no batch is in flight.</summary>
    internal Instant OpensAt => _isBusy ? ProposedAt + MaxDelay : Instant.Never;

    /// <summary>Returns the time at which the group needs a turn to send the next batch.</summary>
    /// <remarks>
    /// While commits are slow, each new write starts a turn, so only the writes that are already queued need a timer.
    /// Otherwise a busy node would run an extra turn for every batch of every group.
    /// </remarks>
    internal Instant NextDeadline(bool hasQueued) => hasQueued || IsTurnExpectedSoon ? OpensAt : Instant.Never;

    /// <summary>Whether the next batch may be sent.</summary>
    internal bool IsOpen(Instant now)
    {
        if (_isBusy && (now >= OpensAt || (!_awaitsCallers && core.CommitIndex >= _last)))
        {
            _isBusy = false;
        }

        return !_isBusy || (!_isCommitNear && !_awaitsCallers && core.IsNewestStored);
    }

    /// <summary>Whether a batch is in flight. Thread-safe.</summary>
    internal bool IsBusy => _isBusy;

    /// <summary>
    /// Whether a batch is in flight and expected to commit soon, which will trigger the next turn. Thread-safe.
    /// </summary>
    internal bool IsCommitExpectedSoon => _isBusy && _isCommitNear && !_isLockInUse;

    /// <summary>
    /// Records whether the write lock is in use. Only a turn passes the lock on, so no turn is postponed meanwhile.
    /// </summary>
    internal void SetLockInUse(bool isInUse) => _isLockInUse = isInUse;

    /// <summary>
    /// Records whether the leader is executing commands, and will start a turn to collect them within a few
    /// milliseconds.
    /// </summary>
    internal void SetExecutionEndingSoon(bool isEndingSoon) => _isExecutionEndingSoon = isEndingSoon;

    /// <summary>Whether a turn follows soon, so that a new write need not start one. Thread-safe.</summary>
    internal bool IsTurnExpectedSoon => IsCommitExpectedSoon || (_isExecutionEndingSoon && !_isLockInUse);

    /// <summary>Records that a batch was proposed.</summary>
    /// <param name="last">The index of the batch's last entry.</param>
    /// <param name="now">The current time.</param>
    /// <param name="writes">The number of writes in the batch.</param>
    /// <param name="prompt">The number of those writes that have a prompt caller.</param>
    internal void Begin(LogIndex last, Instant now, int writes = 0, int prompt = 0)
    {
        // Waiting for a slow state machine would leave the disks idle.
        _awaitsCallers =
            prompt * 2 > writes && writes <= AwaitedWritesMax && _isCommitNear && _applyTime * 2 <= _commitTime;
        (_last, ProposedAt, _isBusy) = (last, now, true);
        if (_timed == LogIndex.Zero)
        {
            (_timed, _timedFrom) = (last, now);
        }
    }

    /// <summary>Records that the log is committed up to the given index.</summary>
    internal void Commit(LogIndex commit, Instant now)
    {
        if (commit >= _timed && _timed != LogIndex.Zero)
        {
            // Cap the sample: a batch that had to wait for a quorum is a poor predictor of the next ones.
            TimeSpan taken = now - _timedFrom;
            _commitTime = ((_commitTime * 7) + (taken < MaxDelay ? taken : MaxDelay)) / 8;
            _isCommitNear = _commitTime <= ShortCommit;
            _timed = LogIndex.Zero;
        }

        if (commit >= _last && !_awaitsCallers)
        {
            _isBusy = false;
        }
    }

    /// <summary>Records how long the state machine took to apply the writes of prompt callers.</summary>
    internal void RecordApply(TimeSpan taken) =>
        _applyTime = ((_applyTime * 7) + (taken < MaxDelay ? taken : MaxDelay)) / 8;

    /// <summary>Records that the callers have had their chance to write again. Thread-safe.</summary>
    internal void StopAwaitingCallers() => _awaitsCallers = false;

    /// <summary>Records that entries were applied, and that no prompt caller is waiting for them.</summary>
    internal void StopAwaitingCallers(LogIndex applied)
    {
        if (applied >= _last)
        {
            _awaitsCallers = false;
        }
    }
}
