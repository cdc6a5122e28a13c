using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Generates migrations of the table <c>orders</c>, which other schema objects refer to.</summary>
internal static class SeededMigrations
{
    private const string Columns = "(id INTEGER PRIMARY KEY, item TEXT CHECK (item <> 'secret'), up REFERENCES orders)";
    private const string Index = "CREATE INDEX by_item ON orders(item) WHERE item <> 'secret'";
    private const string View = "CREATE VIEW items AS SELECT item, 'secret' FROM orders";
    private const string Legacy = "PRAGMA legacy_alter_table=ON";

    /// <summary>Returns the schema and every kind of migration in random order, each followed by writes.</summary>
    internal static IEnumerable<string> Requests(ulong seed)
    {
        var random = new SeededRandom(seed);
        yield return $"CREATE TABLE orders{Columns}; {Index}; {View}; CREATE TABLE lines(o REFERENCES orders)";
        const string RenameFirst =
            $"PRAGMA foreign_keys=OFF; {Legacy}; ALTER TABLE orders RENAME TO old; CREATE TABLE orders{Columns}; "
            + $"INSERT INTO orders SELECT id, item, up FROM old; DROP TABLE old; {Index}";
        const string RenameLast =
            $"CREATE TABLE new{Columns}; INSERT INTO new SELECT id, item, up FROM orders; DROP TABLE orders; "
            + $"ALTER TABLE new RENAME TO orders; {Index}";
        string[] migrations =
        [
            RenameFirst,
            RenameFirst,
            $"PRAGMA foreign_keys=OFF; {Legacy}; {RenameLast}",
            $"PRAGMA foreign_keys=OFF; DROP VIEW items; {RenameLast}; {View}",
            $"{Legacy}; ALTER TABLE orders RENAME TO away; ALTER TABLE away RENAME TO orders",
            "ALTER TABLE orders RENAME TO away; UPDATE away SET item=id; ALTER TABLE away RENAME TO orders",
            "ALTER TABLE orders ADD a /* secret */ INT NOT NULL DEFAULT -5; ALTER TABLE orders RENAME a TO \"a b\"",
            "ALTER TABLE main.orders ADD COLUMN c AS (id || 'secret'); ALTER TABLE orders DROP c",
            "ALTER TABLE orders ADD d DEFAULT 1; ALTER TABLE orders ALTER COLUMN d TO d TEXT",
            $"BEGIN; {Legacy}; ALTER TABLE orders RENAME TO gone; ROLLBACK",
            $"DROP INDEX by_item; {Index}",
            "VACUUM",
        ];
        foreach (string migration in migrations.OrderBy(_ => random.NextUInt64()).Prepend("ANALYZE"))
        {
            yield return migration;
            yield return $"INSERT INTO orders(item) VALUES (hex(zeroblob({random.Next(1, 400)}))), (NULL), ('x'); "
                + $"UPDATE orders SET item=id WHERE id%5={random.Next(0, 5)}; "
                + $"DELETE FROM orders WHERE id%7={random.Next(0, 7)}";
        }
    }
}
