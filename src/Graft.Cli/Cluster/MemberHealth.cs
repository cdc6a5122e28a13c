using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The health that each cluster member reports for itself.</summary>
/// <param name="All">The members that responded.</param>
internal sealed record MemberHealth(IReadOnlyList<MemberHealth.Row> All)
{
    internal static readonly MemberHealth None = new([]);

    // The caller already has the leader's response, so wait only briefly for the other members.
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>The members that are up, and without whose reports the cluster's health is unknown.</summary>
    internal IReadOnlyList<MemberView> Unreported { get; init; } = [];

    /// <summary>The application's other Raft groups, if they were queried.</summary>
    internal OtherGroups Groups { get; init; } = OtherGroups.None;

    /// <summary>Why the query for <see cref="Groups"/> failed, or null if it didn't.</summary>
    internal string? WhyGroupsUnknown { get; init; }

    /// <summary>The view of the page group's leader under <c>graft run</c>, or null.</summary>
    internal MembersView? Pages { get; init; }

    /// <summary>Whether <see cref="Lagging"/> may be incomplete, because a leader didn't respond.</summary>
    internal bool IsLagUnknown { get; init; }

    /// <summary>The voters that are up but haven't caught up in some group.</summary>
    internal IReadOnlyList<MemberView> Lagging { get; init; } = [];

    /// <summary>
    /// The lowest number of up-to-date voters beyond a quorum, among the groups with a lagging voter. Negative if
    /// writes have to wait for such a voter.
    /// </summary>
    internal int? SpareVoters { get; init; }

    /// <summary>Whether the queries waited or failed in a way that a failure in the meantime would explain.</summary>
    internal bool MayBeOutdated => Lagging.Count > 0 || IsLagUnknown || Program is { Active: null };

    /// <summary>
    /// The age of the latest backup, by the clock of the node that served the backup, or null if no backup is known.
    /// </summary>
    internal TimeSpan? BackupAge
    {
        get
        {
            TimeSpan? least = null;
            foreach (Row row in All)
            {
                if (row.Vitals is { BackupAt: { } at, Clock: { } now } && !(now - at >= least))
                {
                    least = now - at;
                }
            }

            return least;
        }
    }

    /// <summary>The state of the archive, according to the members that responded.</summary>
    internal ArchiveVerdict Archive => ArchiveVerdict.Of(Nodes);

    /// <summary>The state of the <c>graft run</c> application, or null if there is none.</summary>
    internal ProgramVerdict? Program => ProgramVerdict.Of(Nodes);

    private List<NodeVitals> Nodes
    {
        get
        {
            var nodes = new List<NodeVitals>();
            foreach (Row row in All)
            {
                nodes.Add(row.Vitals);
            }

            return nodes;
        }
    }

    internal NodeVitals? Find(NodeId node)
    {
        foreach (Row row in All)
        {
            if (row.Node == node)
            {
                return row.Vitals;
            }
        }

        return null;
    }

    /// <summary>Returns whether the application is about to follow the default group's new leader.</summary>
    internal bool IsProgramMoving(MembersView view) =>
        Pages is { } pages && pages.Leader != view.Leader && pages.Find(view.Leader) is { Member.IsVoter: true };

    /// <summary>Describes one of the <see cref="Lagging"/> voters.</summary>
    internal string DescribeLagging(MemberView member) =>
        Pages is not null && Find(member.Node) is { Program.Length: 0 }
            ? $"{NodeNames.Name(member)} doesn't replicate the application's data (start it with graft run)"
            : $"{NodeNames.Name(member)} has not caught up";

    /// <summary>Gives each member its highest lag in any group.</summary>
    internal MembersView WithHighestLag(MembersView view) =>
        Groups.Led.Aggregate(view.WithLagOf(Pages), static (merged, row) => merged.WithLagOf(row.View));

    /// <summary>Queries the members that are up.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="view">The leader's view of the members.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="isThorough">
    /// Whether every member gets the command's full timeout, and <see cref="Unreported"/> is determined.
    /// </param>
    internal static async Task<MemberHealth> QueryAsync(
        Invocation run,
        MembersView view,
        CancellationToken cancellation,
        bool isThorough = false
    )
    {
        // Use plain loops and avoid generics over value types: code that isn't precompiled is JIT-compiled on every
        // status command.
        var up = new List<MemberView>();
        foreach (MemberView member in view.Members)
        {
            if (ClusterHealth.IsUp(view, member))
            {
                up.Add(member);
            }
        }

        var rows = new List<Row>();
        List<MemberView> missing = await CollectAsync(run, up, QueryTimeout, rows, cancellation);
        return missing.Count == 0
            ? new MemberHealth(rows)
            : await RetryAsync(run, view, missing, rows, isThorough, cancellation);
    }

    // Only the reports tell whether the cluster has an application or an archive, so a missing report is no evidence of
    // health. But a client behind a firewall or a port forward may be unable to reach a healthy member at all.
    private static async Task<MemberHealth> RetryAsync(
        Invocation run,
        MembersView view,
        List<MemberView> missing,
        List<Row> rows,
        bool isThorough,
        CancellationToken cancellation
    )
    {
        // The leader has just responded, so it is slow rather than down.
        List<MemberView> retried = isThorough
            ? missing
            : missing.FindAll(member => member.Node == view.Leader && IsAccessible(member));
        missing = await CollectAsync(run, retried, run.Timeout, rows, cancellation);
        if (!isThorough || missing.Count == 0)
        {
            return new MemberHealth(rows);
        }

        if (rows.Count == 0 && !missing.Exists(IsAccessible))
        {
            await AddSeedAsync(run, rows, cancellation);
            missing.RemoveAll(member => rows.Exists(row => row.Node == member.Node));
        }

        var health = new MemberHealth(rows);
        return health with
        {
            Unreported =
                rows.Count == 0 || health.Program is { Active: null } ? missing : missing.FindAll(IsAccessible),
        };

        bool IsAccessible(MemberView member) =>
            member.Address.Length > 0
            && NodeAddress.Parse(member.Address) is var address
            && (run.Seeds.Addresses.Contains(address) || run.Lines.Find(address) is not null);
    }

    // Returns the members that sent no report. A member that rejects the credentials isn't among them, because that
    // is normal while authentication is being enabled one node at a time.
    private static async Task<List<MemberView>> CollectAsync(
        Invocation run,
        List<MemberView> members,
        TimeSpan timeout,
        List<Row> rows,
        CancellationToken cancellation
    )
    {
        // A node that has just started may lead before its address is in the log.
        List<MemberView> missing = members.FindAll(static member => member.Address.Length == 0);
        members = members.FindAll(static member => member.Address.Length > 0);
        var queries = new List<Task<NodeReport>>();
        foreach (MemberView member in members)
        {
            queries.Add(
                NodeReport.QueryAsync(
                    run,
                    NodeAddress.Parse(member.Address),
                    timeout,
                    isMeasured: false,
                    cancellation,
                    hasState: !member.Member.IsWitness
                )
            );
        }

        for (int i = 0; i < members.Count; i++)
        {
            try
            {
                rows.Add(new Row(members[i].Node, (await queries[i]).Vitals));
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
            {
                if (failed.Failure.Code != FailureCode.Auth)
                {
                    missing.Add(members[i]);
                }
            }
        }

        return missing;
    }

    // Some member responds at a seed address, although none does at its advertised address.
    private static async Task AddSeedAsync(Invocation run, List<Row> rows, CancellationToken cancellation)
    {
        foreach (NodeAddress seed in run.Seeds.Addresses)
        {
            try
            {
                NodeReport report = await NodeReport.QueryAsync(
                    run,
                    seed,
                    run.Timeout,
                    isMeasured: false,
                    cancellation
                );
                rows.Add(new Row(run.Lines.Find(seed)?.Server.Node ?? default, report.Vitals));
                return;
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
            {
                // Try the next seed.
            }
        }
    }

    /// <param name="Node">The member.</param>
    /// <param name="Vitals">The health that the member reported.</param>
    internal sealed record Row(NodeId Node, NodeVitals Vitals);
}
