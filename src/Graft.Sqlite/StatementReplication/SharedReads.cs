namespace Graft.Sqlite;

/// <summary>Lets several threads read a file, using a separate descriptor for each concurrent read.</summary>
/// <remarks>
/// Descriptors can't be shared, because a SQLite library built without <c>pread</c> seeks before each read.
/// </remarks>
internal sealed unsafe class SharedReads : IDisposable
{
    private readonly VfsTable* _vfs;
    private readonly string _path;
    private readonly int _kind;
    private readonly Stack<VfsFile> _free = new();
    private bool _isDisposed;

    internal SharedReads(VfsTable* vfs, string path, int kind)
    {
        _vfs = vfs;
        (_path, _kind) = (path, kind);
    }

    /// <summary>Closes the idle descriptors. Reads in progress complete normally.</summary>
    public void Dispose()
    {
        lock (_free)
        {
            _isDisposed = true;
            while (_free.TryPop(out VfsFile? file))
            {
                file.Dispose();
            }
        }
    }

    /// <inheritdoc cref="VfsFile.Read"/>
    internal int Read(Span<byte> bytes, long offset)
    {
        VfsFile? file;
        lock (_free)
        {
            if (!_free.TryPop(out file) && !_isDisposed)
            {
                file = VfsFile.OpenToRead(_vfs, _path, _kind);
            }
        }

        if (file is null)
        {
            return ResultCode.InputOutputRead;
        }

        int code = file.Read(bytes, offset);
        lock (_free)
        {
            if (!_isDisposed)
            {
                _free.Push(file);
                return code;
            }
        }

        file.Dispose();
        return code;
    }
}
