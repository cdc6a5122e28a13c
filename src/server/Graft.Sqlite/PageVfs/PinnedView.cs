using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Presents a pinned database to SQLite as a read-only file, with any page size and journal mode. Owns the pin.
/// </summary>
internal sealed class PinnedView(IPinnedDatabase database) : IManagedFile, IDisposable
{
    // The file format's write and read versions (https://sqlite.org/fileformat.html#file_format_version_numbers).
    private const int WriteVersionOffset = 18;
    private const int ReadVersionOffset = 19;
    private const byte RollbackJournalVersion = 1;
    private const byte WalVersion = 2;

    private Exception? _failure;
    private bool _isDisposed;

    public long Length { get; } = database.Length;

    /// <inheritdoc cref="IPinnedDatabase.Applied"/>
    internal LogIndex Applied { get; } = database.Applied;

    public void Dispose()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            database.Dispose();
        }
    }

    public int Read(Span<byte> bytes, long offset)
    {
        int count;
        try
        {
            count = offset < Length ? database.Read(offset, bytes) : 0;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            _failure ??= exception;
            return ResultCode.InputOutputRead;
        }

        // The pin includes all commits, so SQLite must not look for a WAL.
        for (long at = Math.Max(offset, WriteVersionOffset); at <= ReadVersionOffset && at < offset + count; at++)
        {
            bytes.Slice((int)(at - offset), 1).Replace(WalVersion, RollbackJournalVersion);
        }

        bytes[count..].Clear();
        return count == bytes.Length ? ResultCode.Ok : ResultCode.InputOutputShortRead;
    }

    public int Write(ReadOnlySpan<byte> bytes, long offset) => ResultCode.ReadOnly;

    public int Truncate(long length) => ResultCode.ReadOnly;

    /// <summary>Throws if a read has failed, even if SQLite ignored the error.</summary>
    internal void ThrowIfFailed()
    {
        if (_failure is { } cause)
        {
            throw new SqliteException(ResultCode.InputOutputRead, $"disk I/O error: {cause.Message}", cause);
        }
    }
}
