namespace Graft.Bench;

/// <summary>The cost of one operation, in one round or as the median of several.</summary>
internal sealed record Sample(double Nanoseconds, double Bytes)
{
    internal double PerSecond => 1e9 / Nanoseconds;

    /// <summary>
    /// Returns the median time and the maximum allocation, because an allocation in any round is significant.
    /// </summary>
    internal static Sample MedianOf(IReadOnlyList<Sample> samples) =>
        new(
            samples.Select(sample => sample.Nanoseconds).Order().ElementAt(samples.Count / 2),
            samples.Max(sample => sample.Bytes)
        );
}
