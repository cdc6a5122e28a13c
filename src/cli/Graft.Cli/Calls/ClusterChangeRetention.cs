using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Checks that a cluster can retain row changes.</summary>
internal static class ClusterChangeRetention
{
    /// <summary>Throws if the cluster can't have row changes. Returns the leader's address and report.</summary>
    internal static async Task<(NodeAddress Address, NodeVitals Vitals)> FindLeaderAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        (NodeAddress Address, NodeVitals Vitals)? leader = await ClusterTimeZone.QueryLeaderAsync(
            run,
            connection,
            cancellation
        );
        return leader?.Vitals switch
        {
            { Program.Length: > 0 } => throw Refuse(
                "row changes aren't available under graft run, which replicates pages and sees no rows"
            ),
            { ReplicatesEffects: true } => leader.Value,
            { ReplicatesEffects: false } old => throw Refuse(
                ConversionRules.Blocked.Text(old) is { } obstacle
                    ? $"row changes aren't available, because {obstacle}"
                    : ChangeErrors.NeedsEffects
            ),
            _ => throw Refuse("row changes require a SQLite cluster"),
        };
    }

    private static FailureException Refuse(string message) =>
        new(new Failure(FailureCode.Refused, message) { Outcome = Outcome.NotApplied });
}
