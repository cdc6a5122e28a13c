using System.Globalization;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Generates a schema, an account's rights, rows and statements from a seed.</summary>
/// <remarks>
/// All tables start with the columns k, x and y. Views and triggers expose only rows where y is positive, so the other
/// rows are hidden from an account without rights to the table itself.
/// </remarks>
internal sealed class RightsDraws
{
    private const string Log = "log";

    // Names that start like built-in ones, and names that the statements also use for other things.
    private static readonly string[] TableNames =
    [
        "pay",
        "pragma_pay",
        "fts5_notes",
        "json_tree",
        "n",
        "sqlitex",
        "orders",
    ];

    private static readonly string[] Columns =
    [
        "k INTEGER PRIMARY KEY, x, y",
        "k INTEGER PRIMARY KEY, x, y",
        "k INTEGER PRIMARY KEY, x, y",
        "k INTEGER PRIMARY KEY AUTOINCREMENT, x, y",
        "k INTEGER PRIMARY KEY, x, y, g AS (x + 1)",
        "k INTEGER PRIMARY KEY, x, y, p REFERENCES {0} ON DELETE CASCADE",
        "k INTEGER PRIMARY KEY, x, y CHECK (y < 90), p REFERENCES {0}",
    ];

    private static readonly string[] Views =
    [
        "SELECT k, x, y FROM {0} WHERE y > 0",
        "SELECT k, x, y FROM {0} WHERE y > 0",
        "SELECT k, x, y FROM (SELECT * FROM {0}) WHERE y > 0",
        "WITH c AS (SELECT k, x, y FROM {0} WHERE y > 0) SELECT * FROM c",
        "SELECT count(*) AS k, max(x) AS x, max(y) AS y FROM {0} WHERE y > 0",
        "SELECT k, x, y FROM {0} WHERE y > 0 UNION ALL SELECT 0, 0, 1",
        // Clients see only part of the schema, so statements that name one of these views are rewritten.
        "SELECT k, x, y FROM {0} WHERE y > 0 AND (SELECT count(*) FROM sqlite_master) > 0",
        "SELECT k, x, y FROM {0}, main.sqlite_schema WHERE y > 0 AND name = 'log'",
    ];

    private static readonly string[] Forms =
    [
        "SELECT * FROM {0}",
        "SELECT count(*) FROM {0}",
        "SELECT x FROM {0} WHERE x = {2}",
        "SELECT {0}.x FROM {1} AS {0}",
        "SELECT x FROM {0} UNION SELECT x FROM {1} ORDER BY 1",
        "SELECT 1 FROM (SELECT {2} AS x) JOIN {0} USING(x)",
        "SELECT x, y FROM (SELECT 1 AS x, 1 AS y WHERE 0) FULL JOIN {0} USING(x, y)",
        "SELECT 1 FROM {1} NATURAL JOIN {0}",
        "SELECT a.x FROM {0} AS a LEFT JOIN {1} AS b USING(k)",
        "SELECT EXISTS(SELECT 1 FROM {0})",
        "SELECT {2} IN (SELECT x FROM {0})",
        "SELECT (1, 2, 3) IN {0}",
        "SELECT (SELECT max(x) FROM {0}) FROM {1}",
        "SELECT sum(x) OVER (ORDER BY k) FROM {0}",
        "WITH n AS (SELECT x FROM {0}) SELECT count(*) FROM n",
        "WITH {1} AS (SELECT x, y FROM {0}) SELECT * FROM {1}",
        "WITH {0} AS (SELECT 1 AS x) SELECT count(*) FROM {0}, {1}",
        "WITH RECURSIVE n(i) AS (SELECT max(x) FROM {0} UNION ALL SELECT i - 1 FROM n WHERE i > 0) SELECT "
            + "count(*) FROM n",
        "SELECT x FROM {0} WHERE CASE WHEN x = {2} AND y < 1 THEN abs(-9223372036854775807 - 1) ELSE 1 END",
        "SELECT count(*) FROM {0} WHERE json_extract(CASE WHEN x = {2} THEN '(' ELSE '1' END, '$') = 1",
        "SELECT a.k FROM {0} AS a JOIN {1} AS b ON CASE WHEN a.y < 1 THEN abs(-9223372036854775807 - 1) "
            + "ELSE a.x = b.x END",
        "SELECT name, seq FROM sqlite_sequence",
        "PRAGMA foreign_key_check({0})",
        "SELECT count(*) FROM pragma_table_info('{0}')",
        "PRAGMA integrity_check",
        "SELECT rtreecheck('{0}')",
        "SELECT x FROM words WHERE words MATCH 'x{2}'",
        "SELECT 1 FROM (SELECT 'x{2}' AS x) JOIN words USING(x)",
        "SELECT count(*) FROM words",
        "SELECT x FROM texts",
        "INSERT INTO {0} SELECT * FROM {1}",
        "INSERT INTO {0}(x, y) SELECT x, y FROM {1}",
        "REPLACE INTO {0} SELECT * FROM {1}",
        "INSERT INTO {0}(x, y) VALUES ({2}, 1)",
        "INSERT INTO {0}(x, y) SELECT x, y FROM (SELECT 1 AS x, 1 AS y WHERE 0) FULL JOIN {1} USING(x, y)",
        "INSERT INTO {0}(x, y) VALUES ({2}, 1) RETURNING (SELECT count(*) FROM {1})",
        "INSERT INTO {0}(k, x, y) VALUES ({2}, 1, 1) ON CONFLICT(k) DO UPDATE SET x = (SELECT max(y) FROM {1})",
        "INSERT INTO {0}(x, p) VALUES (1, {2})",
        "UPDATE {0} SET y = 1 WHERE (SELECT count(*) FROM {1}) > {2}",
        "UPDATE {0} SET x = (SELECT max(x) FROM {1})",
        "UPDATE {0} SET y = {1}.y FROM {1} WHERE {1}.x = {0}.x",
        "UPDATE {0} SET x = {2} WHERE y > 1",
        "UPDATE {0} SET x = 1 WHERE CASE WHEN x = {2} AND y < 1 THEN abs(-9223372036854775807 - 1) ELSE 1 END",
        "DELETE FROM {0} WHERE CASE WHEN y < 1 THEN abs(-9223372036854775807 - 1) ELSE x = {2} END",
        "SELECT 1 WHERE EXISTS(SELECT 1 FROM {0} WHERE CASE WHEN y < 1 THEN abs(-9223372036854775807 - 1) "
            + "ELSE x = {2} END)",
        "SELECT {1}.x, total_changes(), changes(), last_insert_rowid() FROM {1} CROSS JOIN {0} ON {0}.x = {1}.x",
        "DELETE FROM {0} WHERE x IN (SELECT x FROM {1})",
        "DELETE FROM {0} WHERE k = {2}",
        "DELETE FROM {0} WHERE k = {2} RETURNING *",
        "PRAGMA foreign_keys = OFF; DELETE FROM {0} WHERE k = {2}",
        "SELECT x FROM {0}; INSERT INTO {1} SELECT * FROM {0}",
        "SELECT count(*) FROM {0}; SELECT 1 FROM (SELECT {2} AS x) JOIN {1} USING(x)",
    ];

    private readonly SeededRandom _random;
    private readonly List<string> _schema = [$"CREATE TABLE {Log}(k, x, y)"];
    private readonly List<string> _triggers = [];
    private readonly List<string> _tables;
    private readonly List<string> _names = [Log];
    private readonly Dictionary<string, List<string>> _sources = [];
    private readonly Dictionary<string, List<(int Key, int X, int Y)>> _rows = [];

    internal RightsDraws(SeededRandom random)
    {
        _random = random;
        _tables = [.. TableNames.Where(_ => Draw(3) > 0)];
        _names.AddRange(_tables);
        foreach (string table in _tables)
        {
            _schema.Add($"CREATE TABLE {table}({Filled(Columns[Draw(Columns.Length)], Pick(_tables))})");
            _schema.AddRange(Draw(2) == 0 ? [$"CREATE INDEX {table}_x ON {table}(x, y)"] : []);
            _rows.Add(table, [.. Enumerable.Range(1, Draw(7)).Select(key => (key, Draw(5), Draw(4) - 1))]);
        }

        for (int i = 0; i < 5 && _tables.Count > 0; i++)
        {
            string from = Pick(_names);
            string view = $"view{i}";
            _schema.Add($"CREATE VIEW {view} AS {Filled(Views[Draw(Views.Length)], from)}");
            _sources.Add(view, [from]);
            _names.Add(view);
            if (Draw(2) == 0)
            {
                AddTrigger(view, "INSTEAD OF");
            }
        }

        if (_tables.Count > 0)
        {
            AddTrigger(Pick(_tables), "AFTER");
        }

        _schema.Add("CREATE VIRTUAL TABLE words USING fts5(x)");
        if (_sources.Count > 0)
        {
            string from = $"view{Draw(5)}";
            _schema.Add($"CREATE VIRTUAL TABLE texts USING fts5(x, content='{from}', content_rowid='k')");
            _sources.Add("texts", [from]);
        }

        Rights = _names
            .Where(name => name != Log)
            .Append("words")
            .Append("texts")
            .Aggregate(AccountRights.None.Change($"read:{Log}", Draw(2) == 0)!, (rights, name) => Draw(10) switch
                {
                    < 4 => rights,
                    < 7 => rights.Change($"read:{name}", isGranted: true)!,
                    < 8 => rights.Change($"write:{name}", isGranted: true)!,
                    _ => rights.Change($"read:{name}", isGranted: true)!.Change($"write:{name}", isGranted: true)!,
                });
    }

    /// <summary>The statements that create the tables and views.</summary>
    internal IReadOnlyList<string> Schema => _schema;

    /// <summary>The statements that create the triggers. Run them after filling the tables.</summary>
    internal IReadOnlyList<string> Triggers => _triggers;

    internal AccountRights Rights { get; }

    /// <summary>Returns the statements that fill the tables.</summary>
    /// <param name="isWhole">Whether to include rows that the account may not see.</param>
    internal IEnumerable<string> Rows(bool isWhole)
    {
        HashSet<string> shown = [.. _sources.Keys.Where(HasRight)];
        for (int before = 0; before < shown.Count; )
        {
            before = shown.Count;
            shown.UnionWith(
                _sources.Where(each => shown.Contains(each.Key)).SelectMany(static each => each.Value).ToArray()
            );
        }

        foreach ((string table, List<(int Key, int X, int Y)> rows) in _rows)
        {
            foreach (
                (int key, int x, int y) in rows.Where(row =>
                    isWhole || HasRight(table) || (row.Y > 0 && shown.Contains(table))
                )
            )
            {
                yield return string.Create(
                    CultureInfo.InvariantCulture,
                    $"INSERT INTO {table}(k, x, y) VALUES ({key}, {x}, {y})"
                );
            }
        }

        if (isWhole || HasRight("words"))
        {
            yield return "INSERT INTO words VALUES ('x1'), ('x2 x3')";
        }
    }

    /// <summary>Returns a random statement and its template.</summary>
    internal (string Form, string Sql) Statement()
    {
        string form = Forms[Draw(Forms.Length)];
        return (form, Filled(form, Pick(_names), Pick(_names), Draw(6)));
    }

    private void AddTrigger(string on, string when)
    {
        string from = Pick(_names);
        string change = new[] { "INSERT", "UPDATE", "DELETE" }[Draw(3)];
        _triggers.Add(
            $"CREATE TRIGGER of_{on} {when} {change} ON {on} BEGIN INSERT INTO {Log} SELECT k, x, y FROM {from} "
                + "WHERE y > 0; END"
        );
        _sources.TryAdd(on, []);
        _sources[on].Add(from);
    }

    private bool HasRight(string name) => Rights.May(TableAccess.Read, name) || Rights.May(TableAccess.Write, name);

    private string Pick(List<string> names) => names[Draw(names.Count)];

    private int Draw(int below) => (int)_random.NextBelow((ulong)below);

    private static string Filled(string form, params object[] values) =>
        string.Format(CultureInfo.InvariantCulture, form, values);
}
