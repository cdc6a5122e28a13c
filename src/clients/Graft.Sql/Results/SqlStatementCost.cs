namespace Graft.Sqlite;

/// <summary>The execution statistics of one statement on this node, aggregated over all parameter values.</summary>
/// <param name="Sql">The normalized SQL text, with each value replaced by <c>?</c>.</param>
/// <param name="Count">The number of executions.</param>
/// <param name="Total">The total execution time.</param>
/// <param name="Rows">The number of rows that the statement returned or changed.</param>
/// <param name="Last">The time of the last execution.</param>
public sealed record SqlStatementCost(string Sql, long Count, TimeSpan Total, long Rows, DateTimeOffset Last)
{
    /// <summary>Whether the statement writes.</summary>
    public bool IsWrite { get; init; }

    /// <summary>The median execution time, accurate to within 20%.</summary>
    public TimeSpan Median { get; init; }

    /// <summary>The 99th percentile of the execution time, accurate to within 20%.</summary>
    public TimeSpan Slow { get; init; }

    /// <summary>The longest execution time.</summary>
    public TimeSpan Longest { get; init; }
}
