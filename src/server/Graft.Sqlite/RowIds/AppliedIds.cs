namespace Graft.Sqlite;

/// <summary>
/// Tracks the rowids that log entries assigned while transactions were open on this node. Those transactions cannot see
/// these rows and must not choose their rowids. The caller must hold a lock.
/// </summary>
internal sealed class AppliedIds
{
    // Bounded because clients choose the table names. In an untracked table, a transaction may hit a rowid conflict.
    private const int TablesMax = 1000;

    private readonly Dictionary<string, (long Highest, long Begun)> _tables = new(StringComparer.Ordinal);
    private byte[] _lastBytes = [];
    private string _lastName = "";

    /// <summary>Records an inserted row.</summary>
    /// <param name="table">The table's name as SQLite reports it.</param>
    /// <param name="rowId">The row's rowid.</param>
    /// <param name="begun">The number of transactions begun so far.</param>
    internal void Record(ReadOnlySpan<byte> table, long rowId, long begun)
    {
        if (!table.SequenceEqual(_lastBytes))
        {
            (_lastBytes, _lastName) = (table.ToArray(), NameText.Of(table));
        }

        // Reset the maximum whenever a new transaction has begun, because the table may have been emptied since an
        // earlier transaction began.
        if (_tables.TryGetValue(_lastName, out (long Highest, long Begun) known) || _tables.Count < TablesMax)
        {
            _tables[_lastName] = (known.Begun == begun ? Math.Max(known.Highest, rowId) : rowId, begun);
        }
    }

    /// <summary>
    /// Returns the highest of the rowids most recently inserted into a table; 0 if there was no insert since the
    /// transaction began.
    /// </summary>
    /// <param name="table">The table.</param>
    /// <param name="number">The transaction's <see cref="IdShare.Number"/>.</param>
    internal long HighestSince(string table, long number) =>
        _tables.TryGetValue(table, out (long Highest, long Begun) known) && known.Begun >= number ? known.Highest : 0;

    /// <summary>Called when no transaction is open any more.</summary>
    internal void Clear() => _tables.Clear();
}
