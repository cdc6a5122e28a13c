using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>Tests database-generated row IDs in interactive transactions.</summary>
public class GeneratedIdTests : BothModesTests
{
    private const string Schema = """
        CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, b DEFAULT 7);
        CREATE TABLE auto(id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE);
        CREATE TABLE plain(a, b);
        CREATE TABLE "odd 'one"("first one", "the key" INTEGER PRIMARY KEY, rowid TEXT);
        CREATE TABLE made(id INTEGER PRIMARY KEY, a, twice AS (a * 2), stored AS (a * 3) STORED);
        CREATE TABLE misnamed(rowid TEXT, a);
        CREATE TABLE keyed(k PRIMARY KEY, v) WITHOUT ROWID;
        CREATE TABLE down(id INTEGER PRIMARY KEY DESC, a);
        CREATE TABLE noted(id INTEGER PRIMARY KEY, a UNIQUE);
        CREATE TRIGGER notes AFTER INSERT ON noted BEGIN INSERT INTO plain VALUES (new.id, new.a); END;
        CREATE TABLE tree(id INTEGER PRIMARY KEY, a);
        CREATE TRIGGER grows BEFORE INSERT ON tree WHEN new.a > 0 BEGIN REPLACE INTO "Tree"(a) VALUES (-new.a); END;
        CREATE TABLE family(id INTEGER PRIMARY KEY, parent REFERENCES family ON DELETE SET NULL);
        CREATE TABLE seen(a);
        CREATE TRIGGER sees INSERT ON seen BEGIN SELECT 1; END;
        CREATE VIEW v AS SELECT a FROM t;
        CREATE TRIGGER through INSTEAD OF INSERT ON v BEGIN INSERT INTO t(a) VALUES (new.a); END;
        CREATE VIRTUAL TABLE f USING fts5(body);
        INSERT INTO t VALUES (3, 'three', 0);
        INSERT INTO auto VALUES (9, 'gone'); DELETE FROM auto;
        """;

    /// <summary>A single client gets the same IDs and results as in SQLite.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "INSERT INTO t(a) VALUES ('x')",
        "INSERT INTO t(a) VALUES ('y') RETURNING id, a",
        "INSERT INTO t(a) VALUES ('z'), ('w') RETURNING *"
    )]
    [InlineData(
        "INSERT INTO t VALUES (NULL, 'x', 1)",
        "INSERT INTO t VALUES (100, 'y', 1), (NULL, 'z', 1)",
        "INSERT INTO t(a, id) VALUES ('w', NULL), ('v', 1 + NULL)"
    )]
    [InlineData(
        "INSERT INTO t VALUES (4, 'x', 1), (NULL, 'y', 1) RETURNING id",
        "INSERT INTO t(a) VALUES ('z'), ((SELECT count(*) FROM t))",
        "SELECT * FROM t"
    )]
    [InlineData(
        "INSERT INTO t DEFAULT VALUES",
        "INSERT INTO t DEFAULT VALUES RETURNING id, b",
        "SELECT last_insert_rowid(), changes(), total_changes()"
    )]
    [InlineData(
        "INSERT INTO seen DEFAULT VALUES",
        "INSERT INTO seen VALUES ('x') RETURNING rowid",
        "SELECT rowid, a FROM seen"
    )]
    [InlineData(
        "INSERT INTO t(a) VALUES ('x'), (CASE WHEN 1 THEN 0 COLLATE missing END)",
        "INSERT INTO t(a, id) VALUES ('b', 1 + 1), (CASE WHEN ?1 THEN (0 COLLATE missing) ELSE 1 END, 4)",
        "INSERT INTO t(a) VALUES ('y' COLLATE NOCASE)"
    )]
    [InlineData(
        "REPLACE INTO family(parent) VALUES (77)",
        "INSERT OR REPLACE INTO family VALUES (NULL, 77)",
        "REPLACE INTO family(parent) VALUES (NULL)",
        "SELECT * FROM family"
    )]
    [InlineData(
        "INSERT INTO t(a) VALUES ('x'), ('three')",
        "INSERT OR IGNORE INTO t(a) VALUES ('x'), ('three'), ('y')",
        "INSERT INTO t(a) VALUES ('three') ON CONFLICT DO NOTHING",
        "INSERT INTO t(a) VALUES ('z')"
    )]
    [InlineData(
        "INSERT INTO t(a, b) VALUES ('three', 5) ON CONFLICT(a) DO UPDATE SET b=excluded.b RETURNING *",
        "INSERT INTO t(a) VALUES ('x') RETURNING *",
        "REPLACE INTO t(a) VALUES ('three') RETURNING *"
    )]
    [InlineData(
        "INSERT INTO auto(a) VALUES ('x')",
        "INSERT OR IGNORE INTO auto(a) VALUES ('x'), ('y')",
        "INSERT INTO auto(a) VALUES ('z')",
        "SELECT * FROM sqlite_sequence"
    )]
    [InlineData(
        "INSERT INTO auto(a) VALUES ('x'); DELETE FROM auto",
        "INSERT INTO auto VALUES (NULL, 'y')",
        "INSERT INTO auto VALUES (50, 'z'), (NULL, 'w')",
        "SELECT * FROM sqlite_sequence"
    )]
    [InlineData(
        "INSERT INTO plain VALUES (1, 2)",
        "INSERT INTO plain(b) VALUES (3), (4)",
        "INSERT INTO plain DEFAULT VALUES",
        "SELECT rowid, * FROM plain"
    )]
    [InlineData(
        "INSERT INTO \"odd 'one\"(\"first one\") VALUES (1) RETURNING *",
        "INSERT INTO [odd 'one] VALUES (1, NULL, 'x') RETURNING *",
        "INSERT INTO `odd 'one`(rowid) VALUES ('row')"
    )]
    [InlineData(
        "INSERT INTO made(a) VALUES (5) RETURNING *",
        "INSERT INTO made VALUES (NULL, 6)",
        "INSERT INTO made VALUES (7, 6), (NULL, 2) RETURNING *",
        "INSERT INTO made VALUES (1, 2, 3)"
    )]
    [InlineData(
        "INSERT INTO misnamed(a) VALUES (1)",
        "INSERT INTO misnamed VALUES (NULL, 2)",
        "SELECT * FROM misnamed"
    )]
    [InlineData("INSERT INTO keyed VALUES (1, 2)", "INSERT INTO keyed(k) VALUES (NULL)", "SELECT last_insert_rowid()")]
    [InlineData("INSERT INTO down(a) VALUES (1)", "INSERT INTO down VALUES (NULL, 5) RETURNING rowid, *")]
    [InlineData(
        "INSERT INTO noted(a) VALUES (1)",
        "INSERT INTO noted(a) VALUES (2), (3) RETURNING id",
        "SELECT rowid, * FROM plain"
    )]
    [InlineData(
        "REPLACE INTO tree(a) VALUES (5)",
        "INSERT INTO tree(a) VALUES (6), (7) RETURNING id",
        "SELECT * FROM tree"
    )]
    [InlineData(
        "INSERT INTO v VALUES ('x')",
        "INSERT INTO f VALUES ('some words')",
        "INSERT INTO f(body) VALUES ('more')",
        "SELECT rowid, * FROM f"
    )]
    [InlineData(
        "INSERT INTO t(a) SELECT a || '!' FROM t",
        "WITH c AS (SELECT 'q' AS q) INSERT INTO t(a) SELECT q FROM c",
        "SELECT * FROM t"
    )]
    [InlineData(
        "INSERT INTO t VALUES (-5, 'x', 1); DELETE FROM t WHERE id > 0",
        "INSERT INTO t(a) VALUES ('y')",
        "SELECT * FROM t"
    )]
    [InlineData(
        "INSERT INTO t(id) VALUES ('text')",
        "INSERT INTO t(id) VALUES ('12')",
        "INSERT INTO t(id) VALUES (1.5)",
        "INSERT INTO t(nothing) VALUES (1)",
        "INSERT INTO t(a) VALUES (1, 2)"
    )]
    [InlineData(
        "CREATE TABLE new(id INTEGER PRIMARY KEY, a); INSERT INTO new(a) VALUES (1)",
        "INSERT INTO new(a) VALUES (2) RETURNING id",
        "DROP TABLE t; CREATE TABLE t(a); INSERT INTO t VALUES (1)",
        "INSERT INTO t VALUES (2) RETURNING rowid, *"
    )]
    [InlineData(
        "INSERT INTO plain(a) VALUES (1) ON CONFLICT DO UPDATE SET a=abs(1, 2) RETURNING rowid, a",
        "INSERT INTO plain(a) VALUES (2) ON CONFLICT DO UPDATE SET a=abs(1, 2)",
        "INSERT INTO plain(a) VALUES (1) ON CONFLICT DO UPDATE SET a=abs(1, 2) RETURNING rowid, a",
        "INSERT INTO plain(a) VALUES (3)",
        "SELECT rowid, a FROM plain"
    )]
    [InlineData("INSERT INTO plain(a, b) VALUES (2, 1), (0, 1), (-(max(1)), 'b')", "SELECT rowid, a FROM plain")]
    public async Task IdsAreThoseOfSqliteAsync(params string[] script)
    {
        await using TestDatabase database = await OpenAsync();
        await using TestDatabase plain = await OpenAsync();
        var ids = new GeneratedIds();
        using IdShare share = ids.Open(1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Ids = share,
            }
        );

        // Without a source of IDs, SQLite chooses the rowids.
        using TestTransaction reference = await TestTransaction.BeginAsync(plain);
        string expected = string.Join('\n', script.Select(sql => reference.Execute(sql)));
        Assert.Equal("", await reference.CommitAsync());

        Assert.Equal(expected, string.Join('\n', script.Select(sql => transaction.Execute(sql))));

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal(await plain.DigestAsync(), await database.DigestAsync());
    }

    /// <summary>
    /// Each transaction inserts a parent row and three children and receives their IDs. They can commit in any order.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task Twenty_concurrent_transactions_commit_on_the_first_try()
    {
        const int Clients = 20;
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(
            "CREATE TABLE parent(id INTEGER PRIMARY KEY AUTOINCREMENT, name); CREATE TABLE child(id INTEGER PRIMARY "
                + "KEY, parent REFERENCES parent, name); INSERT INTO parent(name) VALUES ('first')"
        );
        var ids = new GeneratedIds();
        var open = new List<(TestTransaction Transaction, IdShare Share, string Parent)>();
        for (int i = 0; i < Clients; i++)
        {
            IdShare share = ids.Open((ulong)i);
            TestTransaction transaction = await TestTransaction.BeginAsync(database, head => head with { Ids = share });
            open.Add(
                (
                    transaction,
                    share,
                    transaction.Execute("INSERT INTO parent(name) VALUES (?) RETURNING id", SqlValue.FromInteger(i))
                )
            );
        }

        for (int child = 0; child < 3; child++)
        {
            foreach ((TestTransaction transaction, _, string parent) in open)
            {
                Assert.StartsWith(
                    "changed 1 last ",
                    transaction.Execute($"INSERT INTO child(parent, name) VALUES ({parent}, 'c')"),
                    StringComparison.Ordinal
                );
            }
        }

        Assert.Equal("2", open[0].Parent);
        foreach ((TestTransaction transaction, IdShare share, string parent) in open.AsEnumerable().Reverse())
        {
            Assert.Equal(3, transaction.Execute($"SELECT id FROM child WHERE parent={parent}").Split('\n').Length);
            Assert.Equal("", await transaction.CommitAsync());
            share.Dispose();
            transaction.Dispose();
        }

        Assert.Equal(
            $"{Clients}|{Clients * 3}|3|3",
            await database.RowsAsync(
                "SELECT (SELECT count(*) - 1 FROM parent), count(*), min(n), max(n)"
                    + " FROM child JOIN (SELECT parent AS p, count(*) AS n FROM child GROUP BY parent) ON parent=p"
            )
        );
    }

    [Fact]
    public async Task AnIdThatOthersHaveTakenIsAConflictAndIsAvoidedFromThereOnAsync()
    {
        await using TestDatabase database = await OpenAsync();
        GeneratedIds ids = new();
        using (IdShare share = ids.Open(1))
        {
            using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
                head with
                {
                    Ids = share,
                }
            );
            Assert.Equal("4", transaction.Execute("INSERT INTO t(a) VALUES ('mine') RETURNING id"));
            await database.ExecuteAsync("INSERT INTO t(a) VALUES ('theirs')");
            Assert.Contains(
                "inserted rows into t with the ids",
                await transaction.CommitAsync(),
                StringComparison.Ordinal
            );
            ids.RecordConflict("t");
        }

        using IdShare next = ids.Open(2);
        using IdShare other = ids.Open(3);
        using TestTransaction again = await TestTransaction.BeginAsync(database, head => head with { Ids = next });
        using TestTransaction beside = await TestTransaction.BeginAsync(database, head => head with { Ids = other });
        again.Execute("INSERT INTO t(a) VALUES ('mine')");
        beside.Execute("INSERT INTO t(a) VALUES ('beside')");
        await database.ExecuteAsync(
            "INSERT INTO t(a) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) SELECT i "
                + "FROM n"
        );
        Assert.Equal("", await again.CommitAsync());
        await database.ExecuteAsync(
            "INSERT INTO t(a) WITH RECURSIVE n(i) AS (SELECT 1001 UNION ALL SELECT i + 1 FROM n WHERE i < 1200) "
                + "SELECT i FROM n"
        );
        Assert.Equal("", await beside.CommitAsync());
    }

    /// <summary>
    /// This holds even if the row has been deleted. An unused ID stays available regardless of commit order.
    /// </summary>
    [Fact]
    public async Task AutoincrementNeverGivesAnIdAgainAsync()
    {
        await using TestDatabase database = await OpenAsync();
        var ids = new GeneratedIds();
        using IdShare share = ids.Open(1);
        using IdShare other = ids.Open(2);
        using IdShare late = ids.Open(3);
        using TestTransaction first = await TestTransaction.BeginAsync(database, head => head with { Ids = share });
        using TestTransaction second = await TestTransaction.BeginAsync(database, head => head with { Ids = other });
        using TestTransaction third = await TestTransaction.BeginAsync(database, head => head with { Ids = late });
        Assert.Equal("10", first.Execute("INSERT INTO auto(a) VALUES ('first') RETURNING id"));
        Assert.Equal("11", second.Execute("INSERT INTO auto(a) VALUES ('second') RETURNING id"));
        Assert.Equal("12", third.Execute("INSERT INTO auto(a) VALUES ('third') RETURNING id"));

        await database.ExecuteAsync("INSERT INTO auto(a) VALUES ('gone'); DELETE FROM auto");
        Assert.Contains("with the ids", await first.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("", await third.CommitAsync());
        second.Execute("SAVEPOINT s");
        second.Execute("DELETE FROM auto WHERE id=11");
        second.Execute("ROLLBACK TO s");
        Assert.Equal("", await second.CommitAsync());
        Assert.Equal("11|'second'\n12|'third'", await database.RowsAsync("SELECT * FROM auto"));

        // A transaction from another node that was given the same ID cannot use it, although the row is gone.
        await database.ExecuteAsync("DELETE FROM auto");
        Assert.Contains("with the ids", await second.CommitAsync(), StringComparison.Ordinal);
    }

    /// <summary>SQLite would have chosen a different ID, so the other client's row must be kept.</summary>
    [Theory]
    [InlineData("REPLACE INTO t(a) VALUES ('mine')")]
    [InlineData("INSERT INTO t(a) VALUES ('mine') ON CONFLICT DO UPDATE SET a='mine'")]
    public async Task An_id_collision_does_not_replace_another_clients_row(string sql)
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Ids = share,
            }
        );
        Assert.Equal("changed 1 last 4", transaction.Execute(sql));
        await database.ExecuteAsync("INSERT INTO t(a) VALUES ('theirs')");
        Assert.StartsWith("517", await transaction.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("'theirs'", await database.RowsAsync("SELECT a FROM t WHERE id=4"));
    }

    /// <summary>In the meantime the table has gained a trigger that makes SQLite choose the rowids.</summary>
    [Fact]
    public async Task Another_clients_row_is_kept_after_a_schema_change()
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Ids = share,
            }
        );
        Assert.Equal("changed 1 last 4", transaction.Execute("REPLACE INTO t(a) VALUES ('mine')"));
        await database.ExecuteAsync(
            "CREATE TRIGGER more AFTER INSERT ON t WHEN new.a=0 BEGIN INSERT INTO t(a) VALUES (1); END;"
                + "INSERT INTO t(a) VALUES ('theirs')"
        );
        Assert.StartsWith("517", await transaction.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("'theirs'", await database.RowsAsync("SELECT a FROM t WHERE id=4"));
    }

    /// <summary>A node restarted since then has no record of the conflict and must reach the same decision.</summary>
    [Fact]
    public async Task A_conflict_does_not_affect_the_next_transaction()
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Ids = share,
            }
        );
        transaction.Execute("INSERT INTO t(a) VALUES ('mine')");
        await database.ExecuteAsync("INSERT INTO t(a) VALUES ('theirs')");
        Assert.Contains("with the ids", await transaction.CommitAsync(), StringComparison.Ordinal);

        // Graft's clients never send this, but others could: it starts with a COMMIT that left the transaction open.
        using var told = new SqlAnswerWriter();
        told.Begin(SqlFormat.CommandAnswerBytesMax);
        told.WriteChange(0, 0, 0);
        var head = new TransactionHead(
            TestDatabase.TimeOf(database.Index),
            1,
            SqlRequest.DefaultStepBudget,
            ForeignKeysOff: false
        );
        byte[] command = TransactionCodec.Encode(head, [new TransactionCall(default) { Digest = told.Digest() }]);
        Assert.Equal("", await TestTransaction.CommitAsync(database, command));
    }

    /// <summary>An upsert that only updates creates no row, so it reserves no ID.</summary>
    [Fact]
    public async Task ARowThatWasNotInsertedNeedsNoIdAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Ids = share,
            }
        );
        transaction.Execute("INSERT INTO t(a, b) VALUES ('three', 5) ON CONFLICT(a) DO UPDATE SET b=excluded.b");
        transaction.Execute("INSERT OR IGNORE INTO t(a) VALUES ('three')");
        await database.ExecuteAsync("INSERT INTO t(a) VALUES ('theirs')");
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("3|'three'|5\n4|'theirs'|7", await database.RowsAsync("SELECT * FROM t"));
    }

    [Fact]
    public void Reserved_ids_are_released_when_no_transaction_is_open()
    {
        var ids = new GeneratedIds();
        IdShare first = ids.Open(1);
        IdShare second = ids.Open(2);
        Assert.Equal(5, first.Next("t", 4));
        Assert.Equal(6, second.Next("t", 4));
        Assert.Equal(7, first.Next("t", 5));
        first.Dispose();
        first.Dispose();

        // The second transaction does not see the first one's commit.
        Assert.Equal(8, second.Next("t", 4));
        Assert.Equal(9, second.Next("t", 8));
        Assert.Equal(1, second.Next("other", 0));
        second.Dispose();
        using IdShare third = ids.Open(3);
        Assert.Equal(5, third.Next("t", 4));
    }

    [Theory]
    [InlineData(false, 9UL, 6L)]
    [InlineData(false, 10UL, 5L)]
    [InlineData(true, 9UL, 6L)]
    [InlineData(true, 10UL, 5L)]
    public void Committed_ids_are_released_once_a_snapshot_includes_them(bool isHolder, ulong snapshot, long expected)
    {
        var ids = new GeneratedIds();
        using IdShare first = ids.Open(1, isHolder);
        first.Record("t", isHolder ? 5 : first.Next("t", 4));

        first.End(new LogIndex(10));

        using IdShare second = ids.Open(2, snapshot: new LogIndex(snapshot));
        Assert.Equal(expected, second.Next("t", 4));
    }

    [Fact]
    public void A_transaction_that_begins_after_a_holders_commit_is_applied_but_not_published_avoids_its_ids()
    {
        var ids = new GeneratedIds();
        using IdShare holder = ids.Open(1, isHolder: true);
        holder.Record("t", 5);
        ids.RecordApplied("t"u8, 5);
        using IdShare optimistic = ids.Open(2, snapshot: new LogIndex(9));

        holder.End(new LogIndex(10));

        Assert.Equal(6, optimistic.Next("t", 4));
    }

    /// <summary>
    /// Writers outside transactions take the IDs just above the highest one. The more of them there are, the larger the
    /// gap before a transaction's first ID.
    /// </summary>
    [Fact]
    public void The_id_gap_grows_only_if_it_is_too_small()
    {
        var ids = new GeneratedIds();
        for (int i = 0; i < 20; i++)
        {
            ids.RecordConflict("t");
        }

        Assert.InRange(First(1), 1 + 256, 512);
        for (ulong i = 0; i < 40; i++)
        {
            First(i);
        }

        ids.RecordConflict("t");
        Assert.InRange(First(2), 1 + 1024, 2048);
        using IdShare elsewhere = ids.Open(3);
        Assert.Equal(1, elsewhere.Next("other", 0));

        long First(ulong seed)
        {
            using IdShare share = ids.Open(seed);
            return share.Next("t", 0);
        }
    }

    /// <summary>
    /// This holds even if a transaction has cached the same statement, because another node may not have it cached.
    /// </summary>
    [Fact]
    public async Task The_graft_id_function_is_available_only_in_transactions()
    {
        await using TestDatabase database = await OpenAsync();
        using IdShare share = new GeneratedIds().Open(1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Ids = share,
            }
        );
        transaction.Execute("INSERT INTO t(a) VALUES ('x')");
        Assert.Equal("", await transaction.CommitAsync());
        string written = TestDatabase.Text(
            await database.ExecuteAsync("INSERT INTO t(a, \"id\") VALUES ('x', graft_id('t'))")
        );
        Assert.Contains(SqlErrors.Standard.ReservedFunction, written, StringComparison.Ordinal);
        Assert.Contains(
            SqlErrors.Standard.ReservedFunction,
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO t(a) VALUES (graft_id('t'))")),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "no such function",
            TestDatabase.Text(await database.QueryAsync("SELECT graft_id('t')")),
            StringComparison.Ordinal
        );
    }

    private async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync(Mode);
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);
        return database;
    }
}
