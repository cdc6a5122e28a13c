using Graft.Storage;

namespace Graft.Pages;

/// <summary>One base file with its hash file, and the index of its newer pages in the journal.</summary>
/// <remarks>
/// Any thread may read. <see cref="Newest"/> belongs to the writer. The files and <see cref="Hashes"/> belong to the
/// thread that stages the generation, and later to the thread that folds.
/// </remarks>
internal sealed class Generation(ulong number, int pageSize, PageStoreOptions options) : IDisposable
{
    private IDiskFile? _pages;
    private HashFile? _hashes;
    private long _baseBytes;

    internal ulong Number { get; } = number;

    internal int PageSize { get; } = pageSize;

    /// <summary>The link to each page's newest frame in the journal, or an older link if it has none.</summary>
    internal LinkTable Newest { get; } = new(options.ChunkPages);

    /// <summary>The hash of each page in the base file.</summary>
    internal HashFile Hashes => _hashes ?? throw new InvalidOperationException("The hash file is not open.");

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
        string name = StoreNames.Hashes(Number);
        _hashes = new HashFile(directory.CreateFile(name), directory.PathOf(name), options);
    }

    internal void OpenFiles(StoreDirectory directory)
    {
        _pages = directory.Open(StoreNames.Base(Number));
        string name = StoreNames.Hashes(Number);
        _hashes = new HashFile(directory.Open(name), directory.PathOf(name), options);
        _baseBytes = _pages.Length + _hashes.File.Length;
        OwnStatus = ReadStatus();
    }

    /// <summary>Closes and deletes the files.</summary>
    internal void DeleteFiles(StoreDirectory directory)
    {
        Dispose();
        directory.Delete(StoreNames.Base(Number));
        directory.Delete(StoreNames.Hashes(Number));
    }

    /// <summary>Sets the length of both files.</summary>
    internal void SetPageCount(uint count)
    {
        SetLength(Pages, (long)count * PageSize);
        SetLength(Hashes.File, (long)count * sizeof(ulong));
    }

    /// <summary>Writes the hash file of a new base file, without an fsync.</summary>
    internal void Complete(uint pageCount)
    {
        Hashes.Save(pageCount);
        SetPageCount(pageCount);
        Volatile.Write(ref _baseBytes, Pages.Length + Hashes.File.Length);
        (OwnStatus, IsUnflushed) = (ReadStatus(), true);
    }

    /// <summary>Fsyncs both files.</summary>
    internal void Flush()
    {
        Pages.Flush();
        Hashes.File.Flush();
        Volatile.Write(ref _baseBytes, Pages.Length + Hashes.File.Length);
    }

    private static void SetLength(IDiskFile file, long length)
    {
        if (file.Length != length)
        {
            file.SetLength(length);
        }
    }
}
