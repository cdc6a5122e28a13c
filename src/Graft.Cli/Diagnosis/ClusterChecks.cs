using System.Globalization;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Checks a cluster, using the leader's view of the members and each node's own health report.</summary>
internal static class ClusterChecks
{
    // A learner that lags by less than CaughtUp entries can be promoted. A follower that lags by more than FarBehind is
    // busy or slow.
    private const ulong CaughtUp = 100;
    private const ulong FarBehind = 10_000;

    // Leases and sessions are affected by clock drift, not offset, but an offset shows in the timestamps stored in
    // rows.
    private static readonly TimeSpan OffsetMax = TimeSpan.FromSeconds(1);

    // A leader with a disk this slow occasionally loses leadership unnecessarily.
    private static readonly TimeSpan FlushMax = TimeSpan.FromMilliseconds(250);

    /// <param name="checks">Takes what is found.</param>
    /// <param name="run">Who asks.</param>
    /// <param name="connection">The cluster.</param>
    /// <param name="backupAge">How old the last backup may be; null if backups are made another way.</param>
    /// <param name="cancellation">Ctrl+C.</param>
    /// <returns>Whether the cluster has a leader and is known to serve SQL.</returns>
    internal static async Task<bool> AddAsync(
        Checks checks,
        Invocation run,
        Connection connection,
        TimeSpan? backupAge,
        CancellationToken cancellation
    )
    {
        MembersView view;
        try
        {
            view = await connection.CallAsync(
                CallKind.Read,
                (client, cancel) => client.Roster.ListAsync(default, cancel),
                cancellation
            );
        }
        catch (FailureException failed) when (failed.Failure.Code is FailureCode.NoQuorum or FailureCode.Unreachable)
        {
            AddLeaderless(checks, run, failed.Seen);
            return false;
        }

        AddMembers(checks, view, run.Seeds.CommandSuffix);
        return await AddNodesAsync(checks, run, view, backupAge, cancellation);
    }

    /// <param name="checks">Receives the results.</param>
    /// <param name="view">The members.</param>
    /// <param name="again">The suffix for suggested commands (<see cref="SeedList.CommandSuffix"/>).</param>
    internal static void AddMembers(Checks checks, MembersView view, string again = "")
    {
        ClusterHealth health = ClusterHealth.Of(view);
        checks.Add(
            CheckLevel.Ok,
            $"{(view.Find(view.Leader) is { } leader ? NodeNames.Name(leader) : view.Leader.ToString())} leads in term {view.Term.Value}"
        );
        checks.Add(
            health.CanLose > 0 ? CheckLevel.Ok : CheckLevel.Warn,
            $"{health.Up} of {Words.Count(health.Voters, "voter")} up; the cluster can lose {health.CanLose}",
            health.CanLose > 0 ? ""
                : health.Voters < 3 ? "one more failure stops all writes. With three voters the cluster can lose one"
                : "one more failure stops all writes",
            health.Voters < 3 ? "graft start ADDRESS -c PEER" : ""
        );
        if (health.Voters > 2 && health.Voters % 2 == 0)
        {
            checks.Add(
                CheckLevel.Warn,
                $"{health.Voters} voters can lose no more nodes than {health.Voters - 1}",
                "add one, or make one a learner"
            );
        }

        if (view.IsChanging)
        {
            checks.Add(
                CheckLevel.Warn,
                "a change of members is under way",
                "it ends by itself once the new members have caught up and enough voters answer"
            );
        }

        foreach (MemberView member in view.Members)
        {
            string name = NodeNames.Name(member);
            if (!ClusterHealth.IsUp(view, member))
            {
                (string advice, string command) = LostMember.Advice(view, member, again);
                checks.Add(
                    CheckLevel.Fail,
                    $"{name} doesn't answer; last heard: {NodeNames.Seen(member, view.Leader)}",
                    advice,
                    command
                );
            }
            else if (member.Member.Role == MemberRole.Learner && member.Lag < CaughtUp)
            {
                checks.Add(
                    CheckLevel.Ok,
                    $"{name} is a learner, and has caught up",
                    "to give it a vote:",
                    $"graft member promote {NodeNames.Unique(view, member)}{again}"
                );
            }
            else if (member.Lag > FarBehind)
            {
                checks.Add(
                    CheckLevel.Warn,
                    $"{name} trails by {Words.Number(member.Lag)} entries",
                    "its disk or its network is slower than the others', or it has just come back"
                );
            }
        }
    }

    internal static void AddNodes(
        Checks checks,
        IReadOnlyList<(string Node, NodeReport Report)> reports,
        TimeSpan? backupAge,
        string again = ""
    )
    {
        foreach (
            (string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.Trouble.Length > 0)
        )
        {
            checks.Add(
                CheckLevel.Fail,
                $"{node} no longer applies writes, or has other data than the others",
                report.Vitals.Trouble
            );
        }

        foreach (
            IGrouping<string, string> same in reports
                .Where(static each => each.Report.Vitals.AddressConflict.Length > 0)
                .GroupBy(
                    static each => each.Report.Vitals.AddressConflict,
                    static each => each.Node,
                    StringComparer.Ordinal
                )
        )
        {
            checks.Add(
                CheckLevel.Warn,
                $"{string.Join(", ", same)}: {same.Key}",
                "clients that know only that address may write into either cluster. Stop the node there. If it was to "
                    + "belong to the other members, delete its data directory and start it with one of them as its peer. "
                    + "If the new cluster is right, remove the lost member from the old one"
            );
        }

        foreach (
            (string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.OtherCluster.Length > 0)
        )
        {
            checks.Add(
                CheckLevel.Warn,
                $"{node}: {report.Vitals.OtherCluster}",
                "a node stays in the cluster of its data. If it is to join the other one, stop it, and start it with "
                    + "another data directory. If it is right where it is, give it the addresses of its own cluster"
            );
        }

        foreach ((string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.MissingCopies > 0))
        {
            bool isSingle = report.Vitals.IsSingleCopy == true;
            checks.Add(
                CheckLevel.Fail,
                isSingle
                    ? $"single copy: {node} alone has the newest writes in full"
                    : string.Create(
                        CultureInfo.InvariantCulture,
                        $"too few copies: {report.Vitals.FullCopies} nodes have the newest writes in full"
                    ),
                $"a witness has taken the place of a member that was gone. If {(isSingle ? node : "those nodes")} now fails, nobody can lead until it's back; if its disk is lost, so are these writes. Bring the missing member back, or add another",
                "graft help failures"
            );
        }

        // Older embedded nodes don't report their version.
        string[] versions =
        [
            .. reports
                .Select(static each => each.Report.Vitals.Version)
                .Where(static version => version.Length > 0)
                .Distinct(StringComparer.Ordinal),
        ];
        if (versions.Length == 1)
        {
            checks.Add(CheckLevel.Ok, $"all nodes run graft {versions[0]}");
        }
        else if (versions.Length > 1)
        {
            checks.Add(
                CheckLevel.Warn,
                $"nodes run different versions: {string.Join(", ", reports.Select(static each => $"{each.Node} {each.Report.Vitals.Version}"))}",
                "fine while you update them one by one; finish the update"
            );
        }

        foreach (
            IGrouping<string, string> same in reports
                .Where(static each => each.Report.Vitals.Library.Length > 0)
                .GroupBy(static each => each.Report.Vitals.Library, static each => each.Node, StringComparer.Ordinal)
        )
        {
            checks.Add(
                CheckLevel.Warn,
                $"{string.Join(", ", same)}: {same.Key}",
                "fine while you update them one by one; writes go on",
                "graft help upgrade"
            );
        }

        AddDisks(checks, reports);
        AddClocks(checks, reports);
        ArchiveChecks.Add(checks, reports);
        ProgramChecks.Add(checks, reports);
        foreach (
            (string node, NodeReport report) in reports.Where(static each =>
                CertificateExpiry.IsShort(each.Report.Vitals)
            )
        )
        {
            checks.Add(
                CertificateExpiry.Left(report.Vitals) > TimeSpan.Zero ? CheckLevel.Warn : CheckLevel.Fail,
                $"the certificate of {node}, or its authority, {CertificateExpiry.Describe(report.Vitals)}",
                "from then on nobody can connect to it. Put new files in the place of the old ones; no restart is needed",
                "graft help security"
            );
        }

        // An archive provides point-in-time recovery, so skip the backup check.
        bool isArchived =
            reports.Any(static each => each.Report.Vitals.Archive.Length > 0) && !ArchiveChecks.HasProgram(reports);
        if (backupAge is { } oldest && reports.Count > 0 && !isArchived)
        {
            AddBackup(
                checks,
                new MemberHealth([
                    .. reports.Select(static each => new MemberHealth.Row(default, each.Report.Vitals)),
                ]).BackupAge,
                oldest,
                again
            );
        }
    }

    private static void AddDisks(Checks checks, IReadOnlyList<(string Node, NodeReport Report)> reports)
    {
        (string Node, long Free, CheckLevel Level)[] disks =
        [
            .. from each in reports
            where each.Report.Vitals.DiskFree is not null
            let free = each.Report.Vitals.DiskFree!.Value
            orderby free
            select (each.Node, free, DiskSpaceCheck.LevelOf(free, each.Report.Vitals.DatabaseBytes ?? 0)),
        ];
        foreach ((string node, long free, CheckLevel level) in disks.Where(static disk => disk.Level != CheckLevel.Ok))
        {
            checks.Add(
                level,
                $"{node} has {Words.Bytes(free)} of disk left",
                level == CheckLevel.Fail
                    ? "a node that runs out of space refuses writes until there is some: free or add some now"
                    : "a snapshot and a restore each need as much again as the database has: free or add some"
            );
        }

        if (disks.Length > 0 && Array.TrueForAll(disks, static disk => disk.Level == CheckLevel.Ok))
        {
            checks.Add(
                CheckLevel.Ok,
                $"disks have room: {string.Join(", ", disks.Select(static disk => Words.Bytes(disk.Free)))} free"
            );
        }

        foreach (
            (string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.FlushSlow > FlushMax)
        )
        {
            checks.Add(
                CheckLevel.Warn,
                $"{node} has a slow disk: of 100 flushes one takes {Durations.Format(report.Vitals.FlushSlow!.Value)} or more",
                "writes wait for it, and leaders are lost:",
                "graft help slow"
            );
        }
    }

    private static void AddBackup(Checks checks, TimeSpan? age, TimeSpan oldest, string again)
    {
        bool isFresh = age <= oldest;
        checks.Add(
            isFresh ? CheckLevel.Ok : CheckLevel.Warn,
            age is { } past ? $"last backup {Durations.Roughly(past)} ago" : "no node knows of a backup",
            isFresh
                ? ""
                : $"make one. The last backup should be no older than {Durations.Roughly(oldest)}; "
                    + "--backup-age sets another time",
            isFresh ? "" : $"graft backup FILE{again}"
        );
    }

    private static void AddClocks(Checks checks, IReadOnlyList<(string Node, NodeReport Report)> reports)
    {
        if (reports is [var (node, only)] && only.ClockOffset.Duration() > OffsetMax)
        {
            checks.Add(
                CheckLevel.Warn,
                $"the clock of {node} is {Durations.Roughly(only.ClockOffset.Duration())} "
                    + $"{(only.ClockOffset > TimeSpan.Zero ? "ahead of" : "behind")} this machine's",
                "let chrony or ntpd set both: times in rows come from the node's clock"
            );
        }

        if (reports.Count > 1)
        {
            TimeSpan apart =
                reports.Max(static each => each.Report.ClockOffset)
                - reports.Min(static each => each.Report.ClockOffset);
            checks.Add(
                apart <= OffsetMax ? CheckLevel.Ok : CheckLevel.Warn,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"clocks are {(apart <= OffsetMax ? "within" : "apart by")} {Math.Ceiling(apart.TotalMilliseconds):N0} ms"
                ),
                apart <= OffsetMax ? "" : "let chrony or ntpd set them: times in rows come from the leader's clock"
            );
        }
    }

    private static void AddLeaderless(Checks checks, Invocation run, LeaderlessView? view)
    {
        if (view is null)
        {
            checks.Add(
                CheckLevel.Fail,
                $"no node answers at {run.Seeds}",
                "is a node running there? graft start prints its address when it's ready",
                "graft start ADDRESS --data DIR"
            );
            return;
        }

        ClusterHealth health = ClusterHealth.Of(view);
        bool isQuorumUp = health.Up >= health.Needed;
        checks.Add(
            CheckLevel.Fail,
            $"nobody leads: {health.Up} of {Words.Count(health.Voters, "voter")} answer, and {health.Needed} are needed",
            isQuorumUp
                ? "they answer this machine, and don't reach each other: look at the network between them, and at their logs"
                : "the others may run without this one, at other addresses or behind a broken network. Look on their machines, and start those that are down",
            isQuorumUp ? "" : "graft help no-quorum"
        );
        foreach (LeaderlessView.Row row in view.Members)
        {
            checks.Add(
                row.Answer is null ? CheckLevel.Warn : CheckLevel.Ok,
                row.Answer is { } answer
                    ? $"{row.DisplayName} answers, and has applied all up to index {Words.Number(answer.Applied.Value)}"
                    : $"{row.DisplayName} doesn't answer"
            );
        }
    }

    private static async Task<bool> AddNodesAsync(
        Checks checks,
        Invocation run,
        MembersView view,
        TimeSpan? backupAge,
        CancellationToken cancellation
    )
    {
        MemberView[] up =
        [
            .. view.Members.Where(member => ClusterHealth.IsUp(view, member) && member.Address.Length > 0),
        ];
        Task<NodeReport>[] asked =
        [
            .. up.Select(member =>
                NodeReport.QueryAsync(
                    run,
                    NodeAddress.Parse(member.Address),
                    run.Timeout,
                    isMeasured: true,
                    cancellation,
                    hasState: !member.Member.IsWitness
                )
            ),
        ];
        var reports = new List<(string, NodeReport)>();
        for (int i = 0; i < up.Length; i++)
        {
            try
            {
                reports.Add((NodeNames.Name(up[i]), await asked[i]));
            }
            catch (FailureException failed)
            {
                checks.Add(
                    CheckLevel.Warn,
                    $"{NodeNames.Name(up[i])} doesn't say how it is",
                    failed.Failure.Facts is [var why, ..] ? why : failed.Failure.Message
                );
            }
        }

        AddNodes(checks, reports, backupAge, run.Seeds.CommandSuffix);
        string[] versions = [.. reports.Select(static each => each.Item2.Vitals.Version)];
        UpgradeCheck.Add(checks, view, versions, GraftVersion.Text);

        // Only nodes with an SQL database report a time zone.
        return reports.Exists(static each => each.Item2.Vitals.TimeZone.Length > 0);
    }
}
