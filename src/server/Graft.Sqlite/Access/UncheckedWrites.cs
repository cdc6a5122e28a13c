namespace Graft.Sqlite;

/// <summary>What an entry has written since it turned foreign keys off, including writes that it rolled back.</summary>
/// <remarks>
/// The authorizer reports the tables when a statement is compiled, and a cached statement keeps that report. Turning
/// foreign keys off clears the statements that lack one from the cache. The update hook reports the rows, except those
/// of <c>WITHOUT ROWID</c> tables and some deleted ones (https://sqlite.org/c3ref/update_hook.html).
/// </remarks>
internal sealed class UncheckedWrites
{
    private const int RowIdsMax = 1_000;
    private const int RangesMax = 100_000;

    private readonly Dictionary<string, Table> _tables = new(StringComparer.Ordinal);
    private readonly List<Write> _compiled = [];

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

    /// <summary>Called before a client's statement is compiled.</summary>
    internal void BeginStatement() => _compiled.Clear();

    /// <summary>Returns the writes that were compiled since <see cref="BeginStatement"/>.</summary>
    internal Write[] CopyCompiled() => [.. _compiled];

    /// <summary>Records a write of a client's statement or of its triggers, given the authorizer's arguments.</summary>
    internal void RecordCompiled(AuthorizerAction action, ReadOnlySpan<byte> table, ReadOnlySpan<byte> column)
    {
        _compiled.Add(new Write(action, NameText.Fold(NameText.Of(table)), NameText.Fold(NameText.Of(column))));
        Record(_compiled[^1]);
    }

    /// <summary>Records what compiling a cached statement again would record.</summary>
    internal void RecordCached(Write[] writes, bool mayReplace)
    {
        MayReplace |= mayReplace;
        foreach (Write write in writes)
        {
            Record(write);
        }
    }

    /// <summary>Records a row that was inserted or updated, given its new rowid.</summary>
    internal void RecordRow(ReadOnlySpan<byte> table, long rowId) => Find(table)?.Add(rowId);

    internal void RecordDeletedRow(ReadOnlySpan<byte> table, long rowId) => Find(table)?.AddDeleted(rowId);

    private void Record(Write write)
    {
        if (!_tables.TryGetValue(write.TableName, out Table? written))
        {
            _tables.Add(write.TableName, written = new Table());
            _last = null;
        }

        written.HasDeletes |= write.Action == AuthorizerAction.Delete;
        written.HasInserts |= write.Action == AuthorizerAction.Insert;
        written.HasNewValues |= write.Action != AuthorizerAction.Delete;
        if (write.Action == AuthorizerAction.Update)
        {
            written.UpdatedColumns.Add(write.ColumnName);
        }
    }

    private Table? Find(ReadOnlySpan<byte> table)
    {
        if (_last is not { } last || !table.SequenceEqual(last.Name))
        {
            _last = last = (table.ToArray(), _tables.GetValueOrDefault(NameText.Fold(NameText.Of(table))));
        }

        return last.Table;
    }

    /// <summary>One report of the authorizer, with case-folded names. Only an update has a column.</summary>
    internal readonly record struct Write(AuthorizerAction Action, string TableName, string ColumnName);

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
