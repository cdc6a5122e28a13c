using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// A fork's private WAL index, which starts as a copy of the writer's index and grows as the fork's connection writes.
/// </summary>
internal sealed unsafe class ForkIndex : WalIndex, IDisposable
{
    private const int ReadMarks = 5;
    private const uint UnusedMark = 0xFFFF_FFFF;

    // SQLite keeps pointers to these blocks, so they must not move.
    private readonly List<nint> _blocks = [];
    private WalIndexHeader _head;

    /// <summary>Whether anything was committed since <see cref="Fill"/>.</summary>
    internal bool IsChanged => _blocks.Count > 0 && !((WalIndexHeader*)_blocks[0])->IsSame(_head);

    /// <summary>Frees the index. No connection may be open.</summary>
    public void Dispose()
    {
        _blocks.ForEach(static block => NativeMemory.Free((void*)block));
        _blocks.Clear();
    }

    /// <summary>Copies the writer's index as the next reader would see it.</summary>
    /// <returns>The number of WAL frames that the copy covers.</returns>
    internal uint Fill(WriterIndex source)
    {
        _head = source.Head;
        if (source.CheckpointedFrames == _head.Frames && _head.Frames > 0)
        {
            // The WAL is fully checkpointed, so skip it, as a reader would (walTryBeginRead).
            _head.Frames = 0;
            _head.Seal();
        }

        for (int i = 0; i <= BlockOf(_head.Frames) && _head.Frames > 0; i++)
        {
            source.CopyBlock(i, Map(i, extend: true));
        }

        // SQLite clears the hash tables itself when it appends a block's first frame (walIndexAppend).
        byte* first = Map(0, extend: true);
        new Span<byte>(first, HeadBytes).Clear();
        ((WalIndexHeader*)first)[0] = _head;
        ((WalIndexHeader*)first)[1] = _head;

        // WalCkptInfo: nothing is checkpointed, and all read marks are unused except the first, which means the
        // database without the WAL.
        uint* marks = (uint*)(first + (2 * sizeof(WalIndexHeader))) + 1;
        new Span<uint>(marks + 1, ReadMarks - 1).Fill(UnusedMark);
        return _head.Frames;
    }

    /// <summary>Maps a block for SQLite. Returns null if the block does not exist and is not to be created.</summary>
    internal byte* Map(int index, bool extend)
    {
        while (extend && _blocks.Count <= index)
        {
            _blocks.Add((nint)NativeMemory.AllocZeroed(BlockBytes));
        }

        return Block(index);
    }

    protected override byte* Block(int index) => index < _blocks.Count ? (byte*)_blocks[index] : null;
}
