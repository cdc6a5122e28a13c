using System.Text;

namespace Graft.Sqlite;

/// <summary>What happened to one table, either during the write that is undone or in all later entries.</summary>
/// <remarks>A client's change counts even if it was rolled back, which can only make the undo skip more.</remarks>
/// <param name="sql">The table's definition when the observation begins.</param>
internal sealed class TableHistory(byte[] sql)
{
    private readonly List<string> _columns = ColumnsOf(sql);
    private readonly HashSet<string> _assigned = new(StringComparer.Ordinal);
    private readonly HashSet<string> _assignedByClients = new(StringComparer.Ordinal);
    private bool _hasClientInserts;
    private byte[]? _sql = sql;

    /// <summary>Higher rowids aren't recorded.</summary>
    internal long RowIdMax { get; init; } = long.MaxValue;

    /// <summary>The only column whose assignment changes a rowid; null if any column counts.</summary>
    internal string? RowId { get; init; }

    /// <summary>The inserted rowids, each with the first entry that inserted it.</summary>
    internal Dictionary<long, ulong> Inserted { get; } = [];

    /// <summary>The rowids of updated rows, after the update.</summary>
    internal HashSet<long> Updated { get; } = [];

    /// <summary>
    /// For each row, the number of later entries that updated it and weren't undone, the last entry that updated it,
    /// and the last such entry that isn't an undo.
    /// </summary>
    internal Dictionary<long, (int Count, ulong LastEntry, ulong LastOfClient)> Rewrites { get; } = [];

    /// <summary>Whether some rowids are missing, because there were too many.</summary>
    internal bool IsTruncated { get; set; }

    /// <summary>Whether any statement can write the table.</summary>
    internal bool IsWritten { get; set; }

    /// <summary>Whether any statement can delete rows, other than by a conflict with a new row.</summary>
    internal bool HasDeletes { get; set; }

    /// <summary>The entries that gave the table's name to a table, after the name had been free.</summary>
    internal HashSet<ulong> Creations { get; } = [];

    /// <summary>The original columns that were dropped or renamed, even if their names are in use again.</summary>
    internal HashSet<string> LostColumns { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether any statement can change a rowid.</summary>
    internal bool AssignsRowId => RowId is null || Assigns([RowId]);

    /// <summary>Whether any statement can update one of the columns, or the rowid.</summary>
    internal bool Assigns(string[] columns) => _assigned.Contains("\"rowid\"") || _assigned.Overlaps(columns);

    /// <summary>Whether a statement other than an undo's can have stored these columns in any existing row.</summary>
    /// <remarks>The authorizer reports a REPLACE only as an insert, so every insert counts.</remarks>
    internal bool MayRewrite(string[] columns) => _hasClientInserts || _assignedByClients.Overlaps(columns);

    /// <summary>Records an insert, or the assignment of a column, by a statement other than an undo's.</summary>
    internal void RecordClientWrite(AuthorizerAction action, ReadOnlySpan<byte> column)
    {
        _hasClientInserts |= action == AuthorizerAction.Insert;
        if (action == AuthorizerAction.Update)
        {
            _assignedByClients.Add(TableVersion.Column(Encoding.Latin1.GetString(column)));
        }
    }

    internal void RecordAssignment(ReadOnlySpan<byte> column) =>
        _assigned.Add(TableVersion.Column(Encoding.Latin1.GetString(column)));

    /// <summary>Records the table's definition, which is null if no table has the name.</summary>
    internal void RecordDefinition(byte[]? definition, ulong entry)
    {
        if (definition is not null && _sql is null)
        {
            Creations.Add(entry);
        }
        else if (definition is not null && !definition.AsSpan().SequenceEqual(_sql))
        {
            LostColumns.UnionWith(_columns.Except(ColumnsOf(definition), StringComparer.Ordinal));
        }

        _sql = definition;
    }

    private static List<string> ColumnsOf(byte[] definition) =>
        new TableDefinition(Encoding.Latin1.GetString(definition)).Columns;
}
