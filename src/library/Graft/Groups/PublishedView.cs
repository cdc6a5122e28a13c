using Graft.Consensus;

namespace Graft;

/// <summary>
/// The state of a group that is published to other threads. Modified in the group's turn, unless a method says
/// otherwise.
/// </summary>
internal sealed class PublishedView(RaftCore core)
{
    private GroupView _view = GroupView.Of(core);
    private ulong _epoch = core.Membership.Epoch.Value;
    private ulong _commit = core.CommitIndex.Value;
    private ulong _readable;
    private ulong _applied;
    private ulong _processed;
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

    /// <summary>The commit index as of the last turn.</summary>
    internal LogIndex Commit => new(Volatile.Read(ref _commit));

    /// <summary>
    /// The last applied entry as of the last turn. Unlike with <see cref="Applied"/>, the group has also processed what
    /// the entries reported, such as addresses and skips.
    /// </summary>
    internal LogIndex Processed => new(Volatile.Read(ref _processed));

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

    /// <summary>Publishes the active version. Called by the apply loop.</summary>
    /// <returns>False if the version is not new, as when a rebuild replays the log.</returns>
    internal bool RaiseVersion(int version)
    {
        bool isNew = version > _version;
        Volatile.Write(ref _version, Math.Max(version, _version));
        return isNew;
    }

    /// <summary>
    /// Publishes that every committed entry is applied. Called by the apply loop between two turns, under the inbox's
    /// lock.
    /// </summary>
    internal void CatchUp(LogIndex applied)
    {
        Applied = LogIndex.Max(Applied, applied);
        Backlog.Clear();
    }

    internal void SetDivergence(string? divergence) =>
        Volatile.Write(ref _view, _view with { Divergence = divergence });

    /// <summary>Publishes the state of the core at the end of a full turn.</summary>
    /// <returns>The previous view, or null if nothing changed.</returns>
    internal GroupView? Update(LogIndex applied, LogIndex? removedAt, bool isRestoring)
    {
        GroupView before = _view;
        if (
            before.Role == core.Role
            && before.Term == core.Term
            && before.Leader == core.Leader
            && ReferenceEquals(before.Membership, core.Membership)
            && before.MembershipIndex == core.MembershipIndex
            && before.IsMembershipCommitted == (core.CommitIndex >= core.MembershipIndex)
            && before.IsMembershipApplied == (applied >= core.MembershipIndex)
            && before.IsWitness == (core.LogKind == LogKind.HeadersOnly)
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

    /// <summary>Publishes the indexes at the end of every turn.</summary>
    internal void Advance(LogIndex applied, Instant now)
    {
        LogIndex commit = core.CommitIndex;
        Volatile.Write(ref _commit, commit.Value);
        Volatile.Write(ref _readable, LogIndex.Min(commit, core.DurableIndex).Value);
        Applied = applied;
        Volatile.Write(ref _processed, applied.Value);
        if (applied >= commit || core.LogKind == LogKind.HeadersOnly)
        {
            _awaited = default;
            Backlog.Clear();
        }
        else if (applied >= _awaited)
        {
            _awaited = commit;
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
