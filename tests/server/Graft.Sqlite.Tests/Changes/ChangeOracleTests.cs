using System.Globalization;
using Graft.Consensus;
using Graft.Swarm;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Applies the stream of row changes to an empty database, which must equal the original.</summary>
/// <remarks><c>GRAFT_SQL_SCRIPTS=1000</c> runs a thousand generated scripts.</remarks>
[Trait("Tier", "All")]
public sealed class ChangeOracleTests
{
    private const string Thousand = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<1000)";

    [Fact]
    public async Task Generated_scripts_are_mirrored_after_every_commit()
    {
        ulong count = Environment.GetEnvironmentVariable("GRAFT_SQL_SCRIPTS") is { Length: > 0 } text
            ? ulong.Parse(text, CultureInfo.InvariantCulture)
            : TestTier.Size(quick: 3UL, all: 10UL, soak: 25UL);
        for (ulong seed = 1; seed <= count; seed++)
        {
            await CheckAsync(new ScriptDraws(new SeededRandom(seed)).Script(), $"seed {seed}");
        }
    }

    /// <param name="resets">The number of resets that the script may cause.</param>
    /// <param name="script">
    /// Requests, separated by a vertical bar with spaces around it. One that has a <c>ROLLBACK TO</c> runs as an
    /// interactive transaction, and must succeed.
    /// </param>
    [Theory]
    // REPLACE, upserts, changed rowids, and DELETE without WHERE.
    [InlineData(
        0,
        "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, u UNIQUE) | INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)"
            + " | REPLACE INTO t VALUES (1, 2) | UPDATE OR REPLACE t SET id=3 WHERE id=1"
            + " | INSERT INTO t VALUES (3, 9) ON CONFLICT DO UPDATE SET id=7, u=8 | DELETE FROM t"
    )]
    // The key's column order, generated columns and REAL affinity.
    [InlineData(
        0,
        "CREATE TABLE w(v AS (b+1), r REAL, a TEXT, s REAL AS (b*2) STORED, b INT, PRIMARY KEY(b, a)) WITHOUT ROWID"
            + " | CREATE TABLE t(v AS (r+1), id INTEGER PRIMARY KEY, r FLOAT, s AS (id+1) STORED, x TEXT)"
            + " | INSERT INTO w VALUES (1, 2, '3'), (4.5, 'x', 6); INSERT INTO t VALUES (1, 2, 3), (2, '5', x'')"
            + " | UPDATE w SET r=7, a=8, b=b||'0'; UPDATE t SET r='9', x=10, id=id+10 | REPLACE INTO w "
            + "VALUES (0, 8, 30)"
            + " | CREATE TABLE w2(r REAL, a TEXT, b INT, PRIMARY KEY(b, a)) WITHOUT ROWID"
            + " | CREATE TABLE w3(r REAL, a TEXT, b INT, PRIMARY KEY(b, a)) WITHOUT ROWID"
            + " | INSERT INTO w2 SELECT r, a, b FROM w | INSERT INTO w3 SELECT * FROM w2 | DELETE FROM w; DELETE FROM t"
    )]
    // Rows that are older than a column, and other schema changes.
    [InlineData(
        0,
        "CREATE TABLE t(a, rowid) | INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)"
            + " | ALTER TABLE t ADD b REAL DEFAULT 5; ALTER TABLE t ADD c TEXT DEFAULT 6; ALTER TABLE t ADD d"
            + " | UPDATE t SET a=4 WHERE a=1; DELETE FROM t WHERE a=2 | ALTER TABLE main.t RENAME a TO \"x y\""
            + " | ALTER TABLE t DROP b; UPDATE t SET d=1 | CREATE TABLE \"u\"\"\" AS SELECT *, 1.5 AS e FROM t "
            + "WHERE ?1 IS NULL"
            + " | CREATE INDEX i ON t(d); CREATE VIEW v AS SELECT 1; CREATE TRIGGER i AFTER INSERT ON t "
            + "BEGIN SELECT 1; END"
            + " | ALTER TABLE \"u\"\"\" RENAME TO u; DELETE FROM u | DROP TRIGGER i; DROP VIEW v; "
            + "ANALYZE | DROP TABLE t"
    )]
    // INSERT INTO … SELECT * copies records that lack an added column.
    [InlineData(
        1,
        "CREATE TABLE t(a) | INSERT INTO t VALUES (1) | ALTER TABLE t ADD b DEFAULT 5"
            + " | CREATE TABLE u(a, b DEFAULT 5) | INSERT INTO u SELECT * FROM t"
    )]
    // Failed statements. The second OR FAIL keeps only a trigger's row.
    [InlineData(
        0,
        "CREATE TABLE t(a UNIQUE); CREATE TABLE log(a)"
            + " | CREATE TRIGGER b BEFORE INSERT ON t BEGIN INSERT INTO log VALUES (new.a); END"
            + " | INSERT OR FAIL INTO t VALUES (1), (2), (1), (3) | INSERT OR FAIL INTO t VALUES (1)"
            + " | BEGIN; INSERT INTO t VALUES (4); INSERT INTO t VALUES (5), (1); COMMIT"
            + " | INSERT INTO t VALUES (6); INSERT OR ROLLBACK INTO t VALUES (7), (1); INSERT INTO t VALUES (8)"
            + " | SAVEPOINT a; CREATE TABLE x AS SELECT 1; SAVEPOINT b; DELETE FROM t; ROLLBACK TO b;"
            + " INSERT INTO t VALUES (9); ROLLBACK TO a; INSERT INTO t VALUES (10)"
    )]
    // A REPLACE that fails between the hook's delete and the insert, and a real delete before the same failure.
    [InlineData(
        0,
        "CREATE TABLE s(id INTEGER PRIMARY KEY, a INT) STRICT; INSERT INTO s VALUES (1, 1), (2, 2), (3, 3)"
            + " | BEGIN; REPLACE INTO s VALUES (1, 'x'); COMMIT | REPLACE INTO s VALUES (1, 'x')"
            + " | BEGIN; REPLACE INTO s VALUES (2, 4), (1, 'x'); COMMIT"
            + " | BEGIN; UPDATE OR REPLACE s SET id=1, a='x' WHERE id=2; COMMIT"
            + " | CREATE TRIGGER d AFTER DELETE ON s BEGIN INSERT INTO s VALUES (9, 'x'); END"
            + " | BEGIN; DELETE FROM s WHERE id=3; COMMIT"
    )]
    // Conflict clauses that interact, a trigger that changes the updated row, and a table that FTS3 drops.
    [InlineData(
        0,
        "CREATE TABLE t(id INTEGER PRIMARY KEY ON CONFLICT REPLACE, u UNIQUE ON CONFLICT IGNORE, b, n TEXT NOT NULL "
            + "ON CONFLICT REPLACE DEFAULT 5); INSERT INTO t VALUES (1, 1, 1, 1), (2, 2, 2, 2)"
            + " | INSERT INTO t VALUES (1, 2, 3, 3) | REPLACE INTO t VALUES (1, 2, 4, 4) ON CONFLICT(u) DO NOTHING"
            + " | CREATE TRIGGER b BEFORE UPDATE OF n ON t BEGIN UPDATE t SET b=zeroblob(3); END"
            + " | UPDATE t SET n=NULL | CREATE TABLE x_docsize(a); CREATE VIRTUAL TABLE x USING fts3 | DROP TABLE x"
    )]
    // Foreign key actions, virtual tables, and a VACUUM that keeps the rowids of the second table.
    [InlineData(
        1,
        "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE)"
            + " | CREATE VIRTUAL TABLE f USING fts5(x); INSERT INTO f VALUES ('one')"
            + " | INSERT INTO p VALUES (1), (2); INSERT INTO c VALUES (1), (2) | VACUUM"
            + " | UPDATE p SET id=3 WHERE id=2; DELETE FROM p WHERE id=1 | VACUUM | DROP TABLE f; DROP TABLE p"
    )]
    // A vector index that rejects a row, and a table that is replaced in a savepoint.
    [InlineData(
        0,
        "CREATE TABLE e(v F32_BLOB(2)); CREATE INDEX i ON e(libsql_vector_idx(v))"
            + " | INSERT INTO e VALUES (vector32('[1,2]')), (vector32('[3,4]'))"
            + " | BEGIN; DELETE FROM e WHERE rowid=1; INSERT INTO e VALUES (vector32('[5,6]')), (vector32('[7]'));"
            + " COMMIT | SAVEPOINT s; DROP TABLE e; CREATE TABLE e(x, y); INSERT INTO e VALUES (1, 2);"
            + " ROLLBACK TO s; UPDATE e SET v=vector32('[8,9]')"
    )]
    // Renames and an added column that are rolled back, and nested savepoints that are released or used twice.
    [InlineData(
        0,
        "CREATE TABLE t(a); CREATE VIEW v AS SELECT a FROM t; INSERT INTO t VALUES (1)"
            + " | SAVEPOINT a; ALTER TABLE t RENAME TO u; UPDATE u SET a=2; ROLLBACK TO a; UPDATE t SET a=3;"
            + " SAVEPOINT b; ALTER TABLE t ADD b DEFAULT 4; RELEASE b; ROLLBACK TO a; UPDATE t SET a=a+4;"
            + " SAVEPOINT c; ALTER TABLE t RENAME TO w; RELEASE a; INSERT INTO w VALUES (6)"
            + " | SAVEPOINT a; DROP TABLE w; ROLLBACK TO a | DELETE FROM w"
    )]
    // Temporary objects that hide or write to main tables.
    [InlineData(
        0,
        "CREATE TABLE t(a); CREATE TABLE log(a); INSERT INTO t VALUES (1)"
            + " | CREATE TEMP TABLE t(x PRIMARY KEY, y) WITHOUT ROWID;"
            + " CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.y); END;"
            + " INSERT INTO t VALUES (2, 3); ALTER TABLE t ADD z;; ALTER TABLE main.t ADD b DEFAULT 4;"
            + " UPDATE main.t SET a=5; CREATE TABLE c AS SELECT * FROM t; DROP TABLE t | DELETE FROM t"
    )]
    // Transactions of several parts and pages, one that spills to disk and is rolled back in part, and large values.
    [InlineData(
        0,
        $"CREATE TABLE t(a, b); CREATE TABLE u(a) | {Thousand} INSERT INTO t SELECT i, randomblob(300) FROM n"
            + " | INSERT INTO u VALUES (randomblob(1500000)); SAVEPOINT s; UPDATE u SET a=zeroblob(700000);"
            + " ROLLBACK TO s; INSERT INTO t VALUES (0, hex(zeroblob(40000)))"
            + " | UPDATE u SET a=randomblob(70000)"
    )]
    public async Task Scripts_are_mirrored_after_every_commit(int resets, string script)
    {
        SqlRequest[] requests = [.. script.Split(" | ").Select(static sql => TestDatabase.Request(sql))];
        requests =
        [
            .. requests.Select(static request => request with { Statements = [WithNull(request.Statements[0])] }),
        ];
        Assert.Equal(resets, await CheckAsync(requests, "the script"));

        static SqlStatement WithNull(SqlStatement statement) =>
            statement.Sql.Contains('?', StringComparison.Ordinal)
                ? TestDatabase.Statement(statement.Sql, SqlValue.Null)
                : statement;
    }

    [Fact]
    public async Task DROP_TABLE_delivers_its_foreign_key_actions_if_it_cascades()
    {
        await using TestDatabase database = await ChangeTesting.OpenAsync();
        await SnapshotTests.ExecuteAloneAsync(database, SqlWire.EncodeDropTableCascade(isOn: true));
        await database.WriteAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p ON DELETE CASCADE);"
                + "INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)"
        );
        await using ChangeSubscription all = await database.SubscribeAsync();

        await database.WriteAsync("DROP TABLE p");

        Assert.Equal("Delete p 1; Delete c 1; Schema p; Commit", await all.TextAsync());
    }

    // Only interactive transactions may have savepoints. Other requests may fail on purpose.
    private static async Task ExecuteAsync(TestDatabase database, SqlRequest request)
    {
        if (!request.Statements[0].Sql.Contains("ROLLBACK TO", StringComparison.Ordinal))
        {
            await database.ExecuteAsync(request);
            return;
        }

        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.DoesNotMatch("error|refused", transaction.Execute(request));
        Assert.Equal("", await transaction.CommitAsync());
    }

    // Returns the number of resets after the initial copy. A new copy must also equal the database at the end.
    private static async Task<int> CheckAsync(SqlRequest[] script, string name)
    {
        var options = new ChangeStreamOptions { IncludeRows = true };
        await using TestDatabase database = await ChangeTesting.OpenAsync();
        await using ChangeSubscription subscription = database.Subscribe(options);
        using var mirror = new Mirror();
        (await subscription.DrainAsync()).ForEach(mirror.Apply);
        int resets = 0;
        foreach (SqlRequest request in script)
        {
            await ExecuteAsync(database, request);
            try
            {
                List<RowChange> changes = await subscription.DrainAsync();
                changes.ForEach(mirror.Apply);
                Assert.False(mirror.IsInTransaction);
                await mirror.AssertEqualAsync(query => database.QueryAsync(query));

                // Resets would hide any mistake.
                int count = changes.Count(static change => change.Kind == RowChangeKind.Reset);
                string sql = request.Statements[0].Sql;
                Assert.True(count == 0 || sql == "VACUUM" || sql.EndsWith("SELECT * FROM t", StringComparison.Ordinal));
                resets += count;
            }
            catch (Exception failure) when (failure is Xunit.Sdk.XunitException or SqliteException)
            {
                throw new InvalidOperationException($"In {name}, after {Agreement.Describe(request)}", failure);
            }
        }

        await using ChangeSubscription late = database.Subscribe(options);
        using var copy = new Mirror();
        (await late.DrainAsync()).ForEach(copy.Apply);
        Assert.False(copy.IsInTransaction);
        await copy.AssertEqualAsync(query => database.QueryAsync(query));
        return resets;
    }
}
