using System.IO.Hashing;

namespace Graft.Sqlite;

/// <summary>The hashes of the blocks that were written to a scratch file, in memory. Not thread-safe.</summary>
internal sealed class BlockHashes
{
    /// <summary>The size of a page, and of a sorter's buffers, so most reads and writes cover whole blocks.</summary>
    internal const int BlockBytes = FixedSettings.PageSize;

    // A block without a hash was never written. A block at the end of the file is padded with zeros.
    private readonly List<ulong?> _hashes = [];

    internal void Record(long offset, ReadOnlySpan<byte> block)
    {
        int index = checked((int)(offset / BlockBytes));
        while (_hashes.Count <= index)
        {
            _hashes.Add(null);
        }

        _hashes[index] = XxHash3.HashToUInt64(block);
    }

    internal bool Matches(long offset, ReadOnlySpan<byte> block) =>
        offset / BlockBytes >= _hashes.Count
        || _hashes[(int)(offset / BlockBytes)] is not { } hash
        || hash == XxHash3.HashToUInt64(block);

    /// <summary>Forgets the blocks that end after an offset.</summary>
    internal void Truncate(long length)
    {
        int count = (int)Math.Min(_hashes.Count, length / BlockBytes);
        _hashes.RemoveRange(count, _hashes.Count - count);
    }
}
