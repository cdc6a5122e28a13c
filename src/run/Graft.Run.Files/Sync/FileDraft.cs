using System.IO.Hashing;

namespace Graft.Run.Files;

/// <summary>The blocks in which a local file differs from its origin. They are invisible until a publication.</summary>
/// <param name="inode">The file's inode number.</param>
/// <param name="origin">The file in the tree that provides the other blocks, or null if they are zeros.</param>
/// <param name="seed">Varies the hash function, so that no two blocks always collide.</param>
internal sealed class FileDraft(ulong inode, TreePath? origin, long seed)
{
    private const int Block = TreeBatch.BlockBytes;
    private const int GroupBlocks = 16;

    // The replica's staged blocks can't be read, so later comparisons use their hashes. 0 means not staged.
    private readonly Dictionary<long, ulong[]> _hashes = [];

    internal ulong Inode => inode;

    internal TreePath? Origin => origin;

    /// <summary>The node that publishes this file, or null if it has no known name.</summary>
    internal DraftNode? Node { get; set; }

    /// <summary>The upload, or 0 if no block is staged.</summary>
    internal ulong Upload { get; set; }

    internal uint Blocks { get; private set; }

    /// <summary>The local file's size and modification time at the last read, or null if there was none.</summary>
    internal (long Size, long ModifiedNs)? Stamp { get; set; }

    /// <summary>The tracker's sequence number before the last comparison of the whole file.</summary>
    internal long ComparedAt { get; set; }

    /// <summary>The tracker's sequence number before the last comparison of any kind.</summary>
    internal long ReadAt { get; set; }

    /// <summary>Whether the last comparison covered only the ranges that were reported as written.</summary>
    internal bool IsPatched { get; set; }

    /// <summary>Whether a writer has closed the file since the last publication.</summary>
    internal bool WasClosed { get; set; }

    /// <summary>The number of the inode's written ranges that have been compared.</summary>
    internal int Ranges { get; set; }

    /// <summary>When this file was last staged while it was outside the roots, until it arrives.</summary>
    internal long? ExpectedSince { get; set; }

    /// <summary>Lists the byte ranges that contain all staged blocks.</summary>
    internal IEnumerable<(long From, long To)> ListStaged() =>
        _hashes.Keys.Select(static group => (group * GroupBlocks * Block, (group + 1) * GroupBlocks * Block));

    /// <summary>Returns the hash of the staged block at an offset, or 0 if that block isn't staged.</summary>
    internal ulong FindHash(long offset) =>
        _hashes.TryGetValue(offset / Block / GroupBlocks, out ulong[]? hashes)
            ? hashes[offset / Block % GroupBlocks]
            : 0;

    internal ulong Hash(ReadOnlySpan<byte> block) => Math.Max(1, XxHash3.HashToUInt64(block, seed));

    /// <summary>Returns whether a block must be staged, and then assumes that it will be.</summary>
    internal bool TryUpdate(long offset, ReadOnlySpan<byte> local, ReadOnlySpan<byte> inOrigin)
    {
        (long group, long at) = Math.DivRem(offset / Block, GroupBlocks);
        ulong staged = _hashes.TryGetValue(group, out ulong[]? hashes) ? hashes[at] : 0;
        if (staged == 0 && local.SequenceEqual(inOrigin))
        {
            return false;
        }

        hashes ??= _hashes[group] = new ulong[GroupBlocks];
        hashes[at] = Hash(local);
        Blocks += staged == 0 ? 1u : 0;
        return hashes[at] != staged;
    }
}
