using System.IO.Hashing;

namespace Graft.Sqlite;

/// <summary>
/// The bytes of a journal. Those beyond the memory limit are written in blocks, and verified when they are read back.
/// Methods return a SQLite result code. Not thread-safe.
/// </summary>
/// <remarks>
/// A rollback copies pages from the journal to the database, so a flipped bit would be replicated under a valid
/// checksum. SQLite sums only every 200th byte, takes a mismatch for the journal's end, and checks nothing in a
/// rollback to a savepoint (<c>pager_cksum</c> and <c>pager_playback_one_page</c> in pager.c).
/// </remarks>
/// <param name="storage">The memory and the file. This object takes ownership.</param>
/// <param name="memoryBytes">The number of bytes that the storage keeps in memory, in whole chunks.</param>
internal sealed class JournalBlocks(ScratchBytes storage, int memoryBytes) : IDisposable
{
    private const int BlockBytes = ScratchBytes.ChunkBytes;
    private const long None = -1;

    // By the offset of each block in the file.
    private readonly Dictionary<long, ulong> _hashes = [];

    // The block being written is newer than the file. Reads have their own buffer, so a rollback needs no disk space.
    private byte[]? _writeBuffer;
    private byte[]? _readBuffer;
    private long _writeBlock = None;
    private long _readBlock = None;

    /// <summary>Whether bytes beyond the memory limit were written.</summary>
    internal bool HasSpilled => _writeBuffer is not null;

    /// <summary>Discards the bytes beyond the memory limit. The object can be reused.</summary>
    public void Dispose()
    {
        storage.Dispose();
        _hashes.Clear();
        _hashes.TrimExcess();
        (_writeBuffer, _readBuffer, _writeBlock, _readBlock) = (null, null, None, None);
    }

    internal int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        int code = ResultCode.Ok;
        while (!bytes.IsEmpty && code == ResultCode.Ok)
        {
            int count = Math.Min(bytes.Length, BlockBytes - (int)(offset % BlockBytes));
            code = offset < memoryBytes ? storage.Write(bytes[..count], offset) : WriteInBlock(bytes[..count], offset);
            bytes = bytes[count..];
            offset += count;
        }

        return code;
    }

    internal int Read(Span<byte> bytes, long offset)
    {
        int code = ResultCode.Ok;
        while (!bytes.IsEmpty && code == ResultCode.Ok)
        {
            int count = Math.Min(bytes.Length, BlockBytes - (int)(offset % BlockBytes));
            code = offset < memoryBytes ? storage.Read(bytes[..count], offset) : ReadInBlock(bytes[..count], offset);
            bytes = bytes[count..];
            offset += count;
        }

        return code;
    }

    private int WriteInBlock(ReadOnlySpan<byte> bytes, long offset)
    {
        int start = (int)(offset % BlockBytes);
        long block = offset - start;
        byte[] buffer = _writeBuffer ??= new byte[BlockBytes];
        if (block != _writeBlock)
        {
            int code = SaveWriteBlock(buffer);
            code = code == ResultCode.Ok ? Load(block, buffer) : code;
            if (code != ResultCode.Ok)
            {
                return code;
            }

            (_writeBlock, _readBlock) = (block, None);
        }

        bytes.CopyTo(buffer.AsSpan(start));
        return ResultCode.Ok;
    }

    private int ReadInBlock(Span<byte> bytes, long offset)
    {
        int start = (int)(offset % BlockBytes);
        long block = offset - start;
        byte[] buffer = block == _writeBlock ? _writeBuffer! : _readBuffer ??= new byte[BlockBytes];
        if (block != _writeBlock && block != _readBlock)
        {
            int code = Load(block, buffer);
            _readBlock = code == ResultCode.Ok ? block : None;
            if (code != ResultCode.Ok)
            {
                return code;
            }
        }

        buffer.AsSpan(start, bytes.Length).CopyTo(bytes);
        return ResultCode.Ok;
    }

    private int SaveWriteBlock(byte[] buffer)
    {
        if (_writeBlock == None)
        {
            return ResultCode.Ok;
        }

        int code = storage.Write(buffer, _writeBlock);
        if (code == ResultCode.Ok)
        {
            _hashes[_writeBlock] = XxHash3.HashToUInt64(buffer);
            _writeBlock = None;
        }

        return code;
    }

    private int Load(long block, Span<byte> buffer)
    {
        if (!_hashes.TryGetValue(block, out ulong hash))
        {
            buffer.Clear();
            return ResultCode.Ok;
        }

        return storage.Read(buffer, block) == ResultCode.Ok && XxHash3.HashToUInt64(buffer) == hash
            ? ResultCode.Ok
            : ResultCode.InputOutputRead;
    }
}
