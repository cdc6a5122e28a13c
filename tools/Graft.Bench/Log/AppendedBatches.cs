using Graft.Consensus;
using Graft.Storage;

namespace Graft.Bench.Log;

/// <summary>Generates the writes of the latency benchmark: a batch of entries, and periodically a compaction.</summary>
internal sealed class AppendedBatches(byte[] payload, int entries)
{
    private readonly LogWrite _write = new();
    private ulong _index;
    private int _turns;

    /// <summary>The size of one batch on disk.</summary>
    internal int DiskBytes => (entries * (64 + ((payload.Length + 7) & ~7))) + 64 + 112;

    internal LogWrite Next()
    {
        _write.Begin(new GroupId(1));
        if (_turns++ % 1024 == 1023)
        {
            _write.Start = new LogStart(
                EntryId.Of(1, _index - (_index / 2)),
                LogIndex.Zero,
                ReadOnlyMemory<byte>.Empty
            );
        }

        for (int i = 0; i < entries; i++)
        {
            _write.Add(StoredEntry.Born(EntryId.Of(1, ++_index), EntryKind.Command, payload));
        }

        return _write;
    }
}
