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
    private readonly Dictionary<(string Child, string Parent), bool> _referencesRowId = [];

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
    /// <param name="orphans">For some of the tables, queries that must also find no row.</param>
    /// <returns>The tables by name, each with the rows that can be new violations; null stands for all rows.</returns>
    internal SortedDictionary<string, UncheckedWrites.Table?> FindAffected(
        UncheckedWrites writes,
        bool touchesVirtual,
        out ILookup<string, string> orphans
    )
    {
        var queries = new List<(string Child, string Sql)>();
        var affected = new SortedDictionary<string, UncheckedWrites.Table?>(StringComparer.Ordinal);
        List<string> scanned = touchesVirtual ? [.. _childrenOfShadows] : [];

        // A trigger's REPLACE can apply to any table that is written.
        bool mayReplace = writes.MayReplace || writes.Tables.Keys.Any(_replacing.Contains);
        foreach ((string name, UncheckedWrites.Table written) in writes.Tables)
        {
            if (_children.TryGetValue(name, out string? child))
            {
                bool hasUnreportedRows = written.HasNewValues && QueriesOf(child).RowId is null;
                affected[child] = hasUnreportedRows ? null : written;
            }

            if (!_parents.TryGetValue(name, out Parent? parent))
            {
                continue;
            }

            if (mayReplace || UpdatesKey(name, parent, written.UpdatedColumns))
            {
                scanned.AddRange(parent.Children);
            }
            else if (written.HasDeletes)
            {
                foreach (string each in parent.Children)
                {
                    if (QueriesForOrphans(each, name, written) is { } found)
                    {
                        queries.AddRange(found.Select(sql => (each, sql)));
                    }
                    else
                    {
                        scanned.Add(each);
                    }
                }
            }
        }

        orphans = queries.ToLookup(static each => each.Child, static each => each.Sql, StringComparer.Ordinal);
        queries.ForEach(each => affected.TryAdd(each.Child, new UncheckedWrites.Table()));
        scanned.ForEach(child => affected[child] = null);
        return affected;
    }

    /// <summary>Returns queries for the violations among some rows, one for each foreign key of their table.</summary>
    internal IEnumerable<string> QueriesFor(string child, IEnumerable<long> rowIds) => QueriesWhere(child, In(rowIds));

    /// <summary>Like <see cref="QueriesFor"/>, for the rowids from the first parameter to the second.</summary>
    internal IEnumerable<string> QueriesForRange(string child) => QueriesWhere(child, "BETWEEN ?1 AND ?2");

    private static string FoldedText(SqliteStatement row, int column) => NameText.Fold(NameText.Of(row.Bytes(column)));

    private static string In(IEnumerable<long> values) =>
        $"IN ({string.Join(',', values.Select(static each => each.ToString(CultureInfo.InvariantCulture)))})";

    // Returns queries for the child's rows that have lost their parent row; null if the whole child must be checked.
    private List<string>? QueriesForOrphans(string child, string parent, UncheckedWrites.Table written)
    {
        if (
            !_session.Rules.NarrowsKeyChecks
            || written is not { HasInserts: false, DeletedRowIds: { } deleted }
            || !Names.IsStored(parent)
            || QueriesOf(child).Table is not { } table
            || !ReferencesRowId(child, parent)
        )
        {
            return null;
        }

        // SQLite doesn't report the rows of a DELETE without WHERE. Without inserts, that leaves the table empty.
        return
        [
            $"SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM main.{TableShape.Quoted(parent)})",
            .. table
                .References.Where(each => NameText.Fold(each.Parent) == parent)
                .Select(each => $"{each.Broken} AND c.{TableShape.Quoted(each.Columns)} {In(deleted)}"),
        ];
    }

    // Whether all foreign keys between two tables lead from a column with integer affinity to the rowid. Another column
    // could store the key as text. Any other primary key has an index (https://sqlite.org/rowidtable.html).
    private bool ReferencesRowId(string child, string parent)
    {
        if (!_referencesRowId.TryGetValue((child, parent), out bool result))
        {
            using SqliteStatement obstacles = _session.Connection.Prepare(
                """
                SELECT 1 FROM temp.pragma_index_list(?2, 'main') WHERE origin='pk'
                UNION ALL
                SELECT 1 FROM temp.pragma_foreign_key_list(?1, 'main') AS k
                WHERE k."table"=?2 COLLATE NOCASE AND NOT EXISTS (
                  SELECT 1 FROM temp.pragma_table_xinfo(?1, 'main') AS c, temp.pragma_table_xinfo(?2, 'main') AS p
                  WHERE k.seq=0 AND c.name=k."from" COLLATE NOCASE AND instr(upper(c.type), 'INT')
                    AND p.pk=1 AND p.name=coalesce(k."to", p.name) COLLATE NOCASE
                )
                """
            );
            obstacles.BindText(1, NameText.Bytes(child));
            obstacles.BindText(2, NameText.Bytes(parent));
            _referencesRowId[(child, parent)] = result = !obstacles.StepOrThrow();
        }

        return result;
    }

    private IEnumerable<string> QueriesWhere(string child, string condition)
    {
        (ReferringTable table, string? rowId) = QueriesOf(child);
        return table.References.Select(reference => $"{reference.Broken} AND c.{rowId} {condition}");
    }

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
