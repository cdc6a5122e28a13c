namespace Graft.Sqlite;

/// <summary>What an entry has written since it turned foreign keys off, including writes that it rolled back.</summary>
/// <remarks>
/// The authorizer reports the tables when a statement is compiled. It misses no statement, because switching foreign
/// keys clears the statement cache. The update hook reports the rows, except those of <c>WITHOUT ROWID</c> tables and
/// some deleted ones (https://sqlite.org/c3ref/update_hook.html).
/// </remarks>
internal sealed class UncheckedWrites
{
    private const int RowIdsMax = 1_000;

    private readonly Dictionary<string, Table> _tables = new(StringComparer.Ordinal);

    // The table of the last row, so that a bulk write doesn't decode the name for each row.
    private (byte[] Name, Table? Table)? _last;

    /// <summary>The tables and views, by case-folded name.</summary>
    internal IReadOnlyDictionary<string, Table> Tables => _tables;

    /// <summary>Whether a statement uses <c>REPLACE</c>, whose deletions SQLite doesn't report.</summary>
    internal bool MayReplace { get; set; }

    /// <summary>Records a write of a client's statement or of its triggers, given the authorizer's arguments.</summary>
    internal void RecordCompiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column)
    {
        string name = NameText.Fold(NameText.Of(table));
        if (!_tables.TryGetValue(name, out Table? written))
        {
            _tables.Add(name, written = new Table());
            _last = null;
        }

        written.HasDeletes |= action == AuthorizerAction.Delete;
        written.HasNewValues |= action != AuthorizerAction.Delete;
        if (action == AuthorizerAction.Update)
        {
            written.UpdatedColumns.Add(NameText.Fold(NameText.Of(column)));
        }
    }

    /// <summary>Records a row that was inserted or updated, given its new rowid.</summary>
    internal void RecordRow(ReadOnlySpan<byte> table, long rowId)
    {
        if (_last is not { } last || !table.SequenceEqual(last.Name))
        {
            _last = last = (table.ToArray(), _tables.GetValueOrDefault(NameText.Fold(NameText.Of(table))));
        }

        if (last.Table is { RowIds: { } rowIds } written)
        {
            rowIds.Add(rowId);
            written.RowIds = rowIds.Count > RowIdsMax ? null : rowIds;
        }
    }

    /// <summary>The writes to one table.</summary>
    internal sealed class Table
    {
        internal bool HasDeletes { get; set; }

        /// <summary>Whether a statement inserts or updates rows.</summary>
        internal bool HasNewValues { get; set; }

        /// <summary>The case-folded names of the assigned columns. The rowid is called <c>rowid</c>.</summary>
        internal HashSet<string> UpdatedColumns { get; } = new(StringComparer.Ordinal);

        /// <summary>The inserted and updated rows; null if there are too many to track.</summary>
        internal SortedSet<long>? RowIds { get; set; } = [];
    }
}
