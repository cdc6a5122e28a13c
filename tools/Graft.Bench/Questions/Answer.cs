namespace Graft.Bench.Answers;

/// <summary>The result of one benchmark in the report: a table and a chart.</summary>
/// <param name="Method">A sentence or two on how it was measured.</param>
/// <param name="Columns">The column headers.</param>
/// <param name="Rows">The rows, with formatted values.</param>
/// <param name="Picture">The same data as a bar chart; empty for no chart.</param>
internal sealed record Answer(
    string Method,
    IReadOnlyList<string> Columns,
    IReadOnlyList<string[]> Rows,
    IReadOnlyList<BarGroup> Picture
)
{
    /// <summary>False if one of the compared systems failed. <see cref="Method"/> then gives the reason.</summary>
    internal bool IsComplete { get; init; } = true;
}
