namespace Graft.Bench.Answers;

/// <summary>All questions, in the order of the report page.</summary>
internal static class Questions
{
    internal static IReadOnlyList<Question> All { get; } =
    [
        new("writes", "How many writes a second?", (_, stop) => ClusterAnswers.WritesAsync(stop)),
        new("reads", "How many linearizable reads a second?", (_, stop) => ClusterAnswers.ReadsAsync(stop)),
        new("embedded", "How fast are writes within a program?", (_, stop) => ClusterAnswers.EmbeddedAsync(stop)),
        new("sizes", "What does the size of a value change?", (_, stop) => ClusterAnswers.SizesAsync(stop)),
        new("sql", "How many SQL inserts a second?", SqlAnswer.MeasureAsync),
        new("program", "How many commits a second under graft run?", (_, stop) => ProgramAnswer.MeasureAsync(stop)),
        new("failover", "How long does a failover take?", (_, stop) => FailoverAnswer.MeasureAsync(stop)),
        new("catch-up", "How fast does a new node get the data?", (_, stop) => CatchUpAnswer.MeasureAsync(stop)),
        new("start", "How long does a node with much data take to start?", StartAnswer.MeasureAsync),
        new("groups", "What do 64 groups on the same nodes change?", (_, stop) => ClusterAnswers.GroupsAsync(stop)),
        new("idle", "What does a node cost that has nothing to do?", (_, stop) => IdleAnswer.MeasureAsync(stop)),
    ];
}
