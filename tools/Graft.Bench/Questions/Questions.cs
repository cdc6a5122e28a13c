namespace Graft.Bench.Answers;

/// <summary>All questions, in the order of the report page.</summary>
internal static class Questions
{
    internal static IReadOnlyList<Question> All { get; } =
    [
        new("writes", "Write throughput", (_, stop) => ClusterAnswers.WritesAsync(stop)),
        new("reads", "Linearizable read throughput", (_, stop) => ClusterAnswers.ReadsAsync(stop)),
        new("embedded", "Embedded write throughput", (_, stop) => ClusterAnswers.EmbeddedAsync(stop)),
        new("sizes", "Throughput by value size", (_, stop) => ClusterAnswers.SizesAsync(stop)),
        new("sql", "SQL throughput", SqlAnswer.MeasureAsync),
        new("program", "Commit rate under graft run", (_, stop) => ProgramAnswer.MeasureAsync(stop)),
        new("failover", "Failover time", (_, stop) => FailoverAnswer.MeasureAsync(stop)),
        new("catch-up", "Catch-up speed of a new node", (_, stop) => CatchUpAnswer.MeasureAsync(stop)),
        new("start", "Startup time with a large database", StartAnswer.MeasureAsync),
        new("groups", "Throughput with 64 Raft groups", (_, stop) => ClusterAnswers.GroupsAsync(stop)),
        new("idle", "Idle resource use", (_, stop) => IdleAnswer.MeasureAsync(stop)),
    ];
}
