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
    private const int RangesMax = 100_000;

    private readonly Dictionary<string, Table> _tables = new(StringComparer.Ordinal);

    // The table of the last row, so that a bulk write doesn't decode the name for each row.
    private (byte[] Name, Table? Table)? _last;

    /// <summary>The tables and views, by case-folded name.</summary>
    internal IReadOnlyDictionary<string, Table> Tables => _tables;

    /// <summary>The case-folded names of the altered tables, even those that end up with the same text.</summary>
    internal HashSet<string> Altered { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a statement uses <c>REPLACE</c>, whose deletions SQLite doesn't report.</summary>
    internal bool MayReplace { get; set; }

    /// <summary>Whether a statement writes to a table other than SQLite's own, such as the schema table.</summary>
    internal bool HasUserTables =>
        _tables.Keys.Any(static name => !name.StartsWith("sqlite_", StringComparison.Ordinal));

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
        written.HasInserts |= action == AuthorizerAction.Insert;
        written.HasNewValues |= action != AuthorizerAction.Delete;
        if (action == AuthorizerAction.Update)
        {
            written.UpdatedColumns.Add(NameText.Fold(NameText.Of(column)));
        }
    }

    /// <summary>Records a row that was inserted or updated, given its new rowid.</summary>
    internal void RecordRow(ReadOnlySpan<byte> table, long rowId) => Find(table)?.Add(rowId);

    internal void RecordDeletedRow(ReadOnlySpan<byte> table, long rowId) => Find(table)?.AddDeleted(rowId);

    private Table? Find(ReadOnlySpan<byte> table)
    {
        if (_last is not { } last || !table.SequenceEqual(last.Name))
        {
            _last = last = (table.ToArray(), _tables.GetValueOrDefault(NameText.Fold(NameText.Of(table))));
        }

        return last.Table;
    }

    /// <summary>The writes to one table.</summary>
    internal sealed class Table
    {
        internal bool HasDeletes { get; set; }

        internal bool HasInserts { get; set; }

        /// <summary>The deleted rows that SQLite has reported; null if there are too many to track.</summary>
        internal SortedSet<long>? DeletedRowIds { get; private set; } = [];

        /// <summary>Whether a statement inserts or updates rows.</summary>
        internal bool HasNewValues { get; set; }

        /// <summary>The case-folded names of the assigned columns. The rowid is called <c>rowid</c>.</summary>
        internal HashSet<string> UpdatedColumns { get; } = new(StringComparer.Ordinal);

        /// <summary>The inserted and updated rows; null if there are too many to track.</summary>
        internal SortedSet<long>? RowIds { get; private set; } = [];

        /// <summary>The same rows as ranges of rowids, which may overlap; null if there are too many ranges.</summary>
        internal List<(long First, long Last)>? Ranges { get; private set; } = [];

        internal void AddDeleted(long rowId) => DeletedRowIds = With(DeletedRowIds, rowId);

        internal void Add(long rowId)
        {
            RowIds = With(RowIds, rowId);
            if (Ranges is [.., var (first, last)] && rowId >= first && (rowId <= last || rowId - 1 == last))
            {
                Ranges[^1] = (first, Math.Max(last, rowId));
            }
            else if (Ranges is { Count: < RangesMax })
            {
                Ranges.Add((rowId, rowId));
            }
            else
            {
                Ranges = null;
            }
        }

        private static SortedSet<long>? With(SortedSet<long>? rowIds, long rowId) =>
            rowIds is not null && rowIds.Add(rowId) && rowIds.Count > RowIdsMax ? null : rowIds;
    }
}
