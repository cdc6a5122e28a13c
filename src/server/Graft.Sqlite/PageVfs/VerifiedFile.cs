namespace Graft.Sqlite;

/// <summary>
/// A new scratch file of the executor's connection, such as a sorter's, whose blocks are verified when they are read
/// back. Otherwise a flipped bit would reach the database, and be replicated under a valid checksum.
/// </summary>
/// <remarks>
/// Unlike <see cref="JournalBlocks"/>, this class buffers nothing: a merge reads from many places in turn, and a copy
/// of the database must be complete on disk.
/// </remarks>
/// <param name="file">The empty file. This object takes ownership.</param>
/// <param name="hashes">Receives the hashes.</param>
internal sealed class VerifiedFile(VfsFile file, BlockHashes hashes) : IManagedFile
{
    private const int BlockBytes = BlockHashes.BlockBytes;

    private readonly byte[] _block = new byte[BlockBytes];

    public long Length { get; private set; }

    public int Read(Span<byte> bytes, long offset)
    {
        bool isShort = offset + bytes.Length > Length;
        while (!bytes.IsEmpty)
        {
            int start = (int)(offset % BlockBytes);
            int count = Math.Min(bytes.Length, BlockBytes - start);
            if (!TryLoad(offset - start))
            {
                return ResultCode.InputOutputRead;
            }

            _block.AsSpan(start, count).CopyTo(bytes);
            bytes = bytes[count..];
            offset += count;
        }

        return isShort ? ResultCode.InputOutputShortRead : ResultCode.Ok;
    }

    public int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        while (!bytes.IsEmpty)
        {
            int start = (int)(offset % BlockBytes);
            int count = Math.Min(bytes.Length, BlockBytes - start);
            if (count < BlockBytes && !TryLoad(offset - start))
            {
                return ResultCode.InputOutputRead;
            }

            int code = file.Write(bytes[..count], offset);
            if (code != ResultCode.Ok)
            {
                return code;
            }

            bytes[..count].CopyTo(_block.AsSpan(start));
            hashes.Record(offset - start, _block);
            bytes = bytes[count..];
            offset += count;
            Length = Math.Max(Length, offset);
        }

        return ResultCode.Ok;
    }

    // SQLite truncates these files only at page boundaries, so no written block loses its hash.
    public int Truncate(long length)
    {
        int code = file.Truncate(length);
        if (code == ResultCode.Ok)
        {
            hashes.Truncate(length);
            Length = length;
        }

        return code;
    }

    public void OnClosed() => file.Dispose();

    private bool TryLoad(long offset) =>
        file.Read(_block, offset) is ResultCode.Ok or ResultCode.InputOutputShortRead && hashes.Matches(offset, _block);
}
