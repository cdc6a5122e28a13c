namespace Graft.Sqlite;

/// <summary>
/// The records of the open transaction. They move to a scratch file beyond a memory limit, and are abandoned beyond a
/// size limit.
/// </summary>
/// <param name="scratch">Creates the file.</param>
/// <param name="bytesMax">The size limit.</param>
internal sealed class ChangeBuffer(PageScratch scratch, long bytesMax) : IDisposable
{
    private const int MemoryBytes = 1 << 20;

    // Stored records are written to the executor's overlay, the log and the page store.
    private const int StoredCopies = 3;

    private readonly RollbackJournal _bytes = new(scratch, MemoryBytes);
    private readonly List<byte[]> _tables = [];

    // The table record that the last records belong to.
    private byte[]? _table;

    internal long Length => _bytes.Length;

    /// <summary>Whether records were lost, so that the transaction must be delivered as a reset.</summary>
    internal bool HasOverflowed { get; private set; }

    /// <summary>
    /// The tables that may have records; null if there are too many to list. A rollback doesn't remove tables.
    /// </summary>
    internal IReadOnlyList<byte[]>? Tables => _tables.Count > InsertedIds.ChangedTablesMax ? null : _tables;

    public void Dispose() => _bytes.Dispose();

    /// <summary>Appends a record.</summary>
    /// <param name="name">The name of the record's table.</param>
    /// <param name="table">The table record, which is written unless the same array was the last one.</param>
    /// <param name="record">The record.</param>
    internal void Add(byte[] name, byte[] table, ReadOnlySpan<byte> record)
    {
        if (table != _table)
        {
            Write(_table = table);
            if (_tables.Count <= InsertedIds.ChangedTablesMax && !_tables.Contains(name, NameComparer.Folding))
            {
                _tables.Add(name);
            }
        }

        Write(record);
    }

    /// <summary>Returns to an earlier <see cref="Length"/> and <see cref="HasOverflowed"/>.</summary>
    internal void RollBack(long length, bool hasOverflowed)
    {
        _bytes.Truncate(length);
        (_table, HasOverflowed) = (null, hasOverflowed);
    }

    /// <summary>Abandons the records if the disk has no space to store them. Up to one page is always kept.</summary>
    /// <remarks>
    /// The old values of a <c>DELETE</c> would otherwise take all the space that the statement frees.
    /// </remarks>
    internal void AbandonUnlessItFits(DiskSpace? space) =>
        HasOverflowed |=
            space is not null
            && Length > FixedSettings.PageSize
            && (space.IsShort || (Length > MemoryBytes && !space.HasSpaceFor(StoredCopies * Length)));

    /// <summary>Abandons the records, unless they fit in one page.</summary>
    internal void AbandonIfLarge() => HasOverflowed |= Length > FixedSettings.PageSize;

    internal void Clear()
    {
        RollBack(0, hasOverflowed: false);
        _tables.Clear();
    }

    /// <exception cref="SqliteException">The scratch file can't be read.</exception>
    internal void Read(Span<byte> bytes, long offset) => Check(_bytes.Read(bytes, offset));

    private static void Check(int code)
    {
        if (code != ResultCode.Ok)
        {
            throw new SqliteException(code, $"I/O error {code} on a scratch file. Check this node's disk.");
        }
    }

    // A full disk must not prevent the DELETE that frees space, so it counts as an overflow.
    private void Write(ReadOnlySpan<byte> bytes)
    {
        int code = HasOverflowed || Length + bytes.Length > bytesMax ? ResultCode.Full : _bytes.Write(bytes, Length);
        HasOverflowed = code == ResultCode.Full;
        Check(HasOverflowed ? ResultCode.Ok : code);
    }
}
