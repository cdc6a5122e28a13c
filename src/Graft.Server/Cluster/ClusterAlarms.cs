using System.Globalization;

namespace Graft.Server;

/// <summary>Computes the cluster's current alarms, most urgent first. Thread-safe.</summary>
/// <remarks>The thresholds match those of <c>graft doctor</c> and deploy/alerts.yaml.</remarks>
internal sealed class ClusterAlarms(ClusterView cluster, Timeline timeline)
{
    private const long DiskFreeMin = 1L << 30;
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
    /// <param name="reports">The members' own reports.</param>
    internal IReadOnlyList<ClusterAlarm> Of(
        GroupStatus status,
        IReadOnlyList<SeenMember> members,
        IReadOnlyList<MemberReport> reports
    )
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        ClusterAlarm[] all =
        [
            .. OfLeader(status, members),
            .. members.SelectMany(member => OfMember(status, member)),
            .. reports.SelectMany(report => OfNode(report, members)),
            .. OfCluster(reports, members.All(static member => member.IsReachable), now),
        ];
        lock (_gate)
        {
            var current = all.Select(static alarm => alarm.Id).ToHashSet(StringComparer.Ordinal);
            foreach (string over in _since.Keys.Where(id => !current.Contains(id)).ToArray())
            {
                _since.Remove(over);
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

    private static IEnumerable<ClusterAlarm> OfLeader(GroupStatus status, IReadOnlyList<SeenMember> members)
    {
        int voters = members.Count(static member => member.Member.IsVoter);
        int up = members.Count(static member => member.Member.IsVoter && member.IsReachable);
        int needed = status.Membership.Quorum.Incoming.Size;
        if (status.Leader is null)
        {
            yield return up < needed
                ? new ClusterAlarm(
                    "no-quorum",
                    IsError: true,
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{up} of {voters} voters answer, and {needed} are needed"
                    ),
                    "writes wait until enough voters are back; start those that are down",
                    "graft help no-quorum"
                )
                : new ClusterAlarm(
                    "no-leader",
                    IsError: true,
                    "nobody leads",
                    "an election takes a second; if it lasts, look at the network"
                );
        }
        else if (up == needed && voters > 1)
        {
            yield return new ClusterAlarm(
                "no-tolerance",
                IsError: false,
                "one more failure stops all writes",
                voters > 2 ? "a voter is down" : "with three voters the cluster can lose one"
            );
        }
    }

    private IEnumerable<ClusterAlarm> OfMember(GroupStatus status, SeenMember member)
    {
        if (!member.IsReachable)
        {
            yield return new ClusterAlarm(
                $"down {member.Member.Id}",
                member.Member.IsVoter,
                $"{member.Called} doesn't answer",
                "start it again. If its machine is lost, replace it",
                "graft help replace-a-machine"
            )
            {
                Since = member.SilentFor is { } silent ? TimeProvider.System.GetUtcNow() - silent : null,
            };
        }
        else if (member.Lag > FarBehind && status.Leader is not null)
        {
            yield return new ClusterAlarm(
                $"behind {member.Member.Id}",
                IsError: false,
                $"{member.Called} trails far behind",
                "its disk or its network is slower than the others', or it has just come back",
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
                $"{node.Called} no longer applies writes, or has other data than the others",
                vitals.Trouble,
                "graft help failures"
            );
        }

        if (vitals.MissingCopies > 0)
        {
            yield return new ClusterAlarm(
                $"copies {report.Node}",
                IsError: true,
                "too few nodes have the newest writes in full",
                "a witness has taken the place of a member that was gone: bring it back, or add another",
                "graft help failures"
            );
        }

        if (vitals.ArchiveTrouble.Length > 0)
        {
            yield return new ClusterAlarm(
                $"archive {report.Node}",
                IsError: true,
                $"{node.Called} can't use the archive",
                vitals.ArchiveTrouble
            )
            {
                Since = vitals.ArchiveTroubleSince,
            };
        }

        if (vitals.DiskFree < Math.Max(DiskFreeMin, 2 * (vitals.DatabaseBytes ?? 0)))
        {
            yield return new ClusterAlarm(
                $"disk {report.Node}",
                vitals.DiskFree < DiskFreeMin,
                $"the disk of {node.Called} is nearly full",
                "without space a node refuses writes, and a snapshot needs as much again as the database has"
            );
        }

        if (vitals.FlushSlow > FlushMax)
        {
            yield return new ClusterAlarm(
                $"flush {report.Node}",
                IsError: false,
                $"the disk of {node.Called} is slow",
                "writes wait for it, and leaders are lost",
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
                    $"the certificate of {node.Called} ends on {vitals.CertificateExpires:yyyy-MM-dd}"
                ),
                "from then on nobody can connect to it; put new files in the place of the old ones",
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
                "the leader changes often",
                "writes wait for each election",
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
                $"nodes run different versions: {string.Join(", ", versions)}",
                "fine while you update them one by one; finish the update"
            );
        }

        string[] archives =
        [
            .. reports
                .Where(static report => report.Vitals?.Version.Length > 0)
                .Select(static report => report.Vitals!.Archive)
                .Distinct(StringComparer.Ordinal),
        ];
        if (archives.Length > 1)
        {
            yield return new ClusterAlarm(
                "archives",
                IsError: false,
                archives.Contains("", StringComparer.Ordinal)
                    ? "some nodes don't archive their writes"
                    : $"nodes have different archives: {string.Join(", ", archives)}",
                "whichever node leads archives the writes; start all of them with the same --archive"
            );
        }

        if (archives.Any(static place => place.Length > 0))
        {
            // An archive provides point-in-time recovery, so no backup alarm is needed.
            yield break;
        }

        // Each node knows only of its own backups, so a node that is down may know of a newer one.
        DateTimeOffset? backup = reports.Max(static report => report.Vitals?.BackupAt);
        DateTimeOffset? oldest = backup ?? timeline.Begin;
        if (areAllHere && reports.Count > 0 && now - oldest > BackupAgeMax)
        {
            yield return new ClusterAlarm(
                "backup",
                IsError: false,
                backup is null ? "no node knows of a backup" : "the last backup is older than two days",
                "copies on other nodes don't help if a table is deleted by mistake",
                $"graft backup FILE{Here}"
            );
        }
    }
}
