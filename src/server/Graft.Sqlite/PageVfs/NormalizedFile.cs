using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// The pages of an ordinary SQLite file, with the header converted by <see cref="DatabaseHeader.Normalize"/>. The file
/// must have no journal or WAL with contents, and must not change. Use from one thread at a time.
/// </summary>
internal sealed class NormalizedFile : IPageSource, IDisposable
{
    private readonly ConnectionFactory _files;
    private readonly string _path;
    private readonly BlockHashes? _written;
    private VfsFile? _file;
    private bool _isDisposed;

    private NormalizedFile(ConnectionFactory files, string path, BlockHashes? written)
    {
        files.Retain(path);
        (_files, _path, _written) = (files, path, written);
    }

    public int PageSize => FixedSettings.PageSize;

    public uint PageCount { get; private set; }

    public ulong Checksum { get; private set; }

    /// <summary>Opens a file, and reads all of it to compute the checksum.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The file's path.</param>
    /// <param name="written">The hashes that the pages must match; null if they are unknown.</param>
    /// <exception cref="SqliteException">The file can't be read.</exception>
    /// <exception cref="InvalidDataException">The file is truncated, or its header is not acceptable.</exception>
    internal static NormalizedFile Open(ConnectionFactory files, string path, BlockHashes? written = null)
    {
        var file = new NormalizedFile(files, path, written);
        try
        {
            file.Scan();
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            _file?.Dispose();
            _files.Release();
        }
    }

    public ulong Read(uint page, Span<byte> destination)
    {
        if (!TryRead(page, destination))
        {
            throw new InvalidDataException($"'{_path}' is truncated: page {page} of {PageCount} is missing.");
        }

        if (page == 1)
        {
            DatabaseHeader.Normalize(destination, PageCount);
        }

        return PageHash.Of(page, destination);
    }

    private unsafe void Scan()
    {
        _file = VfsFile.OpenToRead(_files.Files, _path)
            ?? throw new SqliteException(ResultCode.CannotOpen, $"Can't open '{_path}'.");
        Span<byte> contents = stackalloc byte[FixedSettings.PageSize];
        PageCount = 1;
        if (TryRead(1, contents) && DatabaseHeader.ReadPageCount(contents) is { } count)
        {
            PageCount = count;
        }
        else
        {
            while (TryRead(PageCount + 1, contents))
            {
                PageCount++;
            }
        }

        for (uint page = 1; page <= PageCount; page++)
        {
            Checksum = unchecked(Checksum + Read(page, contents));
        }
    }

    // Returns false if the file ends before the end of the page.
    private bool TryRead(uint page, Span<byte> destination)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        long offset = (page - 1L) * PageSize;
        int code = _file!.Read(destination, offset);
        if (_written?.Matches(offset, destination) == false)
        {
            code = ResultCode.InputOutputRead;
        }

        return code is ResultCode.Ok or ResultCode.InputOutputShortRead
            ? code == ResultCode.Ok
            : throw new SqliteException(code, $"Can't read page {page} of '{_path}'. Check this node's disk.");
    }
}
