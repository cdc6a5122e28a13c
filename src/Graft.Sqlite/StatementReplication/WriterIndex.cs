namespace Graft.Sqlite;

/// <summary>The WAL index that the writer and all readers share. Use only in jobs of the writer.</summary>
/// <param name="main">The writer's handle to the database file.</param>
internal sealed unsafe class WriterIndex(FileHeader* main) : WalIndex
{
    // Mapped blocks keep their address as long as a connection uses them.
    private readonly List<nint> _blocks = [];
    private readonly FileHeader* _main = main;

    /// <summary>The header that the next reader would see.</summary>
    /// <exception cref="SqliteException">The connection has not read anything yet, or is writing.</exception>
    internal WalIndexHeader Head
    {
        get
        {
            WalIndexHeader* heads = (WalIndexHeader*)Block(0);
            return heads != null && heads->IsInitialized != 0 && heads[0].IsSame(heads[1])
                ? heads[0]
                : throw new SqliteException(ResultCode.Busy, "The WAL index header is uninitialized or inconsistent.");
        }
    }

    /// <summary>The number of frames that have been checkpointed into the database (<c>nBackfill</c>).</summary>
    internal uint CheckpointedFrames => *(uint*)(Block(0) + (2 * sizeof(WalIndexHeader)));

    internal void CopyBlock(int index, byte* target) =>
        new ReadOnlySpan<byte>(Block(index), BlockBytes).CopyTo(new Span<byte>(target, BlockBytes));

    protected override byte* Block(int index)
    {
        while (_blocks.Count <= index)
        {
            void* block = null;
            FileHeader* file = SqliteVfs.Under(_main);
            int code = file->Methods->MapShared(file, _blocks.Count, BlockBytes, 0, &block);
            if (code != ResultCode.Ok || block == null)
            {
                return null;
            }

            _blocks.Add((nint)block);
        }

        return (byte*)_blocks[index];
    }
}
