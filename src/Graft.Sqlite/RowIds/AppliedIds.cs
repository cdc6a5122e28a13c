namespace Graft.Sqlite;

/// <summary>
/// The rowids that entries of the log have given to rows while transactions were open on this node. A transaction
/// doesn't see these rows, and must not choose their rowids. The caller has a lock.
/// </summary>
internal sealed class AppliedIds
{
    // The names come from clients. Transactions may find their rowids taken in further tables.
    private const int TablesMax = 1000;

    private readonly Dictionary<string, (long Highest, long Begun)> _tables = new(StringComparer.Ordinal);
    private byte[] _lastBytes = [];
    private string _lastName = "";

    /// <summary>A row was inserted.</summary>
    /// <param name="table">Its table, as SQLite names it.</param>
    /// <param name="rowId">Its rowid.</param>
    /// <param name="begun">How many transactions have begun so far.</param>
    internal void Note(ReadOnlySpan<byte> table, long rowId, long begun)
    {
        if (!table.SequenceEqual(_lastBytes))
        {
            (_lastBytes, _lastName) = (table.ToArray(), NameText.Of(table));
        }

        // The table may have been emptied since an earlier transaction began.
        if (_tables.TryGetValue(_lastName, out (long Highest, long Begun) known) || _tables.Count < TablesMax)
        {
            _tables[_lastName] = (known.Begun == begun ? Math.Max(known.Highest, rowId) : rowId, begun);
        }
    }

    /// <summary>The highest of the rowids that a table has got last; 0 if it has got none since a beginning.</summary>
    /// <param name="table">The table.</param>
    /// <param name="number">The <see cref="IdShare.Number"/> of the transaction that has begun.</param>
    internal long HighestSince(string table, long number) =>
        _tables.TryGetValue(table, out (long Highest, long Begun) known) && known.Begun >= number ? known.Highest : 0;

    /// <summary>No transaction is open any more.</summary>
    internal void Clear() => _tables.Clear();
}
