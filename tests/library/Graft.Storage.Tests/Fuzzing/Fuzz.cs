using System.Globalization;
using Graft.Consensus;

namespace Graft.Storage.Tests.Fuzzing;

/// <summary>Runs fuzz inputs until a byte budget is used up, and enforces time and memory limits for each.</summary>
/// <remarks>
/// GRAFT_FUZZ_BYTES sets each target's budget in MiB (100000 for an overnight run), and GRAFT_FUZZ_SEED the first seed.
/// A failure reports its input's seed. To run only that input, set GRAFT_FUZZ_SEED to it and GRAFT_FUZZ_BYTES=0.
/// </remarks>
internal static class Fuzz
{
    // CPU time of this process, so machine load doesn't affect it. Reading a 64 KiB segment takes far less, so
    // exceeding it means that the cost isn't bounded by the input size.
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(10);

    internal static readonly ulong[] Hostile =
    [
        0,
        1,
        2,
        63,
        64,
        255,
        256,
        2047,
        2048,
        65_535,
        65_536,
        1UL << 31,
        (1UL << 32) - 1,
        1UL << 32,
        (1UL << 32) + 1,
        1UL << 48,
        1UL << 60,
        (1UL << 62) - 2,
        (1UL << 62) - 1,
        1UL << 62,
        (1UL << 62) + 1,
        (1UL << 63) - 1,
        1UL << 63,
        ulong.MaxValue - 1,
        ulong.MaxValue,
    ];

    /// <param name="budget">The budget in bytes, unless overridden by GRAFT_FUZZ_BYTES.</param>
    /// <param name="allocationPerByte">The allowed allocation per input byte, in addition to a flat 16 MiB.</param>
    /// <param name="feed">Generates and runs one input, and returns its size.</param>
    internal static void Run(long budget, int allocationPerByte, Func<SeededRandom, long> feed)
    {
        ulong seed = Number("GRAFT_FUZZ_SEED") ?? 1;
        long left = Number("GRAFT_FUZZ_BYTES") is { } mebibytes ? (long)mebibytes << 20 : budget;
        do
        {
            long allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
            TimeSpan begun = Environment.CpuUsage.TotalTime;
            long size;
            try
            {
                size = feed(new SeededRandom(seed));
            }
            catch (Exception exception)
            {
                throw new InvalidOperationException(
                    $"seed {seed}: {exception.GetType().Name}: {exception.Message}",
                    exception
                );
            }

            long allocated = GC.GetAllocatedBytesForCurrentThread() - allocatedBefore;
            TimeSpan took = Environment.CpuUsage.TotalTime - begun;
            Assert.True(took < TimeMax, $"seed {seed}: took {took} of the processor");
            Assert.True(
                allocated < (16 << 20) + (size * allocationPerByte),
                $"seed {seed}: {allocated} bytes allocated for {size}"
            );
            left -= size;
            seed++;
        } while (left > 0);
    }

    internal static ulong Pick(SeededRandom random) =>
        random.Chance(700) ? Hostile[random.Next(0, Hostile.Length - 1)] : random.NextUInt64() >> random.Next(0, 63);

    /// <summary>Corrupts bytes without fixing checksums: bit flips, garbage, misplaced copies or truncation.</summary>
    internal static byte[] Spoil(SeededRandom random, byte[] bytes, byte[] other)
    {
        if (bytes.Length == 0)
        {
            return bytes;
        }

        int at = random.Next(0, bytes.Length - 1);
        int count = Math.Min(random.Next(1, 1 << random.Next(0, 13)), bytes.Length - at);
        switch (random.Next(0, 5))
        {
            case 0:
                for (int i = random.Next(1, 8); i > 0; i--)
                {
                    bytes[random.Next(0, bytes.Length - 1)] ^= (byte)(1 << random.Next(0, 7));
                }

                return bytes;
            case 1:
                foreach (ref byte each in bytes.AsSpan(at, count))
                {
                    each = (byte)random.NextBelow(256);
                }

                return bytes;
            case 2:
                bytes.AsSpan(at, count).Clear();
                return bytes;
            case 3:
                return bytes[..at];
            case 4 when other.Length > 0:
                int from = random.Next(0, other.Length - 1) & ~7;
                int part = Math.Min(count, other.Length - from);
                other.AsSpan(from, Math.Min(part, bytes.Length - (at & ~7))).CopyTo(bytes.AsSpan(at & ~7));
                return bytes;
            default:
                return [.. bytes[..at], .. bytes.AsSpan(at - Math.Min(at, count), Math.Min(at, count)), .. bytes[at..]];
        }
    }

    private static ulong? Number(string name) =>
        ulong.TryParse(
            Environment.GetEnvironmentVariable(name),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out ulong value
        )
            ? value
            : null;
}
