using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Finds the rows that the <c>ON UPDATE</c> actions of foreign keys would change along with a row.</summary>
/// <remarks>
/// An update may cascade only to rows that no client has written since the undone write. <c>SET NULL</c> and <c>SET
/// DEFAULT</c> never restore anything, so they must not affect any row. All texts are raw (<see cref="RawText"/>).
/// </remarks>
internal sealed class UpdateCascades
{
    private readonly SqliteConnection _connection;
    private readonly Dictionary<string, RowComparison> _compared;
    private readonly ILookup<string, ForeignKey> _byParent;
    private readonly HashSet<string> _changed = new(StringComparer.Ordinal);

    /// <summary>Reads the foreign keys that the database has now.</summary>
    /// <param name="connection">A connection with the databases that <see cref="RowComparison"/> needs.</param>
    /// <param name="tables">The tables that are compared.</param>
    internal UpdateCascades(SqliteConnection connection, IEnumerable<RowComparison> tables)
    {
        _connection = connection;
        _compared = tables.ToDictionary(static table => table.Name, StringComparer.Ordinal);
        _byParent = (connection.Scalar("PRAGMA foreign_keys") == "1" ? ReadKeys() : []).ToLookup(
            static key => key.Parent,
            StringComparer.Ordinal
        );
    }

    /// <summary>Whether the undo itself has changed the row since the write.</summary>
    internal bool HasChanged(RowComparison rows, string[] values) =>
        _changed.Count > 0 && _changed.Contains(rows.IdentityOf(values));

    /// <summary>Records an update that has been executed.</summary>
    internal void Note(RowComparison rows, string[] values, Cascade cascade)
    {
        if (_byParent.Count > 0)
        {
            _changed.Add(rows.IdentityOf(values));
            _changed.UnionWith(cascade.Rows);
        }
    }

    /// <summary>Follows the actions that an update would cause.</summary>
    /// <param name="rows">The table.</param>
    /// <param name="values">The row's current values.</param>
    /// <param name="columns">The columns that change, in quotes.</param>
    internal Cascade Follow(RowComparison rows, string[] values, IEnumerable<string> columns)
    {
        var cascade = new Cascade();
        if (!_byParent.Contains(rows.Name))
        {
            return cascade;
        }

        var seen = new HashSet<(ForeignKey Key, string Row)>();
        var waiting = new Queue<(RowComparison Rows, string[] Values, string[] Columns)>();
        waiting.Enqueue((rows, values, [.. columns.Select(RawText.Key)]));
        while (waiting.TryDequeue(out (RowComparison Rows, string[] Values, string[] Columns) parent))
        {
            foreach (ForeignKey key in _byParent[parent.Rows.Name])
            {
                // A generated column changes with the columns that it is computed from.
                bool isAffected = key.To.Exists(column =>
                    parent.Columns.Contains(column)
                    || !Array.Exists(parent.Rows.Columns, stored => RawText.Key(stored) == column)
                );
                if (!isAffected || !seen.Add((key, parent.Rows.IdentityOf(parent.Values))))
                {
                    continue;
                }

                if (FindChildren(key, parent.Rows, parent.Values, cascade) is not { } children)
                {
                    cascade.Obstacle =
                        $"restoring it would change a row of {RawText.Readable(key.Child)} that was "
                        + $"written later (ON UPDATE {key.Action})";
                    return cascade;
                }

                children.ForEach(child => waiting.Enqueue((_compared[RawText.Key(key.Child)], child, [.. key.From])));
            }
        }

        return cascade;
    }

    // Returns the child rows; null if any of them must not change. The guards fail the script if another client adds or
    // changes a child row in the meantime.
    private List<string[]>? FindChildren(ForeignKey key, RowComparison parent, string[] values, Cascade cascade)
    {
        RowComparison? child = _compared.GetValueOrDefault(RawText.Key(key.Child));
        string join =
            $"FROM main.{parent.Table} AS p JOIN main.{TableShape.Quoted(key.Child)} AS c ON "
            + string.Join(" AND ", key.To.Zip(key.From, static (to, from) => $"p.{to}=c.{from}"))
            + $" WHERE {parent.HasKey(values, "p.")}";
        string list = child is null ? "1" : string.Join(',', child.Columns.Select(static column => $"c.{column}"));
        var children = new List<string[]>();
        using SqliteStatement read = RawText.Prepare(_connection, $"SELECT {list} {join}");
        while (read.StepOrThrow())
        {
            if (
                child is null
                || key.Action != "CASCADE"
                || key.From.Except(child.Columns.Select(RawText.Key), StringComparer.Ordinal).Any()
            )
            {
                return null;
            }

            string[] row = [.. Enumerable.Range(0, child.Columns.Length).Select(column => SqlLiteral.Of(read, column))];
            if (!HasChanged(child, row) && !IsUnchangedSinceWrite(child, row))
            {
                return null;
            }

            children.Add(row);
            cascade.Rows.Add(child.IdentityOf(row));
            cascade.Tables.Add(child.Name);
            cascade.Guards.Append(
                RecoveryScript.Guard($"NOT EXISTS (SELECT 1 FROM main.{child.Table} WHERE {child.HasRow(row)})")
            );
        }

        cascade.Guards.Append(
            RecoveryScript.Guard(
                string.Create(CultureInfo.InvariantCulture, $"(SELECT count(*) {join})<>{children.Count}")
            )
        );
        return children;
    }

    private bool IsUnchangedSinceWrite(RowComparison rows, string[] values)
    {
        using SqliteStatement found = RawText.Prepare(
            _connection,
            $"SELECT 1 FROM {RowComparison.After}.{rows.Table} WHERE {rows.HasRow(values)}"
        );
        return found.StepOrThrow();
    }

    private List<ForeignKey> ReadKeys()
    {
        var keys = new List<ForeignKey>();
        foreach (DumpedTable table in DumpedTable.ReadAll(_connection).Where(static table => table.Virtual is null))
        {
            using SqliteStatement read = RawText.Prepare(_connection, $"PRAGMA main.foreign_key_list({table.Quoted})");
            while (read.StepOrThrow())
            {
                (int position, string parent) = ((int)read.Integer(1), RawText.Key(RawText.Of(read, 2)));
                if (position == 0)
                {
                    keys.Add(new ForeignKey(table.Name, parent, RawText.Of(read, 5)));
                }

                // Without a column list, a foreign key refers to the primary key.
                string? to =
                    read.Type(4) != SqlValueKind.Null
                        ? TableShape.Quoted(RawText.Of(read, 4))
                        : _compared.GetValueOrDefault(parent)?.Keys.ElementAtOrDefault(position);
                if (to is not null)
                {
                    keys[^1].From.Add(RawText.Key(TableShape.Quoted(RawText.Of(read, 3))));
                    keys[^1].To.Add(RawText.Key(to));
                }
            }
        }

        return keys.FindAll(static key => key.Action is "CASCADE" or "SET NULL" or "SET DEFAULT");
    }

    /// <summary>The effects of an update on other rows.</summary>
    internal sealed class Cascade
    {
        /// <summary>The reason the update must not run; null if the update is allowed.</summary>
        internal string? Obstacle { get; set; }

        /// <summary>Statements that must precede the update.</summary>
        internal StringBuilder Guards { get; } = new();

        internal List<string> Tables { get; } = [];

        internal List<string> Rows { get; } = [];
    }

    // The columns are quoted and in lower case.
    private sealed record ForeignKey(string Child, string Parent, string Action)
    {
        internal List<string> From { get; } = [];

        internal List<string> To { get; } = [];
    }
}
