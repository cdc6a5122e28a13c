using System.Globalization;
using Graft.Network;

namespace Graft.Server;

/// <summary>Computes the cluster's current alarms, most urgent first. Thread-safe.</summary>
/// <remarks>
/// The thresholds follow those of <c>graft doctor</c>. deploy/alerts.yaml has the same ones for replication lag and
/// certificate expiry, but not for fsync latency and leader changes.
/// </remarks>
internal sealed class ClusterAlarms(ClusterView cluster, Timeline timeline)
{
    private const ulong FarBehind = 10_000;
    private const int TermsMax = 3;

    private static readonly TimeSpan TermsWindow = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan FlushMax = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CertificateNotice = TimeSpan.FromDays(30);
    private static readonly TimeSpan BackupAgeMax = TimeSpan.FromDays(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, DateTimeOffset> _since = new(StringComparer.Ordinal);

    // Points suggested commands at this node.
    private string Here => $" -c {cluster.Address}";

    /// <param name="status">This node's view of the group.</param>
    /// <param name="members">The members and their reachability.</param>
    /// <param name="evidence">The leaders' views and the members' reports.</param>
    /// <param name="spareVoters">The number of up-to-date voters beyond a quorum, which can be negative.</param>
    /// <param name="gap">The reason why the health is unknown, or null.</param>
    internal IReadOnlyList<ClusterAlarm> Of(
        GroupStatus status,
        IReadOnlyList<SeenMember> members,
        HealthEvidence evidence,
        int spareVoters,
        string? gap
    )
    {
        IReadOnlyList<MemberReport> reports = evidence.Reports;
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        ClusterAlarm[] all =
        [
            .. OfLeader(status, members, spareVoters, evidence.Pages?.View),
            .. OfGap(gap),
            .. members.SelectMany(member => OfMember(status, member)),
            .. reports.SelectMany(report => OfNode(report, members)),
            .. OfEffects(reports, members),
            .. ProgramAlarms.Of(
                [.. reports.Select(static each => each.Vitals).OfType<NodeVitals>()],
                $"graft doctor{Here}",
                members.Any(each =>
                    each is { IsReachable: true, Member.IsVoter: true }
                    && !MemberWatch.HasReported(each.Member.Id, reports)
                ),
                isMoving: status.Leader is { } leader && evidence.Pages?.View.IsVotingFollower(leader) == true
            ),
            .. OfCluster(reports, members.All(static member => member.IsReachable), now),
        ];
        lock (_gate)
        {
            var current = all.Select(static alarm => alarm.Id).ToHashSet(StringComparer.Ordinal);
            foreach (string resolved in _since.Keys.Where(id => !current.Contains(id)).ToArray())
            {
                _since.Remove(resolved);
            }

            return
            [
                .. all.OrderByDescending(static alarm => alarm.IsError)
                    .Select(alarm =>
                    {
                        _since.TryAdd(alarm.Id, alarm.Since ?? now);
                        return alarm with { Since = _since[alarm.Id] };
                    }),
            ];
        }
    }

    private static IEnumerable<ClusterAlarm> OfLeader(
        GroupStatus status,
        IReadOnlyList<SeenMember> members,
        int spareVoters,
        MembersView? pages
    )
    {
        int voters = members.Count(static member => member.Member.IsVoter);
        int up = members.Count(static member => member.Member.IsVoter && member.IsReachable);
        int needed = status.Membership.Quorum.Incoming.Size;
        if (status.Leader is null || (status.Role == Consensus.Role.Leader && up < needed))
        {
            yield return up < needed
                ? new ClusterAlarm(
                    "no-quorum",
                    IsError: true,
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"no quorum: {up} of {voters} voters reachable, {needed} required"
                    ),
                    "writes are blocked until the quorum is restored; start the voters that are down",
                    "graft help no-quorum"
                )
                : new ClusterAlarm(
                    "no-leader",
                    IsError: true,
                    "the cluster has no leader",
                    "an election normally takes about a second; if this persists, check the network"
                );
        }
        else if (spareVoters < 0 && up >= needed && members.Any(static member => member.IsLagging))
        {
            yield return new ClusterAlarm(
                "lagging-quorum",
                IsError: true,
                "writes wait until a lagging voter has caught up",
                "fewer than a quorum of voters are up to date"
            );
        }
        else if (up >= needed && spareVoters <= 0 && voters > 1)
        {
            yield return new ClusterAlarm(
                "no-tolerance",
                IsError: false,
                "one more failure will stop all writes",
                voters <= 2 ? "a cluster needs three voters to tolerate one failure"
                    : up == needed ? "a voter is down"
                    : pages?.DescribeVoterOutside(status.Membership) ?? "a voter has not caught up"
            );
        }
    }

    private static IEnumerable<ClusterAlarm> OfEffects(
        IReadOnlyList<MemberReport> reports,
        IReadOnlyList<SeenMember> members
    )
    {
        // All nodes have the same pages, so one report of damage stands for all.
        if (reports.FirstOrDefault(static report => report.Vitals?.Damage.Length > 0)?.Vitals is { } damaged)
        {
            yield return new ClusterAlarm(
                "damage",
                IsError: true,
                "the database is damaged on all nodes",
                $"{damaged.Damage}; restore a backup, or restore the archive to a time before the damage",
                "graft help replication-modes"
            );
        }

        if (reports.FirstOrDefault(static report => report.Vitals?.WebhookTrouble.Length > 0)?.Vitals is { } stuck)
        {
            yield return new ClusterAlarm(
                "webhook",
                IsError: true,
                "a webhook is stuck",
                stuck.WebhookTrouble,
                "graft webhook list"
            );
        }

        foreach (SeenMember node in members)
        {
            NodeVitals? vitals = reports.FirstOrDefault(report => report.Node == node.Member.Id)?.Vitals;
            if (vitals?.Repair is { Length: > 0 } repair)
            {
                yield return new ClusterAlarm(
                    $"repair {node.Member.Id}",
                    IsError: false,
                    $"{node.Called} has repaired damaged data",
                    repair,
                    "graft help failures"
                );
            }

            if (vitals?.ExecutorProblem is { Length: > 0 } problem)
            {
                yield return new ClusterAlarm(
                    $"executor {node.Member.Id}",
                    IsError: true,
                    $"{node.Called} can't execute writes",
                    problem,
                    "graft help replication-modes"
                );
            }

            if (vitals?.BlockingWork is { Length: > 0 } id)
            {
                yield return new ClusterAlarm(
                    $"blocked {node.Member.Id}",
                    IsError: true,
                    $"a slow request on {node.Called} keeps other writes waiting",
                    "The Activity page shows the request. Wait for it, or cancel it.",
                    $"graft cancel {id}"
                );
            }

            if (vitals?.RefusedCommand is { Length: > 0 } refusal)
            {
                yield return new ClusterAlarm(
                    $"refused {node.Member.Id}",
                    IsError: true,
                    $"{node.Called} refuses a write that has repeatedly crashed the node",
                    refusal,
                    "graft help replication-modes"
                );
            }
        }
    }

    private ClusterAlarm[] OfGap(string? gap) =>
        gap is null
            ? []
            :
            [
                new(
                    "health-unknown",
                    IsError: false,
                    "the cluster's health can't be verified",
                    gap,
                    $"graft doctor{Here}"
                ),
            ];

    private IEnumerable<ClusterAlarm> OfMember(GroupStatus status, SeenMember member)
    {
        if (!member.IsReachable)
        {
            yield return new ClusterAlarm(
                $"down {member.Member.Id}",
                member.Member.IsVoter,
                $"{member.Called} is not responding",
                "restart the node. If its machine is lost, replace the node",
                "graft help replace-a-machine"
            )
            {
                Since = member.SilentFor is { } silent ? TimeProvider.System.GetUtcNow() - silent : null,
            };
        }
        else if ((member.IsLagging || member.Lag > FarBehind) && status.Leader is not null)
        {
            yield return new ClusterAlarm(
                $"behind {member.Member.Id}",
                IsError: false,
                $"{member.Called} {(member.IsLagging ? "has not caught up" : "has high replication lag")}",
                "the node's disk or network is slower than that of the other nodes, or the node is catching up "
                    + "after an outage"
                    + (
                        cluster.Node.FindDependentGroup() is null
                            ? ""
                            : ". Also check that the node was started with graft run"
                    ),
                "graft help slow"
            );
        }
    }

    private IEnumerable<ClusterAlarm> OfNode(MemberReport report, IReadOnlyList<SeenMember> members)
    {
        if (
            report.Vitals is not { } vitals
            || members.FirstOrDefault(each => each.Member.Id == report.Node) is not { } node
        )
        {
            yield break;
        }

        if (vitals.Trouble.Length > 0)
        {
            yield return new ClusterAlarm(
                $"trouble {report.Node}",
                IsError: true,
                $"{node.Called} has stopped applying writes, or its data has diverged from the other nodes",
                vitals.Trouble,
                "graft help failures"
            );
        }

        if (vitals.MissingCopies > 0)
        {
            yield return new ClusterAlarm(
                $"copies {report.Node}",
                IsError: true,
                "too few nodes have a full copy of the latest writes",
                "a witness is standing in for an unavailable member; bring that member back, or add another one",
                "graft help failures"
            );
        }

        if (vitals.ArchiveTrouble.Length > 0)
        {
            yield return new ClusterAlarm(
                $"archive {report.Node}",
                IsError: true,
                $"{node.Called} reports that the archive is failing",
                vitals.ArchiveTrouble
            )
            {
                Since = vitals.ArchiveTroubleSince,
            };
        }

        if (DiskVerdict.IsLow(vitals))
        {
            yield return new ClusterAlarm(
                $"disk {report.Node}",
                DiskVerdict.IsFull(vitals),
                $"the disk of {node.Called} is nearly full",
                "a node with a full disk rejects writes, and a snapshot needs as much free space as the size "
                    + "of the database"
                    + (vitals.DiskHolders.Length > 0 ? $". Disk usage: {vitals.DiskHolders}" : "")
            );
        }

        if (vitals.LeaderPriorityObstacle.Length > 0)
        {
            yield return new ClusterAlarm(
                $"priority {report.Node}",
                IsError: false,
                $"{node.Called} is preferred but is not the leader",
                vitals.LeaderPriorityObstacle,
                "graft help leader-priorities"
            );
        }

        if (vitals.FlushSlow > FlushMax)
        {
            yield return new ClusterAlarm(
                $"flush {report.Node}",
                IsError: false,
                $"the disk of {node.Called} is slow",
                "high fsync latency delays writes and can cause leader elections",
                "graft help slow"
            );
        }

        if (vitals.CertificateExpires - vitals.Clock < CertificateNotice)
        {
            yield return new ClusterAlarm(
                $"certificate {report.Node}",
                vitals.CertificateExpires <= vitals.Clock,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"the certificate of {node.Called} "
                        + $"{(vitals.CertificateExpires <= vitals.Clock ? "expired" : "expires")} "
                        + $"on {vitals.CertificateExpires:yyyy-MM-dd}"
                ),
                "clients and other nodes can't connect to a node with an expired certificate; "
                    + "replace the certificate files",
                "graft help security"
            );
        }

        if ((vitals.AddressConflict.Length > 0 ? vitals.AddressConflict : vitals.OtherCluster) is { Length: > 0 } other)
        {
            yield return new ClusterAlarm(
                $"address {report.Node}",
                IsError: false,
                $"{node.Called}: {other}",
                "",
                $"graft doctor{Here}"
            );
        }
    }

    private IEnumerable<ClusterAlarm> OfCluster(
        IReadOnlyList<MemberReport> reports,
        bool areAllHere,
        DateTimeOffset now
    )
    {
        TimelineEvent[] latest = timeline.Read(long.MaxValue, 100);
        int terms = latest
            .Where(each => each.Kind == "leader" && now - each.Time < TermsWindow)
            .Select(static each => each.Term)
            .Distinct()
            .Count();
        if (terms > TermsMax)
        {
            yield return new ClusterAlarm(
                "elections",
                IsError: false,
                "the leader is changing frequently",
                "writes are blocked during each election",
                "graft help slow"
            );
        }

        string[] versions =
        [
            .. reports
                .Select(static report => report.Vitals?.Version ?? "")
                .Where(static version => version.Length > 0)
                .Distinct(StringComparer.Ordinal)
                .Order(StringComparer.Ordinal),
        ];
        if (versions.Length > 1)
        {
            yield return new ClusterAlarm(
                "versions",
                IsError: false,
                $"nodes are running different versions: {string.Join(", ", versions)}",
                "this is expected during a rolling upgrade; finish upgrading the remaining nodes"
            );
        }

        string[] archives =
        [
            .. reports
                .Where(static report => report.Vitals is { Version.Length: > 0, IsWitness: false })
                .Select(static report => report.Vitals!.Archive)
                .Distinct(StringComparer.Ordinal),
        ];
        if (archives.Length > 1)
        {
            yield return new ClusterAlarm(
                "archives",
                IsError: archives.Contains("", StringComparer.Ordinal),
                archives.Contains("", StringComparer.Ordinal)
                    ? "archiving is not configured on some nodes"
                    : $"nodes use different archives: {string.Join(", ", archives)}",
                "only the current leader archives writes, so start all nodes with the same --archive"
            );
        }

        var archive = ArchiveVerdict.Of([.. reports.Select(static report => report.Vitals).OfType<NodeVitals>()]);
        if (archive.State is ArchiveState.Unverified or ArchiveState.Unverifiable)
        {
            yield return new ClusterAlarm(
                "archive-unverified",
                IsError: false,
                "the archive is not verified yet",
                archive.Why,
                $"graft doctor{Here}"
            );
        }

        if (archives.Any(static location => location.Length > 0))
        {
            // An archive provides point-in-time recovery, so no backup alarm is needed.
            yield break;
        }

        // Each node records only the backups taken from that node, so a node that is down may have a newer one on
        // record.
        DateTimeOffset? backup = reports.Max(static report => report.Vitals?.BackupAt);
        DateTimeOffset? oldest = backup ?? timeline.Begin;
        if (areAllHere && reports.Count > 0 && now - oldest > BackupAgeMax)
        {
            yield return new ClusterAlarm(
                "backup",
                IsError: false,
                backup is null ? "no node has a record of a backup" : "the last backup is more than two days old",
                "replication doesn't protect against mistakes such as dropping a table",
                reports.Any(static report => report.Vitals?.ProgramRoots.Length > 0)
                    ? $"graft backup --all DIRECTORY{Here}"
                    : $"graft backup FILE{Here}"
            );
        }
    }
}
