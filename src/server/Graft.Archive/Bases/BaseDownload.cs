namespace Graft.Archive;

/// <summary>Reads a base snapshot's file sequentially from the archive. Returns only verified data.</summary>
/// <param name="store">The store that holds the base snapshot.</param>
/// <param name="name">The base snapshot.</param>
/// <param name="parts">The number of parts that the file was uploaded in.</param>
/// <param name="length">The length of the file.</param>
/// <param name="keys">The archive's encryption keys.</param>
internal sealed class BaseDownload(IArchiveStore store, BaseName name, int parts, long length, ArchiveKeys keys)
    : IDisposable
{
    private ObjectReader? _part;
    private int _next;
    private long _read;

    /// <summary>The length of the file.</summary>
    internal long Length => length;

    /// <summary>Reads the next bytes.</summary>
    /// <returns>The number of bytes read, which is zero only at the end.</returns>
    /// <exception cref="ArchiveException">A part is missing, corrupt or truncated.</exception>
    internal async ValueTask<int> ReadAsync(Memory<byte> into, CancellationToken cancellation)
    {
        while (true)
        {
            if (_part is not null && await _part.ReadAsync(into, cancellation) is > 0 and int count)
            {
                _read += count;
                return count;
            }

            if (_next == parts)
            {
                return _read == length
                    ? 0
                    : throw ArchiveException.Damaged(
                        name.ToString(),
                        $"the parts contain {_read} bytes in total, but {length} were expected."
                    );
            }

            _part?.Dispose();
            var part = new BasePartName(name, _next, _next + 1 == parts ? length : null);
            _part = await ObjectReader.OpenAsync(store, part.ToString(), keys, ObjectReader.Whole, cancellation);
            _next++;
        }
    }

    public void Dispose() => _part?.Dispose();
}
