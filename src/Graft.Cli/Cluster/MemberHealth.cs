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

    // Use plain loops and avoid generics over value types: code that isn't precompiled is JIT-compiled on every status
    // command.
    internal static async Task<MemberHealth> QueryAsync(
        Invocation run,
        MembersView view,
        CancellationToken cancellation
    )
    {
        var queries = new List<Task<Row?>>();
        foreach (MemberView member in view.Members)
        {
            if (ClusterHealth.IsUp(view, member) && member.Address.Length > 0)
            {
                queries.Add(QueryAsync(run, member, cancellation));
            }
        }

        var rows = new List<Row>();
        foreach (Task<Row?> query in queries)
        {
            if (await query is { } row)
            {
                rows.Add(row);
            }
        }

        return new MemberHealth(rows);
    }

    private static async Task<Row?> QueryAsync(Invocation run, MemberView member, CancellationToken cancellation)
    {
        try
        {
            return new Row(
                member.Node,
                (
                    await NodeReport.QueryAsync(
                        run,
                        NodeAddress.Parse(member.Address),
                        QueryTimeout,
                        isMeasured: false,
                        cancellation,
                        hasState: !member.Member.IsWitness
                    )
                ).Vitals
            );
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            return null;
        }
    }

    /// <param name="Node">The member.</param>
    /// <param name="Vitals">The health that the member reported.</param>
    internal sealed record Row(NodeId Node, NodeVitals Vitals);
}
