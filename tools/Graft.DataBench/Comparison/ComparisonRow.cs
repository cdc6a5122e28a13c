namespace Graft.DataBench.Comparison;

/// <summary>One row of the results. Rows with the same delays share their clusters.</summary>
/// <param name="Workload">The operation.</param>
/// <param name="Clients">The number of concurrent clients.</param>
/// <param name="Delay">The round trip between the nodes, in milliseconds.</param>
/// <param name="ClientDelay">The round trip between the clients and the leader, in milliseconds.</param>
internal sealed record ComparisonRow(Workload Workload, int Clients, int Delay, int ClientDelay)
{
    /// <summary>What PostgreSQL runs for this row. Several rows can share that.</summary>
    internal ComparisonRow ForPostgres => this with { Workload = Workload.Base ?? Workload };
}
