using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Tests rewriting a transaction's <c>INSERT</c> so that its row gets the same rowid on replay.</summary>
public sealed class InsertTextTests
{
    private static readonly InsertTarget[] Tables =
    [
        new("t", "id", ["id", "a", "b"], IsAutoincrement: false, HasTriggers: false),
        new("plain", "rowid", ["a", "b"], IsAutoincrement: false, HasTriggers: false),
        new("it's odd", "the key", ["first one", "the key"], IsAutoincrement: false, HasTriggers: false),
        new("tree", "id", ["id", "parent"], IsAutoincrement: false, HasTriggers: false)
        {
            HasSelfReferencingKey = true,
        },
    ];

    [Theory]
    [InlineData("INSERT INTO t(a) VALUES (?)", "INSERT INTO t(a, \"id\") VALUES (?, graft_id('t'))")]
    [InlineData(
        "insert into T (a, b) values (?1, :b), (3, (SELECT max(a) FROM t)) returning *",
        "insert into T (a, b, \"id\") values (?1, :b, graft_id('t', 1)), (3, (SELECT max(a) FROM t), graft_id('t', "
            + "1)) returning *"
    )]
    [InlineData("INSERT INTO t VALUES (?, 1, 2), (?, 1, 2) RETURNING id", null)]
    [InlineData(
        "INSERT INTO t VALUES (?, 1, 2) RETURNING id",
        "INSERT INTO t VALUES (coalesce(?, graft_id('t', 1)), 1, 2) RETURNING id"
    )]
    [InlineData("INSERT INTO t VALUES (NULL, 1, 2)", "INSERT INTO t VALUES (graft_id('t'), 1, 2)")]
    [InlineData(
        "INSERT INTO t VALUES (?, 1, 2), (7, 1, 2)",
        "INSERT INTO t VALUES (coalesce(?, graft_id('t')), 1, 2), (7, 1, 2)"
    )]
    [InlineData(
        "INSERT INTO t(a, rowid) VALUES (1, @x + 1)",
        "INSERT INTO t(a, rowid) VALUES (1, coalesce(@x + 1, graft_id('t')))"
    )]
    [InlineData(
        "INSERT INTO main.\"t\" AS x DEFAULT VALUES;",
        "INSERT INTO main.\"t\" AS x (\"id\") VALUES (graft_id('t'));"
    )]
    [InlineData(
        "INSERT INTO plain VALUES (1, ','), (f(2, 3), 4) -- end",
        "INSERT INTO plain(\"a\", \"b\", \"rowid\") VALUES (1, ',', graft_id('plain', 0, '\"a\", \"b\"')), "
            + "(f(2, 3), 4, graft_id('plain')) -- end"
    )]
    [InlineData(
        "INSERT OR IGNORE INTO [it's odd](`first one`) VALUES (1) ON CONFLICT DO NOTHING",
        "INSERT OR IGNORE INTO [it's odd](`first one`, \"the key\") VALUES (1, graft_id('it''s odd')) ON CONFLICT DO "
            + "NOTHING"
    )]
    [InlineData(
        "INSERT OR REPLACE INTO t(a /* the a */) VALUES (1 -- one\n)",
        "INSERT OR REPLACE INTO t(a /* the a */, \"id\") VALUES (1 -- one\n, graft_id('t'))"
    )]
    [InlineData(
        "REPLACE INTO t(a) VALUES (1) ON CONFLICT(a) DO UPDATE SET b=(1)",
        "REPLACE INTO t(a, \"id\") VALUES (1, graft_id('t')) ON CONFLICT(a) DO UPDATE SET b=(1)"
    )]
    [InlineData(
        "SELECT 1; INSERT INTO t(a) VALUES (1); DELETE FROM t; INSERT INTO t(a) VALUES (2)",
        "SELECT 1; INSERT INTO t(a, \"id\") VALUES (1, graft_id('t')); DELETE FROM t; INSERT INTO t(a, \"id\") VALUES "
            + "(2, graft_id('t'))"
    )]
    [InlineData(
        "INSERT INTO t(a) VALUES (1); DROP TABLE t; INSERT INTO t(a) VALUES (2)",
        "INSERT INTO t(a, \"id\") VALUES (1, graft_id('t')); DROP TABLE t; INSERT INTO t(a) VALUES (2)"
    )]
    [InlineData("INSERT INTO tree(parent) VALUES (7)", "INSERT INTO tree(parent, \"id\") VALUES (7, graft_id('tree'))")]
    [InlineData("INSERT OR REPLACE INTO tree(parent) VALUES (7)", null)]
    [InlineData("REPLACE INTO tree DEFAULT VALUES", null)]
    [InlineData("INSERT INTO t(id, a) VALUES (5, 1)", null)]
    [InlineData("INSERT INTO t(id, rowid) VALUES (NULL, 1)", null)]
    [InlineData("INSERT INTO t(a) SELECT 1", null)]
    [InlineData("INSERT INTO t(a) VALUES (1) UNION SELECT 2", null)]
    [InlineData("INSERT INTO t(a) VALUES (1, 2)", null)]
    [InlineData("INSERT INTO t(a, nothing) VALUES (1, 2)", null)]
    [InlineData("INSERT INTO t VALUES (1, 2)", null)]
    [InlineData("INSERT INTO t(a) VALUES (", null)]
    [InlineData("INSERT INTO t(a) VALUES ()", null)]
    [InlineData("INSERT INTO t(a", null)]
    [InlineData("INSERT INTO other(a) VALUES (1)", null)]
    [InlineData("INSERT INTO temp.t(a) VALUES (1)", null)]
    [InlineData("WITH c AS (SELECT 1) INSERT INTO t(a) VALUES (1)", null)]
    [InlineData("CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO t(a) VALUES (1); END", null)]
    [InlineData("INSERT", null)]
    [InlineData("", null)]
    public void Only_unambiguous_inserts_are_rewritten(string sql, string? expected)
    {
        var text = new InsertText(static name => Tables.FirstOrDefault(table => table.Name == name));
        byte[]? written = text.Rewrite(Encoding.UTF8.GetBytes(sql));
        Assert.Equal(expected, written is null ? null : Encoding.UTF8.GetString(written));
    }
}
