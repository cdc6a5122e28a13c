using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Manages the index gap (<see cref="IndexGap"/>) that a node adds at the end of the log after a recovery from a lost
/// quorum, before becoming leader for the first time (docs/internals/recovery.md).
/// </summary>
internal sealed class RecoveryGap(GroupServices services, GroupSettings settings, RaftCore core, ApplyPipeline apply)
{
    // After this many failures of the state machine, the log continues without a gap. Only a command can correct a
    // state that can't be serialized, and commands need a leader.
    private const int MachineFailuresMax = 3;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5);

    // The group's bootstrap entry, which is never written by a recovery.
    private static readonly LogIndex BootstrapIndex = new(1);

    private EntryId _end;
    private int _machineFailures;

    /// <summary>The time at which a failed snapshot is retried.</summary>
    internal Instant RetryAt { get; private set; } = Instant.DistantPast;

    /// <summary>
    /// Returns the last entry before the recovery that made this node the group's only voter, or null if the log
    /// doesn't end with such a recovery.
    /// </summary>
    internal static LogIndex? KeptByRecovery(RestoredState restored, NodeId self)
    {
        LogIndex? kept = null;
        LogIndex next = restored.Log is [.., var run] ? run.Last : LogIndex.Zero;
        for (int i = restored.Memberships.Length - 1; i >= 0 && restored.Memberships[i].Index == next; i--)
        {
            Membership membership = restored.Memberships[i].Membership;
            Membership before = i > 0 ? restored.Memberships[i - 1].Membership : restored.MembershipAtStart.Membership;
            if (
                next == BootstrapIndex
                || membership.Epoch.Number <= before.Epoch.Number
                || membership.IsJoint
                || membership.IncomingVoters is not [var only]
                || only != self
            )
            {
                break;
            }

            next = next.Previous;
            kept = next;
        }

        return kept;
    }

    /// <summary>
    /// Whether an on-disk state is ahead of a recovered log, because entries were committed and applied but not yet
    /// fsynced to the log.
    /// </summary>
    /// <remarks>Such a state is kept, and the recovered log's entries are not reapplied.</remarks>
    internal static bool IsAheadOfLog(RaftCore core, EntryId applied) =>
        core.AwaitsGap
        && applied != EntryId.Zero
        && applied.Index >= core.Log.Base.Index
        && !core.Log.Contains(applied);

    /// <summary>
    /// Whether the gap's snapshot can be taken now. If applying has halted, the log continues without a gap.
    /// </summary>
    internal bool IsDue(Instant now)
    {
        if (!core.AwaitsGap || apply.IsRestoring || now < RetryAt)
        {
            return false;
        }

        if (apply.Halted is { } halted)
        {
            ContinueWithout(halted.Message, now);
            return false;
        }

        if (Planted.LostIndexesReused)
        {
            ContinueWithout("planted", now);
            return false;
        }

        return apply.Submitted >= apply.Committed && !apply.IsBusy;
    }

    /// <summary>Continues the log after the gap, once the snapshot that ends with the gap is durable.</summary>
    internal void Cross(Snapshot snapshot, Instant now)
    {
        _end = snapshot.Last;
        core.CrossGap(snapshot, now);
        ReportNotice(
            $"{settings.Group} was recovered from a lost quorum. The log continues at index {snapshot.Last.Index}, "
                + "so that the indexes of lost entries are never reused."
        );
    }

    /// <summary>Whether a snapshot is the one that ends with the gap.</summary>
    internal bool EndsWith(EntryId snapshot) => snapshot == _end;

    internal void Retry(Exception failure)
    {
        RetryAt = services.Clock.Now + RetryPause;
        ReportNotice(
            $"{settings.Group} was recovered from a lost quorum, and cannot elect a leader until a snapshot of its "
                + $"state is written. Writing the snapshot failed, and is retried every {RetryPause.TotalSeconds:0} "
                + $"s. {failure.Message}"
        );
    }

    /// <summary>Handles an exception that the state machine threw while capturing or writing its state.</summary>
    internal void OnMachineFailed(Exception failure, bool isOptOut, Instant now)
    {
        if (core.AwaitsGap && (isOptOut || (!IsStorageError(failure) && ++_machineFailures >= MachineFailuresMax)))
        {
            ContinueWithout(failure.Message, now);
        }
    }

    // Storage can be repaired without a leader. Its errors pass through the state machine, which may wrap them.
    private static bool IsStorageError(Exception failure) =>
        failure is SnapshotException or DiskException or StorageFailedException or IOException
        || (failure.InnerException is { } cause && IsStorageError(cause));

    private void ContinueWithout(string reason, Instant now)
    {
        core.GoOnWithoutGap(now);
        ReportNotice(
            $"{settings.Group} was recovered from a lost quorum, but the log continues without an index gap, so the "
                + "indexes of lost entries, and the session IDs and fencing tokens based on them, will be reused. "
                + reason
        );
    }

    private void ReportNotice(string text) => services.Failure.ReportNotice(settings.Group, text);
}
