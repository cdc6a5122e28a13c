using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>A foreign key of the current schema, or of the schema before the write.</summary>
/// <param name="Child">The folded name of the referencing table.</param>
/// <param name="From">The referencing columns.</param>
/// <param name="Parent">The folded name of the referenced table.</param>
/// <param name="To">The referenced columns.</param>
internal sealed record UndoForeignKey(string Child, string[] From, string Parent, string[] To)
{
    /// <summary>The current referencing table; null if it or one of the columns no longer exists.</summary>
    internal TableVersion? ChildNow { get; private init; }

    /// <summary>The current referenced table; null if it or one of the columns no longer exists.</summary>
    internal TableVersion? ParentNow { get; private init; }

    internal static List<UndoForeignKey> ReadAll(UndoDatabase database)
    {
        var keys = new Dictionary<string, UndoForeignKey>(StringComparer.Ordinal);
        foreach (string schema in (string[])[Current, Before])
        {
            string tables = $"SELECT name FROM {schema}.sqlite_master WHERE type='table' AND rootpage>0";
            foreach (string child in database.Texts(tables).Select(static row => RawText.Key(row[0])))
            {
                string list = $"PRAGMA {schema}.foreign_key_list({TableShape.Quoted(child)})";
                foreach (
                    string[][] parts in database
                        .Texts(list)
                        .GroupBy(p => p[0], StringComparer.Ordinal)
                        .Select(g => g.ToArray())
                )
                {
                    // Without a column list, a foreign key refers to the primary key.
                    string parent = RawText.Key(parts[0][2]);
                    string[] from = [.. parts.Select(static part => TableVersion.Column(part[3]))];
                    string[] to =
                        parts[0][4].Length > 0
                            ? [.. parts.Select(static part => TableVersion.Column(part[4]))]
                            : TableVersion.Read(database, schema, parent)?.Key ?? [];
                    string signature = string.Join('\0', [child, parent, .. from, .. to]);
                    if (to.Length == from.Length && !keys.ContainsKey(signature))
                    {
                        keys[signature] = new(child, from, parent, to)
                        {
                            ChildNow = Having(TableVersion.Read(database, Current, child), from),
                            ParentNow = Having(TableVersion.Read(database, Current, parent), to),
                        };
                    }
                }
            }
        }

        return [.. keys.Values];
    }

    /// <summary>Returns the table if it has all the columns, and otherwise null.</summary>
    internal static TableVersion? Having(TableVersion? table, string[] columns) =>
        table is not null && columns.All(table.Has) ? table : null;

    /// <summary>
    /// A condition for the parent row. As in a foreign key, the parent's affinity and collation apply.
    /// </summary>
    internal string IsParentOf(string[] values) => All(To.Zip(values, static (to, value) => $"{to}={value}"));

    /// <summary>The join condition for the parent <c>p</c> and the child <c>c</c>.</summary>
    internal string Join => All(To.Zip(From, static (to, from) => $"p.{to}=c.{from}"));
}
