using Graft.Network;
using Row = Graft.Cli.MemberHealth.Row;

namespace Graft.Cli;

/// <summary>Collects the members' health reports.</summary>
internal static class HealthReports
{
    // The caller already has the leader's response, so wait only briefly for the other members.
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(500);

    // A leader that loses its quorum stops responding, which must not use up the command's whole timeout.
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Queries the members that are up.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="view">The leader's view of the members.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="isThorough">Whether to retry the members to which this client has no connection.</param>
    /// <param name="limit">How long a slow member may take, if less than the command's timeout.</param>
    internal static async Task<MemberHealth> QueryAsync(
        Invocation run,
        MembersView view,
        CancellationToken cancellation,
        bool isThorough = false,
        TimeSpan? limit = null
    )
    {
        // Use plain loops and avoid generics over value types: code that isn't precompiled is JIT-compiled on every
        // status command.
        var up = new List<MemberView>();
        foreach (MemberView member in view.Members)
        {
            if (view.IsUp(member))
            {
                up.Add(member);
            }
        }

        long began = run.Terminal.Time.GetTimestamp();
        var rows = new List<Row>();
        List<MemberView> missing = await CollectAsync(run, up, QueryTimeout, rows, cancellation);
        return rows.Count == up.Count
            ? new MemberHealth(rows)
            : await RetryAsync(run, view, missing, rows, began, run.TimeoutAtMost(limit), isThorough, cancellation);
    }

    /// <summary>Adds the reports of members that run, but ignore the leader because their logs conflict.</summary>
    /// <remarks>Such a member seems to be down, although a restart doesn't help.</remarks>
    internal static async Task<MemberHealth> AddDivergedAsync(
        Invocation run,
        MembersView view,
        MemberHealth health,
        CancellationToken cancellation
    )
    {
        List<MemberView> down = [.. view.Members.Where(member => !view.IsUp(member))];
        var rows = new List<Row>();
        await CollectAsync(run, down, QueryTimeout, rows, cancellation);

        // A successor may have taken over the member's address.
        rows.RemoveAll(row =>
            row.Vitals.Trouble.Length == 0
            || run.Lines.Find(NodeAddress.Parse(view.Find(row.Node)!.Address))?.Server.Node != row.Node
        );
        return rows.Count == 0 ? health : health with { All = [.. health.All, .. rows] };
    }

    // Application and archive failures appear only in the reports, so a missing report could hide a problem. However, a
    // client behind a firewall or a port forward may be unable to reach a healthy member at all.
    private static async Task<MemberHealth> RetryAsync(
        Invocation run,
        MembersView view,
        List<MemberView> missing,
        List<Row> rows,
        long began,
        TimeSpan timeout,
        bool isThorough,
        CancellationToken cancellation
    )
    {
        if (rows.Count == 0 && !missing.Exists(IsAccessible))
        {
            await AddSeedAsync(run, rows, cancellation);
            missing.RemoveAll(member => rows.Exists(row => row.Node == member.Node));
        }

        List<MemberView> silent = await SilentMembers.FindAsync(
            missing.FindAll(member => member.Node != view.Leader),
            () => ReplicationProgress.TryListAsync(run, view, GraftNode.DefaultGroup, LeaderTimeout, cancellation),
            run.Terminal.Time,
            began,
            run.Timeout
        );

        // Retry the slow members. A check also retries the silent ones, in case the query to the leader timed out.
        List<MemberView> retried = missing.FindAll(member =>
            isThorough || (!silent.Contains(member) && IsAccessible(member))
        );
        missing.RemoveAll(retried.Contains);
        missing.AddRange(await CollectAsync(run, retried, timeout, rows, cancellation));
        List<MemberView> distant =
        [
            .. from member in view.Members
            where view.IsUp(member) && !rows.Exists(row => row.Node == member.Node)
            where !missing.Contains(member) || !(silent.Contains(member) || IsAccessible(member))
            select member,
        ];
        List<MemberView> failed = OtherGroups.FindConnections(run, view) is [var relay, ..]
            ? await RelayedReports.CollectAsync(relay, distant, rows, timeout, cancellation)
            : [];
        missing = [.. missing.Union(failed).Where(member => !rows.Exists(row => row.Node == member.Node))];
        var health = new MemberHealth(rows);
        return health with
        {
            Silent = missing.FindAll(silent.Contains),
            Unreported =
                rows.Count == 0 || health.Program is { Active: null }
                    ? missing
                    : missing.FindAll(member =>
                        silent.Contains(member) || failed.Contains(member) || IsAccessible(member)
                    ),
        };

        bool IsAccessible(MemberView member) =>
            member.Address.Length > 0
            && NodeAddress.Parse(member.Address) is var address
            && (
                run.Lines.Find(address) is not null
                || ((isThorough || member.Node == view.Leader) && run.Seeds.Addresses.Contains(address))
            );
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
                NodeReport.QueryAsync(run, NodeAddress.Parse(member.Address), timeout, isMeasured: false, cancellation)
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
        foreach (NodeAddress seed in run.Seeds.Addresses.OrderBy(seed => run.Lines.Find(seed) is null))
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
}
