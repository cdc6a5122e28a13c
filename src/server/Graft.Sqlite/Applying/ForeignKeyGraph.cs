using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The foreign keys of one version of the schema. Finds the rows in which writes can have caused violations, in a time
/// that doesn't depend on the number of other tables.
/// </summary>
/// <remarks>Reading the schema isn't charged to an entry, because other nodes may have the result cached.</remarks>
internal sealed class ForeignKeyGraph
{
    private readonly WriterSession _session;

    // The keys of these collections are case-folded table names.
    private readonly Dictionary<string, string> _children = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Parent> _parents = new(StringComparer.Ordinal);
    private readonly HashSet<string> _replacing = new(StringComparer.Ordinal);

    // The tables with a foreign key from or to a shadow table, whose writes the authorizer doesn't report reliably.
    private readonly List<string> _childrenOfShadows = [];
    private readonly Dictionary<string, (ReferringTable Table, string? RowId)> _queries = new(StringComparer.Ordinal);

    internal ForeignKeyGraph(WriterSession session)
    {
        (_session, Names) = (session, session.Names);
        var shadows = new HashSet<string>(StringComparer.Ordinal);
        foreach (SchemaObject each in Names.ObjectsWithTemporary)
        {
            if (each.IsVirtual)
            {
                IReadOnlyList<string> suffixes = Modules.ShadowsOf(Encoding.UTF8.GetString(each.Sql));
                shadows.UnionWith(suffixes.Select(suffix => $"{each.FoldedName}_{suffix}"));
            }
            else if (Replacements.HasReplace(each.Sql))
            {
                _replacing.Add(NameText.Fold(NameText.Of(each.Table)));
            }
        }

        using SqliteStatement keys = session.Connection.Prepare(
            "SELECT m.name, k.\"table\", k.\"to\" FROM sqlite_master AS m, "
                + "temp.pragma_foreign_key_list(m.name, 'main') AS k WHERE m.type='table'"
        );
        while (keys.StepOrThrow())
        {
            (string child, string parentName) = (NameText.Of(keys.Bytes(0)), FoldedText(keys, 1));
            if (!_parents.TryGetValue(parentName, out Parent? parent))
            {
                _parents.Add(parentName, parent = new Parent());
            }

            _children[NameText.Fold(child)] = child;
            parent.Children.Add(child);
            parent.KeyColumns.Add(FoldedText(keys, 2));
            if (shadows.Contains(parentName) || shadows.Contains(NameText.Fold(child)))
            {
                _childrenOfShadows.Add(child);
            }
        }
    }

    /// <summary>The version of the schema.</summary>
    internal SchemaNames Names { get; }

    /// <summary>Finds the tables whose violations the writes can have changed, given the same schema.</summary>
    /// <param name="writes">The writes.</param>
    /// <param name="touchesVirtual">Whether a statement has used a virtual table.</param>
    /// <returns>The tables by name, each with the rows that can be new violations; null stands for all rows.</returns>
    internal SortedDictionary<string, SortedSet<long>?> FindAffected(UncheckedWrites writes, bool touchesVirtual)
    {
        var affected = new SortedDictionary<string, SortedSet<long>?>(StringComparer.Ordinal);
        List<string> scanned = touchesVirtual ? [.. _childrenOfShadows] : [];

        // A trigger's REPLACE can apply to any table that is written.
        bool mayReplace = writes.MayReplace || writes.Tables.Keys.Any(_replacing.Contains);
        foreach ((string name, UncheckedWrites.Table written) in writes.Tables)
        {
            if (_children.TryGetValue(name, out string? child))
            {
                bool hasUnreportedRows = written.HasNewValues && QueriesOf(child).RowId is null;
                affected[child] = hasUnreportedRows ? null : written.RowIds;
            }

            if (
                _parents.TryGetValue(name, out Parent? parent)
                && (mayReplace || written.HasDeletes || UpdatesKey(name, parent, written.UpdatedColumns))
            )
            {
                scanned.AddRange(parent.Children);
            }
        }

        scanned.ForEach(child => affected[child] = null);
        return affected;
    }

    /// <summary>Returns queries for the violations among some rows, one for each foreign key of their table.</summary>
    internal IEnumerable<string> QueriesFor(string child, IEnumerable<long> rowIds)
    {
        (ReferringTable table, string? rowId) = QueriesOf(child);
        string list = string.Join(',', rowIds.Select(static id => id.ToString(CultureInfo.InvariantCulture)));
        return table.References.Select(reference => $"{reference.Broken} AND c.{rowId} IN ({list})");
    }

    private static string FoldedText(SqliteStatement row, int column) => NameText.Fold(NameText.Of(row.Bytes(column)));

    // The rowid is null if the table has none, or if SQLite can't check the table's foreign keys.
    private (ReferringTable Table, string? RowId) QueriesOf(string child)
    {
        if (!_queries.TryGetValue(child, out (ReferringTable Table, string? RowId) queries))
        {
            using SqliteStatement? check = _session.Connection.PrepareIfValid(
                $"PRAGMA main.foreign_key_check({TableShape.Quoted(child)})"
            );
            _queries[child] = queries = check is null
                ? default
                : (
                    ReferringTable.Read(_session.Connection, child, _session.Rules),
                    TableShape.RowIdOf(_session.Connection, child, _session.Rules)
                );
        }

        return queries;
    }

    // A foreign key without a column list references the primary key. The rowid may be an alias of that key, and a
    // generated column may depend on any other column.
    private bool UpdatesKey(string name, Parent parent, HashSet<string> updated)
    {
        if (updated.Count == 0)
        {
            return false;
        }

        if (parent.HasGeneratedKey is null)
        {
            using SqliteStatement columns = _session.Connection.Prepare(
                "SELECT name, pk, hidden FROM temp.pragma_table_xinfo(?1, 'main')"
            );
            columns.BindText(1, NameText.Bytes(name));
            bool isGenerated = false;
            while (columns.StepOrThrow())
            {
                string column = FoldedText(columns, 0);
                isGenerated |= columns.Integer(2) != 0 && parent.KeyColumns.Contains(column);
                if (columns.Integer(1) != 0)
                {
                    parent.KeyColumns.Add(column);
                }
            }

            parent.HasGeneratedKey = isGenerated;
        }

        return parent.HasGeneratedKey.Value || parent.KeyColumns.Overlaps(updated);
    }

    private sealed class Parent
    {
        internal HashSet<string> Children { get; } = new(StringComparer.Ordinal);

        internal HashSet<string> KeyColumns { get; } = new(StringComparer.Ordinal) { "rowid" };

        /// <summary>Null until the table's columns have been read, and its primary key has been added.</summary>
        internal bool? HasGeneratedKey { get; set; }
    }
}
