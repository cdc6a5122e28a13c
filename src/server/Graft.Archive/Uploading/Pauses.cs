namespace Graft.Archive;

/// <summary>The backoff after failed calls.</summary>
internal static class Pauses
{
    /// <summary>After this many consecutive failures, a long operation is abandoned and restarted later.</summary>
    internal const int Tries = 40;

    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(15);

    /// <param name="failures">The number of consecutive failures.</param>
    internal static TimeSpan After(int failures) => failures < 4 ? TimeSpan.FromSeconds(1 << failures) : Longest;
}
