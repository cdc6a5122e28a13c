using Graft.Consensus;

namespace Graft;

/// <summary>The state of a group that is published to other threads. Modified only in the group's turn.</summary>
internal sealed class PublishedView(GroupView first)
{
    private GroupView _view = first;
    private ulong _epoch = first.Membership.Epoch.Value;
    private ulong _readable;
    private ulong _applied = first.Applied.Value;
    private int _version;

    // A commit index that isn't applied yet.
    private LogIndex _awaited;

    /// <summary>A lower bound of the time for which a committed entry has waited to be applied.</summary>
    internal PendingSince Backlog { get; } = new();

    internal PublishedLease Lease { get; } = new();

    /// <summary>The group's state as of the last turn.</summary>
    internal GroupView Now => Volatile.Read(ref _view);

    /// <summary>
    /// The latest epoch of any configuration that the group has had on this node. The epoch is retained even if another
    /// log replaces that configuration.
    /// </summary>
    internal Epoch Epoch => new(Volatile.Read(ref _epoch));

    /// <summary>
    /// The index up to which this node's log is both committed and on disk. Later entries on disk may be about to be
    /// replaced.
    /// </summary>
    internal LogIndex Readable => new(Volatile.Read(ref _readable));

    /// <summary>
    /// The last applied entry. It is published before that entry's write completes, because the write's caller may run
    /// before the turn ends.
    /// </summary>
    internal LogIndex Applied
    {
        get => new(Volatile.Read(ref _applied));
        set => Volatile.Write(ref _applied, value.Value);
    }

    /// <summary>
    /// Publishes immediately that the state machine has halted, before waiting callers are failed. Pass null when
    /// applying has resumed.
    /// </summary>
    internal void SetHalted(ApplyHaltedException? reason) =>
        Volatile.Write(
            ref _view,
            _view with
            {
                Halted = reason,
                Interruptions = _view.Interruptions + (reason is null ? 0 : 1),
            }
        );

    /// <inheritdoc cref="GraftGroup.ActiveVersion"/>
    internal int ActiveVersion => Volatile.Read(ref _version);

    /// <summary>Publishes the active version. Unlike the other methods, called by the apply loop.</summary>
    /// <returns>False if the version is not new, as when a rebuild replays the log.</returns>
    internal bool RaiseVersion(int version)
    {
        bool isNew = version > _version;
        Volatile.Write(ref _version, Math.Max(version, _version));
        return isNew;
    }

    internal void SetDivergence(string? divergence) =>
        Volatile.Write(ref _view, _view with { Divergence = divergence });

    /// <summary>Publishes the current state of the core and the applied index at the end of a turn.</summary>
    /// <returns>The previous view, or null if nothing changed.</returns>
    internal GroupView? Update(RaftCore core, LogIndex applied, LogIndex? removedAt, bool isRestoring)
    {
        Volatile.Write(ref _readable, LogIndex.Min(core.CommitIndex, core.DurableIndex).Value);
        Applied = applied;
        GroupView before = _view;
        if (
            before.Role == core.Role
            && before.Term == core.Term
            && before.Leader == core.Leader
            && before.Commit == core.CommitIndex
            && before.Applied == applied
            && ReferenceEquals(before.Membership, core.Membership)
            && before.Removed == removedAt
            && before.IsRestoring == isRestoring
            && before.CopyShortage == core.CopyShortage
        )
        {
            return null;
        }

        int interruptions = before.Interruptions + (isRestoring && !before.IsRestoring ? 1 : 0);
        Volatile.Write(
            ref _view,
            GroupView.Of(core, applied, before.Halted, before.Divergence, removedAt, isRestoring, interruptions)
        );
        return before;
    }

    /// <summary>Tracks how long committed entries wait to be applied. Called at the end of a turn.</summary>
    internal void FollowBacklog(Instant now)
    {
        if (_view.Applied >= _view.Commit || _view.IsWitness)
        {
            _awaited = default;
            Backlog.Clear();
        }
        else if (_view.Applied >= _awaited)
        {
            _awaited = _view.Commit;
            Backlog.Set(now);
        }
    }

    /// <summary>Records the epoch of the published view.</summary>
    /// <returns>Whether the epoch is later than every previous epoch.</returns>
    internal bool HasEpochRisen()
    {
        if (_view.Membership.Epoch.Value <= _epoch)
        {
            return false;
        }

        Volatile.Write(ref _epoch, _view.Membership.Epoch.Value);
        return true;
    }
}
