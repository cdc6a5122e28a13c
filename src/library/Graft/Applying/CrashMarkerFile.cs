using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>The file of a crash marker: a fixed number of little-endian 64-bit words, and their CRC-32C.</summary>
/// <remarks>The file is only a hint, so it is never fsynced, and disk errors aren't thrown. Not thread-safe.</remarks>
/// <param name="disk">The data directory.</param>
/// <param name="path">The file's name.</param>
/// <param name="magic">The eight bytes of word 0, which identify the format.</param>
/// <param name="words">The number of words, including word 0.</param>
internal sealed class CrashMarkerFile(IDisk disk, string path, ReadOnlySpan<byte> magic, int words)
{
    private readonly ulong _magic = BinaryPrimitives.ReadUInt64LittleEndian(magic);
    private readonly byte[] _bytes = new byte[(words * sizeof(ulong)) + sizeof(uint)];
    private IDiskFile? _file;

    internal bool IsOpen => _file is not null;

    private int BodySize => _bytes.Length - sizeof(uint);

    private uint Checksum => Crc32C.Of(_bytes.AsSpan(0, BodySize));

    /// <summary>A word in memory, which <see cref="TryLoad"/> reads and <see cref="TrySave"/> writes.</summary>
    internal ulong this[int word]
    {
        get => BinaryPrimitives.ReadUInt64LittleEndian(_bytes.AsSpan(word * sizeof(ulong)));
        set => BinaryPrimitives.WriteUInt64LittleEndian(_bytes.AsSpan(word * sizeof(ulong)), value);
    }

    /// <summary>Sets all words in memory to zero.</summary>
    internal void Clear() => Array.Clear(_bytes);

    /// <summary>Reads the file and leaves it open. Returns whether its content is valid.</summary>
    /// <param name="isReadable">Whether the file exists and could be read, whatever its content.</param>
    internal bool TryLoad(out bool isReadable)
    {
        isReadable = false;
        try
        {
            if (!disk.FileExists(path))
            {
                return false;
            }

            _file = disk.Open(path, DiskAccess.ReadWrite);
            int length = _file.Read(_bytes, 0);
            isReadable = true;
            return length == _bytes.Length
                && this[0] == _magic
                && BinaryPrimitives.ReadUInt32LittleEndian(_bytes.AsSpan(BodySize)) == Checksum;
        }
        catch (DiskException)
        {
            return false;
        }
    }

    /// <summary>Writes the file and leaves it open. Returns false after a disk error.</summary>
    internal bool TrySave()
    {
        this[0] = _magic;
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.AsSpan(BodySize), Checksum);
        try
        {
            _file ??= disk.Open(path, DiskAccess.Create);
            _file.Write(_bytes, 0);
            return true;
        }
        catch (DiskException)
        {
            return false;
        }
    }

    internal void Close()
    {
        _file?.Dispose();
        _file = null;
    }

    internal void Delete()
    {
        Close();
        try
        {
            disk.Delete(path);
        }
        catch (DiskException)
        {
            // The next process overwrites or deletes the stale marker.
        }
    }
}
