using System.Buffers.Binary;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>One base file with its hash file, and the index of its newer pages in the journal.</summary>
/// <remarks>
/// Any thread may read. <see cref="Newest"/> belongs to the writer. The files and <see cref="Hashes"/> belong to the
/// thread that stages the generation, and later to the thread that folds.
/// </remarks>
internal sealed class Generation(ulong number, int pageSize) : IDisposable
{
    private const int HashesPerCall = 16 * PageTable.ChunkPages;

    private IDiskFile? _pages;
    private IDiskFile? _hashes;
    private long _baseBytes;

    internal ulong Number { get; } = number;

    internal int PageSize { get; } = pageSize;

    /// <summary>The link to each page's newest frame in the journal, or zero if it never had one.</summary>
    internal PageTable Newest { get; } = new();

    /// <summary>The hash of each page in the base file.</summary>
    internal PageTable Hashes { get; } = new();

    /// <summary>The base file.</summary>
    internal IDiskFile Pages => _pages ?? throw new InvalidOperationException("The base file is not open.");

    /// <summary>The size of the base file and the hash file, as of their completion or last flush.</summary>
    internal long BaseBytes => Volatile.Read(ref _baseBytes);

    /// <summary>Whether the files are complete, but they and their names may not be durable yet.</summary>
    internal bool IsUnflushed
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The base file's status after the store last changed it, or null if that is unknown.</summary>
    internal InodeStatus? OwnStatus { get; set; }

    private IDiskFile HashFile => _hashes ?? throw new InvalidOperationException("The hash file is not open.");

    public void Dispose()
    {
        _pages?.Dispose();
        _hashes?.Dispose();
    }

    internal long OffsetOf(uint page) => (long)(page - 1) * PageSize;

    internal InodeStatus? ReadStatus() => (_pages as MachineFile)?.Identify();

    internal void CreateFiles(StoreDirectory directory)
    {
        _pages = directory.CreateFile(StoreNames.Base(Number));
        _hashes = directory.CreateFile(StoreNames.Hashes(Number));
    }

    internal void OpenFiles(StoreDirectory directory)
    {
        _pages = directory.Open(StoreNames.Base(Number));
        _hashes = directory.Open(StoreNames.Hashes(Number));
        _baseBytes = _pages.Length + _hashes.Length;
        OwnStatus = ReadStatus();
    }

    /// <summary>Closes and deletes the files.</summary>
    internal void DeleteFiles(StoreDirectory directory)
    {
        Dispose();
        directory.Delete(StoreNames.Base(Number));
        directory.Delete(StoreNames.Hashes(Number));
    }

    /// <summary>
    /// Loads <see cref="Hashes"/>. The hash file may be shorter, if the journal holds the last pages.
    /// </summary>
    internal void ReadHashes(uint pageCount)
    {
        byte[] buffer = new byte[Math.Min(pageCount, HashesPerCall) * sizeof(ulong)];
        for (long done = 0; done < pageCount; done += HashesPerCall)
        {
            int count = HashFile.ReadAll(buffer, done * sizeof(ulong)) / sizeof(ulong);
            for (int i = 0; i < count && done + i < pageCount; i++)
            {
                Hashes[(uint)(done + i + 1)] = BinaryPrimitives.ReadUInt64LittleEndian(
                    buffer.AsSpan(i * sizeof(ulong))
                );
            }
        }
    }

    /// <summary>Writes the hashes of consecutive pages to the hash file.</summary>
    internal void WriteHashes(uint first, uint count)
    {
        Span<byte> buffer = stackalloc byte[PageTable.ChunkPages * sizeof(ulong)];
        for (long done = 0; done < count; done += PageTable.ChunkPages)
        {
            int pages = (int)Math.Min(count - done, PageTable.ChunkPages);
            for (int i = 0; i < pages; i++)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(
                    buffer[(i * sizeof(ulong))..],
                    Hashes[(uint)(first + done + i)]
                );
            }

            HashFile.Write(buffer[..(pages * sizeof(ulong))], (first - 1 + done) * sizeof(ulong));
        }
    }

    /// <summary>Sets the length of both files.</summary>
    internal void SetPageCount(uint count)
    {
        SetLength(Pages, (long)count * PageSize);
        SetLength(HashFile, (long)count * sizeof(ulong));
    }

    /// <summary>Writes the hash file of a new base file, without an fsync.</summary>
    internal void Complete(uint pageCount)
    {
        WriteHashes(1, pageCount);
        SetPageCount(pageCount);
        Volatile.Write(ref _baseBytes, Pages.Length + HashFile.Length);
        (OwnStatus, IsUnflushed) = (ReadStatus(), true);
    }

    /// <summary>Fsyncs both files.</summary>
    internal void Flush()
    {
        Pages.Flush();
        HashFile.Flush();
        Volatile.Write(ref _baseBytes, Pages.Length + HashFile.Length);
    }

    private static void SetLength(IDiskFile file, long length)
    {
        if (file.Length != length)
        {
            file.SetLength(length);
        }
    }
}
