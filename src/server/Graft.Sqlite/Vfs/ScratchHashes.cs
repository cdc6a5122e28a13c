namespace Graft.Sqlite;

/// <summary>
/// Verifies the files in which an executor prepares a replacement of the database, whenever they are read back.
/// Otherwise a flipped bit would be replicated under a valid checksum. Not thread-safe.
/// </summary>
/// <remarks>
/// Unlike the files of the executor's own connection, these are opened several times, by different libraries, and with
/// any page size and journal mode. All are in one directory, so a file's name identifies it.
/// </remarks>
internal sealed unsafe class ScratchHashes
{
    private const int BlockBytes = BlockHashes.BlockBytes;

    private readonly Dictionary<string, BlockHashes> _byName = new(StringComparer.Ordinal);
    private readonly Dictionary<nint, BlockHashes> _open = [];
    private readonly byte[] _block = new byte[BlockBytes];

    /// <summary>Returns the hashes of a file.</summary>
    internal BlockHashes Of(string path)
    {
        string name = Path.GetFileName(path);
        if (!_byName.TryGetValue(name, out BlockHashes? hashes))
        {
            _byName[name] = hashes = new BlockHashes();
        }

        return hashes;
    }

    /// <summary>Forgets all files.</summary>
    internal void Clear() => _byName.Clear();

    /// <summary>Records that a closed file was renamed.</summary>
    internal void Move(string from, string to)
    {
        _byName[Path.GetFileName(to)] = Of(from);
        _byName.Remove(Path.GetFileName(from));
    }

    /// <summary>
    /// Records a write that bypasses SQLite. The calls must write one new file in order, without gaps.
    /// </summary>
    internal void Append(string path, ReadOnlySpan<byte> bytes, long offset)
    {
        BlockHashes hashes = Of(path);
        hashes.Truncate(offset);
        while (!bytes.IsEmpty)
        {
            int start = (int)(offset % BlockBytes);
            int count = Math.Min(bytes.Length, BlockBytes - start);
            bytes[..count].CopyTo(_block.AsSpan(start));
            _block.AsSpan(start + count).Clear();
            hashes.Record(offset - start, _block);
            bytes = bytes[count..];
            offset += count;
        }
    }

    internal void OnOpened(FileHeader* file, string path)
    {
        // An empty file may reuse the name of a deleted one.
        BlockHashes hashes = _open[(nint)file] = Of(path);
        long size;
        if (file->Methods->Size(file, &size) == ResultCode.Ok && size == 0)
        {
            hashes.Truncate(0);
        }
    }

    internal void OnClosed(FileHeader* file) => _open.Remove((nint)file);

    internal void OnTruncated(FileHeader* file, long size) => _open[(nint)file].Truncate(size);

    /// <summary>Returns whether the bytes that were just read are those that were written.</summary>
    internal bool Verify(FileHeader* file, Span<byte> bytes, long offset)
    {
        while (!bytes.IsEmpty)
        {
            int start = (int)(offset % BlockBytes);
            int count = Math.Min(bytes.Length, BlockBytes - start);
            bool matches =
                count == BlockBytes
                    ? _open[(nint)file].Matches(offset, bytes[..count])
                    : TryLoad(file, offset - start) && bytes[..count].SequenceEqual(_block.AsSpan(start, count));
            if (!matches)
            {
                return false;
            }

            bytes = bytes[count..];
            offset += count;
        }

        return true;
    }

    /// <summary>Records bytes that are about to be written.</summary>
    /// <returns>False if the rest of a partly written block can't be verified.</returns>
    internal bool TryRecord(FileHeader* file, ReadOnlySpan<byte> bytes, long offset)
    {
        while (!bytes.IsEmpty)
        {
            int start = (int)(offset % BlockBytes);
            int count = Math.Min(bytes.Length, BlockBytes - start);
            if (count < BlockBytes && !TryLoad(file, offset - start))
            {
                return false;
            }

            bytes[..count].CopyTo(_block.AsSpan(start));
            _open[(nint)file].Record(offset - start, _block);
            bytes = bytes[count..];
            offset += count;
        }

        return true;
    }

    private bool TryLoad(FileHeader* file, long offset)
    {
        fixed (byte* block = _block)
        {
            return file->Methods->Read(file, block, BlockBytes, offset)
                    is ResultCode.Ok
                        or ResultCode.InputOutputShortRead
                && _open[(nint)file].Matches(offset, _block);
        }
    }
}
