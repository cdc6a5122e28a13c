using System.Globalization;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Checks a cluster, using the leader's view of the members and each node's own health report.</summary>
internal static class ClusterChecks
{
    // Promotion is suggested for a learner that lags by less than CaughtUp entries. A member that lags by more than
    // FarBehind is busy or slow.
    private const ulong CaughtUp = 100;
    private const ulong FarBehind = 10_000;

    // Leases and sessions are affected by clock drift, not offset, but an offset shows in the timestamps stored in
    // rows.
    private static readonly TimeSpan OffsetMax = TimeSpan.FromSeconds(1);

    // A leader whose fsync latency exceeds this occasionally loses leadership unnecessarily.
    private static readonly TimeSpan FlushMax = TimeSpan.FromMilliseconds(250);

    /// <param name="checks">Receives the results.</param>
    /// <param name="run">The current invocation.</param>
    /// <param name="connection">The connection to the cluster.</param>
    /// <param name="backupAge">The maximum age of the last backup, or null to skip the backup check.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="isRepeated">Whether the checks have already started over because the cluster changed.</param>
    /// <returns>Whether the cluster has a leader and is known to serve SQL.</returns>
    internal static async Task<bool> AddAsync(
        Checks checks,
        Invocation run,
        Connection connection,
        TimeSpan? backupAge,
        CancellationToken cancellation,
        bool isRepeated = false
    )
    {
        MembersView view;
        try
        {
            view = await PendingQuorum.WaitAsync(
                run,
                () => connection.ListMembersAsync(cancellation),
                PendingQuorum.IsPending,
                cancellation
            );
        }
        catch (FailureException failed) when (failed.Failure.Code is FailureCode.NoQuorum or FailureCode.Unreachable)
        {
            AddLeaderless(checks, run, failed.Seen);
            return false;
        }

        try
        {
            MemberHealth vitals = await HealthReports.QueryAsync(run, view, cancellation);
            if (vitals.HasQuorum(view) && vitals.Silent.Count == 0)
            {
                vitals = vitals with { Groups = await OtherGroups.QueryAsync(run, view, cancellation) };
                vitals = await ReplicationProgress.AddPagesAsync(run, view, vitals, cancellation);
                vitals = await ReplicationProgress.AddLaggingAsync(run, view, vitals, cancellation);
            }

            if (
                vitals.MayBeOutdated
                && !isRepeated
                && ClusterHealth.HasChanged(view, (await MembersQuery.QueryAsync(run, cancellation))?.View)
            )
            {
                return await AddAsync(checks, run, connection, backupAge, cancellation, isRepeated: true);
            }

            AddMembers(checks, vitals.WithHighestLag(view), run.Seeds.CommandSuffix, vitals);
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            AddMembers(checks, view, run.Seeds.CommandSuffix, MemberHealth.None with { IsLagUnknown = true });
            checks.Add(
                CheckLevel.Fail,
                $"the state of any groups other than the default group is unknown: {failed.Failure.Message}",
                "run this command from a machine that can connect to the leader"
            );
        }

        return await AddNodesAsync(checks, run, view, backupAge, cancellation);
    }

    /// <param name="checks">Receives the results.</param>
    /// <param name="view">The members.</param>
    /// <param name="commandSuffix">The suffix for suggested commands (<see cref="SeedList.CommandSuffix"/>).</param>
    /// <param name="vitals">The voters' progress, or null if it wasn't queried.</param>
    internal static void AddMembers(
        Checks checks,
        MembersView view,
        string commandSuffix = "",
        MemberHealth? vitals = null
    )
    {
        OtherGroups groups = vitals?.Groups ?? OtherGroups.None;
        IReadOnlyList<MemberView> lagging = vitals?.Lagging ?? [];
        ClusterHealth health = ClusterHealth.Of(view, groups) with { SpareVoters = vitals?.SpareVoters };
        checks.Add(
            CheckLevel.Ok,
            $"{(view.Find(view.Leader) is { } leader ? NodeNames.Name(leader) : view.Leader.ToString())} is the "
                + $"leader in term {view.Term.Value}"
        );
        if (vitals is { IsIncomplete: true })
        {
            checks.Add(
                vitals.Silent.Count > 0 ? CheckLevel.Fail : CheckLevel.Warn,
                $"the fault tolerance can't be verified: {vitals.Gap}",
                "run this command again; if the warning persists, check the network and the nodes' logs"
            );
        }

        if (vitals is not { IsIncomplete: true } || health.CanLose == 0)
        {
            AddTolerance(checks, health);
        }

        if (vitals?.Pages?.DescribeVoterOutside(view.Membership) is { } former)
        {
            checks.Add(
                CheckLevel.Warn,
                former,
                "keep that node running. If this persists, start the nodes that are down, and finish any upgrade"
            );
        }

        foreach (GroupFinding finding in GroupFinding.Of(view, groups))
        {
            checks.Add(finding.Level, finding.Text, finding.Advice, finding.Command + commandSuffix);
        }

        if (health.Voters > 2 && health.Voters % 2 == 0)
        {
            checks.Add(
                CheckLevel.Warn,
                $"{health.Voters} voters tolerate no more failures than {health.Voters - 1} voters",
                "add a voter, or demote one to a learner"
            );
        }

        if (view.IsChanging)
        {
            checks.Add(
                CheckLevel.Warn,
                "a membership change is in progress",
                "the change completes automatically once the new members have caught up and enough voters respond"
            );
        }

        foreach (MemberView member in view.Members)
        {
            string name = NodeNames.Name(member);
            if (!view.IsUp(member))
            {
                (string advice, string command) = LostMember.Advice(view, member, commandSuffix);
                checks.Add(
                    CheckLevel.Fail,
                    $"{name} is not responding; last contact: {NodeNames.LastContact(member, view.Leader)}",
                    advice,
                    command
                );
            }
            else if (member.Member.Role == MemberRole.Learner && member.Lag < CaughtUp)
            {
                checks.Add(
                    CheckLevel.Ok,
                    $"{name} is a learner and has caught up",
                    "to promote it to a voter:",
                    $"graft member promote {NodeNames.Unique(view, member)}{commandSuffix}"
                );
            }
            else if (member.Lag > FarBehind || lagging.Any(each => each.Node == member.Node))
            {
                checks.Add(
                    CheckLevel.Warn,
                    member.Lag > 1
                        ? $"{name} is {Words.Number(member.Lag)} entries behind the leader"
                        : $"{name} has not caught up with the leader",
                    "the node has a slower disk or network than the others, or is catching up after downtime"
                );
            }
        }
    }

    internal static void AddNodes(
        Checks checks,
        IReadOnlyList<(string Node, NodeReport Report)> reports,
        TimeSpan? backupAge,
        string commandSuffix = "",
        bool isIncomplete = false
    )
    {
        foreach (
            (string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.Trouble.Length > 0)
        )
        {
            checks.Add(
                CheckLevel.Fail,
                $"{node} has stopped applying writes, or reports replica divergence",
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
                "clients that use only that address may write to either cluster. Stop the node at that address. If "
                    + "that node should be a member of the original cluster, delete its data directory and start it "
                    + "with one of the members as its peer. If the new cluster is intended, remove the lost member "
                    + "from the original cluster"
            );
        }

        foreach (
            (string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.OtherCluster.Length > 0)
        )
        {
            checks.Add(
                CheckLevel.Warn,
                $"{node}: {report.Vitals.OtherCluster}",
                "a node always stays in the cluster that its data belongs to. To join the other cluster, restart "
                    + "the node with a new data directory. To stay in the current cluster, configure the node with "
                    + "that cluster's addresses"
            );
        }

        foreach ((string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.MissingCopies > 0))
        {
            bool isSingle = report.Vitals.IsSingleCopy == true;
            checks.Add(
                CheckLevel.Fail,
                isSingle
                    ? $"single copy: only {node} has a full copy of the latest writes"
                    : string.Create(
                        CultureInfo.InvariantCulture,
                        $"too few copies: only {report.Vitals.FullCopies} nodes have a full copy of the latest writes"
                    ),
                $"a witness is standing in for an unavailable member. Without {(isSingle ? node : "those nodes")}, "
                    + $"no leader can be elected, and losing {(isSingle ? "its disk" : "their disks")} would lose "
                    + $"these writes. Bring the missing member back, or add a new one",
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
                "nodes run different versions: "
                    + string.Join(", ", reports.Select(static each => $"{each.Node} {each.Report.Vitals.Version}")),
                "this is expected during a rolling upgrade; upgrade the remaining nodes"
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
                "this is expected during a rolling upgrade; the cluster still accepts writes",
                "graft help upgrade"
            );
        }

        ReplicationChecks.Add(checks, reports, commandSuffix);
        ChangeChecks.Add(checks, reports, commandSuffix);
        PriorityChecks.Add(checks, reports);
        AddDisks(checks, reports);
        AddClocks(checks, reports);
        ArchiveChecks.Add(checks, reports);
        ProgramChecks.Add(checks, reports, isIncomplete);
        foreach (
            (string node, NodeReport report) in reports.Where(static each =>
                CertificateExpiry.IsShort(each.Report.Vitals)
            )
        )
        {
            checks.Add(
                CertificateExpiry.Left(report.Vitals) > TimeSpan.Zero ? CheckLevel.Warn : CheckLevel.Fail,
                $"the certificate of {node}, or its CA certificate, {CertificateExpiry.Describe(report.Vitals)}",
                "connections to the node fail once the certificate has expired. Replace the certificate files; "
                    + "no restart is needed",
                "graft help security"
            );
        }

        // An archive provides point-in-time recovery, so skip the backup check.
        bool isArchived = reports.Any(each =>
            each.Report.Vitals.Archive.Length > 0
            && (ArchiveVerdict.ArchivesProgram(each.Report.Vitals) || !ArchiveChecks.HasProgram(reports))
        );
        if (backupAge is { } oldest && reports.Count > 0 && !isArchived)
        {
            AddBackup(
                checks,
                new MemberHealth([
                    .. reports.Select(static each => new MemberHealth.Row(default, each.Report.Vitals)),
                ]).BackupAge,
                oldest,
                reports.Any(static each => each.Report.Vitals.ProgramRoots.Length > 0)
                    ? $"graft backup --all DIRECTORY{commandSuffix}"
                    : $"graft backup FILE{commandSuffix}"
            );
        }
    }

    private static void AddDisks(Checks checks, IReadOnlyList<(string Node, NodeReport Report)> reports)
    {
        (string Node, long Free, string Holders, CheckLevel Level)[] disks =
        [
            .. from each in reports
            where each.Report.Vitals.DiskFree is not null
            let free = each.Report.Vitals.DiskFree!.Value
            orderby free
            select (
                each.Node,
                free,
                each.Report.Vitals.DiskHolders,
                DiskVerdict.IsFull(each.Report.Vitals) ? CheckLevel.Fail
                : DiskVerdict.IsLow(each.Report.Vitals) ? CheckLevel.Warn
                : CheckLevel.Ok
            ),
        ];
        foreach (
            (string node, long free, string holders, CheckLevel level) in disks.Where(static disk =>
                disk.Level != CheckLevel.Ok
            )
        )
        {
            string advice =
                level == CheckLevel.Fail
                    ? "a node that runs out of disk space rejects writes. Free up or add disk space now"
                    : "a snapshot and a restore each need as much free space as the database uses. "
                        + "Free up or add disk space";
            checks.Add(
                level,
                $"{node} has only {Words.Bytes(free)} of free disk space",
                holders.Length > 0 ? $"{advice}. Disk usage: {holders}" : advice
            );
        }

        if (disks.Length > 0 && Array.TrueForAll(disks, static disk => disk.Level == CheckLevel.Ok))
        {
            checks.Add(
                CheckLevel.Ok,
                "disk space is sufficient: "
                    + $"{string.Join(", ", disks.Select(static disk => Words.Bytes(disk.Free)))} free"
            );
        }

        foreach (
            (string node, NodeReport report) in reports.Where(static each => each.Report.Vitals.FlushSlow > FlushMax)
        )
        {
            checks.Add(
                CheckLevel.Warn,
                $"{node} has a slow disk: fsync latency (p99) is {Durations.Format(report.Vitals.FlushSlow!.Value)}",
                "a slow disk delays writes and can cause leader elections:",
                "graft help slow"
            );
        }
    }

    private static void AddBackup(Checks checks, TimeSpan? age, TimeSpan oldest, string command)
    {
        bool isFresh = age <= oldest;
        checks.Add(
            isFresh ? CheckLevel.Ok : CheckLevel.Warn,
            age is { } past ? $"last backup {Durations.Roughly(past)} ago" : "no node has a record of a backup",
            isFresh
                ? ""
                : $"make a backup. The last backup should be no older than {Durations.Roughly(oldest)}; "
                    + "use --backup-age to change this limit",
            isFresh ? "" : command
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
                "synchronize both clocks with chrony or ntpd: timestamps in rows come from the node's clock"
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
                    $"clocks {(apart <= OffsetMax ? "agree within" : "differ by")} "
                        + $"{Math.Ceiling(apart.TotalMilliseconds):N0} ms"
                ),
                apart <= OffsetMax
                    ? ""
                    : "synchronize the clocks with chrony or ntpd: timestamps in rows come from the leader's clock"
            );
        }
    }

    private static void AddTolerance(Checks checks, ClusterHealth health) =>
        checks.Add(
            health.CanLose > 0 ? CheckLevel.Ok
                : health.SpareVoters < 0 || !health.HasQuorum ? CheckLevel.Fail
                : CheckLevel.Warn,
            $"{health.Up} of {Words.Count(health.Voters, "voter")} up; "
                + $"the cluster tolerates {Words.Count(health.CanLose, "failure")}",
            health.CanLose > 0 ? ""
                : !health.HasQuorum ? "writes fail until a quorum of voters is up"
                : health.SpareVoters < 0 ? "writes wait until a lagging voter has caught up"
                : health.Voters < 3
                    ? "one more failure stops all writes. A cluster with three voters tolerates one failure"
                : health.Up > health.Needed && health.SpareVoters != 0
                    ? "the groups below tolerate fewer failures than the default group"
                : "one more failure stops all writes",
            health.Voters < 3 ? "graft start ADDRESS -c PEER" : ""
        );

    private static void AddLeaderless(Checks checks, Invocation run, LeaderlessView? view)
    {
        if (view is null)
        {
            checks.Add(
                CheckLevel.Fail,
                $"no node is responding at {run.Seeds}",
                "check that a node is running at that address. graft start prints the address when the node is ready",
                "graft start ADDRESS --data DIR"
            );
            return;
        }

        ClusterHealth health = ClusterHealth.Of(view);
        bool isQuorumUp = health.Up >= health.Needed;
        checks.Add(
            CheckLevel.Fail,
            $"no leader: {health.Up} of {Words.Count(health.Voters, "voter")} reachable; "
                + $"a quorum requires {health.Needed}",
            isQuorumUp
                ? "the voters are reachable from this machine, but may be unable to reach each other. "
                    + "Check their logs and the network between them"
                : "the other voters may still be running, at other addresses or across a network partition. "
                    + "Check their machines, and start any nodes that are down",
            isQuorumUp ? "" : "graft help no-quorum"
        );
        foreach (LeaderlessView.Row row in view.Members)
        {
            checks.Add(
                row.Answer is null ? CheckLevel.Warn : CheckLevel.Ok,
                row.Answer is { } answer
                    ? $"{row.DisplayName} is responding, and has applied the log up to index "
                        + $"{Words.Number(answer.Applied.Value)}"
                    : $"{row.DisplayName} is not responding"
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
        MemberView[] up = [.. view.Members.Where(member => view.IsUp(member) && member.Address.Length > 0)];
        Task<NodeReport>[] queries =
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
                reports.Add((NodeNames.Name(up[i]), await queries[i]));
            }
            catch (FailureException failed)
            {
                checks.Add(
                    CheckLevel.Warn,
                    $"failed to get a health report from {NodeNames.Name(up[i])}",
                    failed.Failure.Facts is [var reason, ..] ? reason : failed.Failure.Message
                );
            }
        }

        AddNodes(checks, reports, backupAge, run.Seeds.CommandSuffix, isIncomplete: reports.Count < up.Length);
        string[] versions = [.. reports.Select(static each => each.Item2.Vitals.Version)];
        UpgradeCheck.Add(checks, view, versions, GraftVersion.Text);

        // Only nodes with an SQL database report a time zone.
        // The foreign keys of an application under graft run are the application's own business.
        return reports.Exists(static each => each.Item2.Vitals.TimeZone.Length > 0)
            && !ArchiveChecks.HasProgram(reports);
    }
}
