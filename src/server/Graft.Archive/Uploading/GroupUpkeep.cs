using Graft.Consensus;

namespace Graft.Archive;

/// <summary>This node's verification, repair and maintenance of one group's archive in one epoch.</summary>
/// <remarks>
/// Only the leader responds to a failed verification, because the leader's storage and key define the archive. A
/// follower that filled its own separate directory would hide the misconfiguration. Followers only fill gaps between
/// existing segments and upload scheduled base snapshots, in <see cref="ArchiveMaintenance"/>.
/// </remarks>
internal sealed class GroupUpkeep
{
    // Uploading the log again is cheaper than a base snapshot and keeps all restore points, so that is tried first.
    private static readonly TimeSpan ResendTime = TimeSpan.FromSeconds(8);

    // A store that loses each upload soon after its verification must not reset the backoff.
    private static readonly TimeSpan StableTime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan BaseGracePeriod = TimeSpan.FromSeconds(30);

    private readonly ArchiveLocation _archive;
    private readonly TimeProvider _time;
    private readonly RepairBackoff _resends;
    private volatile bool _mustResend;
    private ChainProblem? _handled;
    private bool _isLossCounted;

    internal GroupUpkeep(
        ArchiveLocation archive,
        IArchivedGroup group,
        NodeId node,
        LogRetentionFloor retentionFloor,
        TailCleaner tails,
        ArchiverOptions options,
        TimeProvider time
    )
    {
        var clock = new Uptime(time);
        (_archive, _time, _resends) = (archive, time, new(clock));
        Verifier = new(archive, group, node, options, clock);
        Damage = new(group, clock);
        Bases = new(archive, group, node, Damage, time, clock);
        Maintenance = new(archive, group, retentionFloor, Verifier, Bases, tails, options.Retention, time, clock);
        Heartbeats = new(archive, group, time, clock);
    }

    internal GroupVerifier Verifier { get; }

    internal DamageWatch Damage { get; }

    internal BaseSender Bases { get; }

    internal ArchiveMaintenance Maintenance { get; }

    internal HeartbeatSender Heartbeats { get; }

    /// <summary>Orders the groups by their last failure in a <see cref="GroupRound"/>. Zero for none.</summary>
    internal long LastFailure { get; set; }

    /// <summary>Whether the leader must upload all entries after the last sealed segment again.</summary>
    internal bool MustResend
    {
        get => _mustResend;
        set => _mustResend = value;
    }

    /// <summary>The problem to alert on, and when it began.</summary>
    internal (DateTimeOffset Since, string Why)? Trouble =>
        Damage.Trouble
        ?? (Verifier.Trouble, Bases.Failures.Now) switch
        {
            ({ } found, { } failure) => (found.Since, $"{found.Why} {failure.Why}"),
            (null, { } failure) when _time.GetUtcNow() - failure.Since >= BaseGracePeriod => (
                failure.Since,
                failure.Why
            ),
            ({ } found, null) when Verifier.Problem is { IsSnapshotUseless: false } && !Bases.Backoff.IsDue => (
                found.Since,
                $"{found.Why} Repeated snapshots are up to 15 minutes apart. "
                    + "To upload one now, run 'graft archive snapshot'."
            ),
            (var found, _) => found,
        };

    /// <summary>Repairs the problem that verification found, if any. Call about once a second.</summary>
    /// <param name="mayRepair">Whether this node is the leader.</param>
    /// <param name="isUploading">Whether entries are waiting to be uploaded.</param>
    /// <param name="onLoss">Called once per incident in which objects were lost or corrupt.</param>
    /// <param name="cancellation">Cancels the repair.</param>
    internal async Task RepairAsync(bool mayRepair, bool isUploading, Action onLoss, CancellationToken cancellation)
    {
        await Damage.PollAsync(cancellation);
        if (Verifier.Problem is not { } problem)
        {
            _isLossCounted &= Verifier.HasFailed;
            if (Verifier.CrossesSwitch)
            {
                // The chain is restorable, but only with the nodes' SQLite library. Let a round see the last upload.
                if (mayRepair && !(Verifier.CheckedAt <= Bases.SentAt) && !Verifier.SeesUpload)
                {
                    await Bases.TrySendAsync(cancellation);
                }
            }
            else if (!Maintenance.IsBaseDue)
            {
                Bases.Failures.Succeed();
                if (Verifier.HealthyFor >= StableTime)
                {
                    Bases.Backoff.Reset();
                    _resends.Reset();
                }
            }

            return;
        }

        if (!mayRepair || (isUploading && problem.Kind == ChainProblemKind.Late))
        {
            return;
        }

        if (
            !_isLossCounted
            && (
                problem.Kind == ChainProblemKind.Lost
                || (problem.Kind == ChainProblemKind.Gap && Verifier.Damaged.Count > 0)
            )
        )
        {
            _isLossCounted = true;
            onLoss();
        }

        // Once per round of verification, because the store may forbid deletion.
        if (!ReferenceEquals(problem, _handled))
        {
            _handled = problem;
            foreach (string tail in problem.ObsoleteTails)
            {
                await _archive.DeleteAsync(tail, cancellation);
            }
        }

        if (_resends.IsDue)
        {
            _resends.Record(TimeSpan.Zero);
            MustResend = true;
            foreach (SkipName marker in problem.Markers)
            {
                await _archive.DeleteAsync(marker.ToString(), cancellation);
                await SkipMark.WriteAsync(_archive.Store, marker, _archive.Keys, cancellation);
            }
        }

        if (
            (problem.Kind == ChainProblemKind.Outdated || problem.Duration >= ResendTime)
            && !problem.IsSnapshotUseless
            && !Verifier.SeesUpload
        )
        {
            await Bases.TrySendAsync(cancellation);
        }
    }
}
