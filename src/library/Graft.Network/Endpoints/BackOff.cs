using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Exponential backoff with jitter: the delay doubles up to a limit, and is multiplied by a random factor between 0.5
/// and 1.5.
/// </summary>
/// <remarks>Jitter keeps callers that failed together from retrying together. Not thread-safe.</remarks>
/// <param name="min">The first delay, before jitter.</param>
/// <param name="max">The maximum delay, before jitter.</param>
/// <param name="random">The source of jitter.</param>
internal sealed class BackOff(TimeSpan min, TimeSpan max, SeededRandom random)
{
    private TimeSpan _next;

    /// <summary>Returns the delay before the next attempt and doubles the base delay, up to the maximum.</summary>
    public TimeSpan Next()
    {
        TimeSpan pause = _next < min ? min : _next;
        _next = pause * 2 > max ? max : pause * 2;
        return random.Next(pause / 2, (pause * 3 / 2) + TimeSpan.FromTicks(1));
    }

    /// <summary>Resets the delay to its initial value. Call this after a successful attempt.</summary>
    public void Reset() => _next = min;
}
