namespace Graft.Bench;

/// <summary>The results of one run of <c>./bench core</c>.</summary>
internal sealed record CoreReport(
    string Machine,
    double SecondsPerRow,
    int Rounds,
    IReadOnlyList<CoreReport.ProposalRow> Proposals,
    IReadOnlyList<CoreReport.HeartbeatRow> Heartbeats,
    IReadOnlyList<CoreReport.TermRow> Terms,
    string? Rival
)
{
    /// <param name="Mode">Closed or pipelined.</param>
    /// <param name="Nodes">The number of Raft cores in the cluster.</param>
    /// <param name="Batch">Entries per turn.</param>
    /// <param name="PerSecond">Committed proposals per second.</param>
    /// <param name="Nanoseconds">The time per proposal, summed over all Raft cores.</param>
    /// <param name="Bytes">The bytes allocated per proposal, summed over all Raft cores.</param>
    /// <param name="Rival">The rival's result on the same workload, if requested and available.</param>
    internal sealed record ProposalRow(
        string Mode,
        int Nodes,
        int Batch,
        double PerSecond,
        double Nanoseconds,
        double Bytes,
        RivalCell? Rival
    );

    /// <param name="PerSecond">The rival's committed proposals per second.</param>
    /// <param name="Bytes">The rival's bytes allocated per proposal, if known.</param>
    /// <param name="Ratio">Graft's throughput divided by the rival's.</param>
    /// <param name="IsSameRun">
    /// Whether the rival was measured between Graft's rounds. Otherwise the value was recorded elsewhere.
    /// </param>
    internal sealed record RivalCell(double PerSecond, double? Bytes, double Ratio, bool IsSameRun);

    internal sealed record HeartbeatRow(
        int Followers,
        double LeaderNanoseconds,
        double LeaderBytes,
        double FullNanoseconds,
        double FullBytes
    );

    internal sealed record TermRow(int Runs, double RandomNanoseconds, double NewestNanoseconds, double Bytes);
}
