using Graft.Consensus;

namespace Graft;

/// <summary>
/// The applier host that a replay uses instead of a node. Lets the caller await one request at a time.
/// </summary>
/// <param name="onIneffective">See <see cref="ReplayOptions.OnIneffective"/>.</param>
internal sealed class ReplayHost(Action<LogIndex>? onIneffective) : IApplierHost
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<StatePosition> _pending = new();

    // A state machine can fail between requests, and a halted applier answers none.
    private ApplyHaltedException? _halted;

    /// <summary>Entries that the state excludes because the log marks them as skipped.</summary>
    internal HashSet<LogIndex> Skipped { get; } = [];

    /// <summary>An entry that the log marks as skipped but that was applied anyway, or zero if there is none.</summary>
    internal LogIndex Missed { get; private set; }

    /// <summary>Submits a request to the applier and waits for the result.</summary>
    /// <returns>The resulting position of the state.</returns>
    internal Task<StatePosition> RequestAsync(Action request)
    {
        lock (_gate)
        {
            _pending = new TaskCompletionSource<StatePosition>(TaskCreationOptions.RunContinuationsAsynchronously);
            if (_halted is not null)
            {
                _pending.SetException(_halted);
            }
        }

        request();
        return _pending.Task;
    }

    void IApplierHost.Applied(ApplyWork work)
    {
        foreach (EntryOutcome outcome in work.Outcomes)
        {
            if (outcome.Fate is EffectsFate.Void or EffectsFate.Dropped)
            {
                onIneffective?.Invoke(outcome.Entry.Index);
            }
        }

        _pending.TrySetResult(work.Reached);
    }

    void IApplierHost.Opened(StatePosition position) => _pending.TrySetResult(position);

    void IApplierHost.Restored(EntryId snapshot, StatePosition position) => _pending.TrySetResult(position);

    void IApplierHost.ApplyHalted(ApplyHaltedException reason)
    {
        lock (_gate)
        {
            _halted = reason;
            _pending.TrySetException(reason);
        }
    }

    void IApplierHost.ApplierFailed(Exception bug) => _pending.TrySetException(bug);

    void IApplierHost.EntrySkipped(LogIndex entry) => Skipped.Add(entry);

    void IApplierHost.SkipReached(LogIndex entry, bool isMissed) => Missed = isMissed ? entry : Missed;

    void IApplierHost.ExecutionMissed(LogIndex entry, string reason) =>
        _pending.TrySetException(new InvalidDataException($"Entry {entry} can't be replayed. {reason}"));

    void IApplierHost.AddressChanged(NodeId node, string address)
    {
        // A replay connects to no nodes.
    }

    void IApplierHost.GroupCreated(GroupId group, Membership members, LogIndex at)
    {
        // The state already records the group, and a replay has no node that could host the group.
    }

    void IApplierHost.DigestReported(DigestReport report)
    {
        // A replay takes no part in digest comparison.
    }

    void IApplierHost.DigestBegun(LogIndex entry, IStateDigest digest) => digest.Dispose();

    void IApplierHost.Captured(CapturedState captured) => captured.Image.Dispose();

    void IApplierHost.CaptureFailed(Exception failure) => _pending.TrySetException(failure);

    void IApplierHost.ReportNotice(string text)
    {
        // Messages about the state machine's shutdown don't affect the state.
    }
}
