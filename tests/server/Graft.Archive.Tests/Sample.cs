using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive.Tests;

/// <summary>Sample data for archive tests.</summary>
internal static class Sample
{
    internal static readonly ClusterId Cluster = new(0xc1);
    internal static readonly GroupId Group = new(1);
    internal static readonly Epoch Epoch = Epoch.First;
    internal static readonly DateTimeOffset Noon = new(2026, 5, 3, 12, 0, 0, TimeSpan.Zero);

    internal static CancellationToken Token => TestContext.Current.CancellationToken;

    internal static ArchiveKey Key(byte of) => new([.. Enumerable.Repeat(of, ArchiveKey.Bytes)]);

    internal static GroupId NamedGroup(int number) => new((1UL << 52) + (1UL << 32) + 1 + (ulong)number);

    internal static TailName Tail(ulong number) => new(Cluster, Noon, new NodeId(7), number);

    /// <summary>Creates a command entry timestamped the given number of seconds after noon.</summary>
    internal static StoredEntry Command(ulong index, int seconds, int length = 20, ulong term = 3)
    {
        byte[] payload = new byte[18 + length];
        payload[0] = 1;
        BitConverter.TryWriteBytes(payload.AsSpan(2), (Noon.AddSeconds(seconds) - DateTimeOffset.UnixEpoch).Ticks);
        new Random((int)index).NextBytes(payload.AsSpan(10));
        return StoredEntry.Born(EntryId.Of(term, index), EntryKind.Command, payload);
    }

    internal static StoredEntry NoOp(ulong index, ulong term = 3) =>
        StoredEntry.Born(EntryId.Of(term, index), EntryKind.NoOp, default);

    internal static LogPart Part(params IReadOnlyList<StoredEntry> entries) => new(Group, Epoch, default, entries);

    /// <summary>Creates a mix of compressible and incompressible bytes.</summary>
    internal static byte[] Bytes(int length, int seed)
    {
        var random = new Random(seed);
        byte[] bytes = new byte[length];
        for (int at = 0; at < length; at += 1000)
        {
            Span<byte> piece = bytes.AsSpan(at, Math.Min(1000, length - at));
            if (random.Next(2) == 0)
            {
                random.NextBytes(piece);
            }
            else
            {
                piece.Fill((byte)random.Next(256));
            }
        }

        return bytes;
    }

    internal static async Task<ArchiveException> FailAsync(ArchiveError error, Func<Task> act)
    {
        ArchiveException failed = await Assert.ThrowsAsync<ArchiveException>(act);
        Assert.True(failed.Error == error, $"{failed.Error}: {failed.Message}");
        return failed;
    }
}
