using System.Numerics;

namespace Graft.Consensus;

/// <summary>The xoshiro256** random number generator (Blackman and Vigna, 2018), seeded through SplitMix64.</summary>
/// <remarks>
/// .NET does not guarantee that its seeded generator produces the same sequence across versions, and a failing seed
/// must stay reproducible. Sums and products wrap by design, hence the <c>unchecked</c>.
/// </remarks>
public sealed class SeededRandom
{
    private ulong _s0;
    private ulong _s1;
    private ulong _s2;
    private ulong _s3;

    /// <summary>Creates a generator. Instances are not thread-safe.</summary>
    /// <param name="seed">Any value. The same seed produces the same sequence on every machine.</param>
    public SeededRandom(ulong seed)
    {
        _s0 = SplitMix(ref seed);
        _s1 = SplitMix(ref seed);
        _s2 = SplitMix(ref seed);
        _s3 = SplitMix(ref seed);
    }

    /// <summary>Returns the next 64 random bits.</summary>
    public ulong NextUInt64()
    {
        unchecked
        {
            ulong result = BitOperations.RotateLeft(_s1 * 5, 7) * 9;
            ulong shifted = _s1 << 17;
            _s2 ^= _s0;
            _s3 ^= _s1;
            _s1 ^= _s2;
            _s0 ^= _s3;
            _s2 ^= shifted;
            _s3 = BitOperations.RotateLeft(_s3, 45);
            return result;
        }
    }

    /// <summary>
    /// Returns a number in [0, <paramref name="bound"/>) with negligible bias (Lemire's multiplication).
    /// </summary>
    public ulong NextBelow(ulong bound)
    {
        Invariant.Check(bound > 0);
        return (ulong)(((UInt128)NextUInt64() * bound) >> 64);
    }

    /// <summary>Returns a number from <paramref name="low"/> to <paramref name="high"/> inclusive.</summary>
    public int Next(int low, int high)
    {
        Invariant.Check(low <= high, low, high);
        return (int)(low + (long)NextBelow((ulong)((long)high - low + 1)));
    }

    /// <summary>Returns true with a probability of <paramref name="perMille"/> in 1,000.</summary>
    public bool Chance(int perMille) => NextBelow(1000) < (ulong)Math.Clamp(perMille, 0, 1000);

    /// <summary>
    /// Returns a duration from <paramref name="low"/> inclusive to <paramref name="high"/> exclusive.
    /// </summary>
    public TimeSpan Next(TimeSpan low, TimeSpan high)
    {
        Invariant.Check(low < high, low, high);
        return low + new TimeSpan((long)NextBelow((ulong)(high - low).Ticks));
    }

    /// <summary>
    /// Creates an independent generator, so that consuming more numbers from one sequence doesn't affect the other.
    /// </summary>
    public SeededRandom Fork() => new(NextUInt64());

    private static ulong SplitMix(ref ulong state)
    {
        unchecked
        {
            state += 0x9E3779B97F4A7C15;
            ulong mixed = state;
            mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
            mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
            return mixed ^ (mixed >> 31);
        }
    }
}
