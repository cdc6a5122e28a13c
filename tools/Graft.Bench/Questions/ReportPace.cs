namespace Graft.Bench.Answers;

/// <summary>Adjusts the durations and sizes that a benchmark would use by default.</summary>
/// <param name="IsSmoke">Whether to run as briefly as possible, only to check that the benchmark works.</param>
/// <param name="ChosenRounds">The number of rounds from the command line; null for each benchmark's default.</param>
internal sealed record ReportPace(bool IsSmoke, int? ChosenRounds)
{
    internal int Rounds(int usual) => ChosenRounds ?? (IsSmoke ? 1 : usual);

    internal double Seconds(double usual) => IsSmoke ? 0.2 : usual;

    internal double WarmSeconds(double usual) => IsSmoke ? 0.2 : usual;

    internal int Count(int usual) => IsSmoke ? Math.Max(1, usual / 16) : usual;
}
