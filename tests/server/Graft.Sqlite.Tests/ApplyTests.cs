namespace Graft.Sqlite.Tests;

public class ApplyTests : BothModesTests
{
    [Fact]
    public async Task Statements_run_and_return_results()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        SqlAnswer made = await database.ExecuteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT)");
        Assert.Equal("changed 0 last 0", TestDatabase.Text(made));
        SqlAnswer added = await database.ExecuteAsync(
            "INSERT INTO t(name) VALUES (?), (?)",
            SqlValue.FromText("ada"),
            SqlValue.FromText("bob")
        );
        Assert.Equal("changed 2 last 2", TestDatabase.Text(added));
        Assert.Equal("1|'ada'\n2|'bob'", await database.RowsAsync("SELECT id, name FROM t ORDER BY id"));
    }

    [Fact]
    public async Task Multiple_statements_run_and_consume_parameters_in_order()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        SqlAnswer answer = await database.ExecuteAsync(
            "CREATE TABLE t(a, b); INSERT INTO t VALUES (?, random()); "
                + "-- a comment\n INSERT INTO t VALUES (?, ?) RETURNING a, b;",
            SqlValue.FromInteger(1),
            SqlValue.FromInteger(2),
            SqlValue.FromBlob(new byte[] { 0, 255 })
        );
        Assert.Equal(["changed 0 last 0", "changed 1 last 1", "2|x'00ff'"], answer.Results.Select(TestDatabase.Text));
        Assert.Equal("2", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task Without_a_transaction_execution_continues_after_an_error()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        SqlAnswer answer = await database.ExecuteItemsAsync(
            "CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1); INSERT INTO t VALUES (1); INSERT INTO t VALUES (2)"
        );
        Assert.Equal(
            ["changed 0 last 0", "changed 1 last 1", "error 2067: UNIQUE constraint failed: t.a", "changed 1 last 2"],
            answer.Results.Select(TestDatabase.Text)
        );
    }

    [Theory]
    [InlineData("INSERT INTO t VALUES (1)")]
    [InlineData("INSERT INTO missing VALUES (1)")]
    [InlineData("INSRT")]
    public async Task An_atomic_request_rolls_back_on_error(string last)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1)");
        SqlAnswer answer = (
            await database.ExecuteAsync(
                new SqlRequest([
                    new SqlStatement("INSERT INTO t VALUES (2)"),
                    new SqlStatement(last),
                    new SqlStatement("INSERT INTO t VALUES (3)"),
                ])
                {
                    AllOrNothing = true,
                }
            )
        )[0];
        Assert.NotNull(answer.FirstFailure);
        Assert.Equal(2, answer.Results.Count);
        Assert.Equal("1", await database.RowsAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task ATransactionWithinARequestWorksAsInSqliteAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        await database.ExecuteAsync(
            "BEGIN; INSERT INTO t VALUES (1); ROLLBACK; BEGIN IMMEDIATE; INSERT INTO t VALUES (2); COMMIT; "
                + "INSERT INTO t VALUES (3)"
        );
        Assert.Equal("2\n3", await database.RowsAsync("SELECT a FROM t"));
        Assert.StartsWith(
            "error 1: cannot commit",
            TestDatabase.Text(await database.ExecuteAsync("COMMIT")),
            StringComparison.Ordinal
        );
        SqlAnswer open = await database.ExecuteAsync("BEGIN; INSERT INTO t VALUES (4)");
        Assert.Contains("BEGIN without COMMIT", open.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("2\n3", await database.RowsAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task A_commit_that_violates_a_deferred_key_is_not_reported_as_missing()
    {
        await using TestDatabase database = await TestDatabase.OpenSeventhAsync();
        await database.ExecuteAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p DEFERRABLE INITIALLY DEFERRED)"
        );

        SqlAnswer failed = await database.ExecuteAsync("BEGIN; INSERT INTO c VALUES (1); COMMIT");
        SqlAnswer open = await database.ExecuteAsync("BEGIN; INSERT INTO c VALUES (1)");

        Assert.Equal(ResultCode.ConstraintForeignKey, failed.Refusal!.Code);
        Assert.Equal("FOREIGN KEY constraint failed. Nothing was applied", failed.Refusal.Message);
        Assert.Contains("BEGIN without COMMIT", open.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM c"));
    }

    [Theory]
    [InlineData("INSERT OR ROLLBACK INTO t VALUES (1)")]
    [InlineData("INSERT INTO r VALUES (1)")]
    public async Task A_statement_that_rolls_back_does_not_undo_other_writes(string killer)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(
            "CREATE TABLE t(a UNIQUE); CREATE TABLE r(a); CREATE TRIGGER tr BEFORE INSERT ON r BEGIN SELECT "
                + "RAISE(ROLLBACK, 'no'); END"
        );
        SqlAnswer[] answers = await database.ExecuteAsync(
            TestDatabase.Request("INSERT INTO t VALUES (1)"),
            TestDatabase.Items($"INSERT INTO t VALUES (2); {killer}; INSERT INTO t VALUES (random() * 0 + 3)"),
            TestDatabase.Request(
                $"INSERT INTO t VALUES (4); BEGIN; INSERT INTO t VALUES (5); {killer}; "
                    + $"INSERT INTO t VALUES (6); {killer}"
            )
        );
        Assert.Equal("changed 1 last 1", TestDatabase.Text(answers[0]));
        Assert.IsType<SqlFailure>(answers[1].Results[1]);
        Assert.Equal(3, answers[1].Results.Count);
        Assert.Equal(
            Newest.AbortsFailedTransactions ? "1\n2\n3\n4" : "1\n2\n3\n4\n6",
            await database.RowsAsync("SELECT a FROM t ORDER BY a")
        );
    }

    [Fact]
    public async Task Deferred_foreign_keys_are_checked_at_the_same_points_as_in_sqlite()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p(id) DEFERRABLE INITIALLY DEFERRED)"
        );

        // A standalone statement is its own transaction.
        Assert.Equal(
            "error 787: FOREIGN KEY constraint failed",
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO c VALUES (1)"))
        );
        SqlAnswer each = await database.ExecuteItemsAsync("INSERT INTO c VALUES (1); INSERT INTO p VALUES (1)");
        Assert.Equal(
            ["error 787: FOREIGN KEY constraint failed", "changed 1 last 1"],
            each.Results.Select(TestDatabase.Text)
        );

        // In a transaction, the constraint only has to hold at commit.
        SqlAnswer together = (
            await database.ExecuteAsync(
                TestDatabase.Request("INSERT INTO c VALUES (2); INSERT INTO p VALUES (2)") with
                {
                    AllOrNothing = true,
                }
            )
        )[0];
        Assert.Null(together.FirstFailure);
        SqlAnswer between = await database.ExecuteAsync(
            "BEGIN; INSERT INTO c VALUES (3); COMMIT; INSERT INTO p VALUES (3); COMMIT"
        );
        Assert.Equal(787, Assert.IsType<SqlFailure>(between.Results[2]).Code);
        string kept = Newest.AbortsFailedTransactions ? "2" : "2\n3";
        Assert.Equal(kept, await database.RowsAsync("SELECT p FROM c ORDER BY p"));
        SqlAnswer open = (
            await database.ExecuteAsync(TestDatabase.Request("INSERT INTO c VALUES (9)") with { AllOrNothing = true })
        )[0];
        Assert.Equal(787, open.FirstFailure!.Code);
        Assert.Equal(kept, await database.RowsAsync("SELECT p FROM c ORDER BY p"));
    }

    [Fact]
    public async Task The_step_budget_aborts_an_endless_statement()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        SqlAnswer[] answers = await database.ExecuteAsync(
            TestDatabase.Request("INSERT INTO t VALUES (1)"),
            TestDatabase.Request(
                "INSERT INTO t WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT i FROM c"
            ) with
            {
                StepBudget = 100_000,
            },
            TestDatabase.Request("INSERT INTO t VALUES (2)")
        );
        Assert.Contains("100000 steps", answers[1].Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("1\n2", await database.RowsAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task An_oversized_result_rolls_back_its_request()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        SqlAnswer answer = (
            await database.ExecuteAsync(
                TestDatabase.Request("INSERT INTO t VALUES (zeroblob(1000)) RETURNING a") with
                {
                    AnswerBytesMax = 500,
                }
            )
        )[0];
        Assert.Contains("500 bytes", answer.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_commit_writes_one_data_page_and_one_metadata_page()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        var place = new StateRow(new byte[] { 1 }, new byte[52]);
        await database.CommitAsync(place);
        await database.ApplyAsync(TestDatabase.Request("INSERT INTO t VALUES (1)"));
        long before = database.Machine.WalBytes;
        await database.CommitAsync(place);
        Assert.Equal(2 * FixedSettings.PageSize, database.Machine.WalBytes - before);
    }

    [Fact]
    public async Task A_later_error_does_not_hide_an_oversized_result()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        var request = new SqlRequest([
            new SqlStatement("PRAGMA secure_delete=ON"),
            new SqlStatement("PRAGMA secure_delete=ON"),
            new SqlStatement("SELECT * FROM json_each('[')"),
        ]);
        SqlAnswer answer = (await database.ExecuteAsync(request with { AnswerBytesMax = 300 }))[0];
        Assert.Contains("300 bytes", answer.Refusal?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ARowWithTheHighestRowidIsRefusedAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        SqlAnswer answer = await database.ExecuteAsync("INSERT INTO t(rowid, a) VALUES (9223372036854775807, 1)");
        Assert.Contains("maximum rowid", answer.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    // Seed 2248 of the full-node database simulation: another statement failed the request, and the results exposed
    // rowids that differ between nodes.
    [Fact]
    public async Task A_random_rowid_never_appears_in_a_result()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        SqlRequest request = TestDatabase.Request(
            "INSERT INTO t(rowid, a) VALUES (9223372036854775807, 1); INSERT INTO t VALUES (2); "
                + "INSERT INTO nowhere VALUES (3)"
        ) with
        {
            AllOrNothing = true,
        };
        SqlAnswer answer = (await database.ExecuteAsync(request))[0];
        Assert.Contains("maximum rowid", answer.Refusal!.Message, StringComparison.Ordinal);
    }

    // Seed 71001: the nodes all rejected the request but reported different step counts.
    [Theory]
    [InlineData(
        "INSERT INTO t(rowid, a) VALUES (9223372036854775807, 1); INSERT INTO t VALUES (2); "
            + "UPDATE t SET a=3 WHERE rowid % 2"
    )]
    [InlineData("INSERT INTO t(rowid, a) VALUES (9223372036854775807, 1), (NULL, 2), (NULL, 3)")]
    public async Task The_step_count_does_not_depend_on_a_random_rowid(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync(
            "CREATE TABLE t(a); CREATE TRIGGER g AFTER INSERT ON t WHEN new.rowid % 2 BEGIN UPDATE t SET a=a + 1; END"
        );

        SqlAnswer[] answers = await database.ExecuteAsync([.. Enumerable.Repeat(TestDatabase.Request(sql), 20)]);

        Assert.Single(answers.Select(static answer => (answer.Refusal?.Message, answer.Steps)).Distinct());
    }

    [Fact]
    public async Task Malformed_commands_are_rejected()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(
            ReadOnlyMemory<byte>.Empty,
            new byte[] { 1, 1 },
            new byte[] { 9, 9, 9 },
            new byte[] { 1, 3, 0 },
            new byte[] { 1, 77 }
        );
        Assert.All(answers, static answer => Assert.NotNull(SqlWire.DecodeAnswer(answer).Refusal));
        await database.CommitAsync();
    }

    [Fact]
    public async Task State_rows_survive_a_reopen_and_uncommitted_statements_do_not()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        Assert.Empty(database.OpenedWith);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        await database.ApplyAsync(TestDatabase.Request("INSERT INTO t VALUES (1)"));
        await database.CommitAsync(
            new StateRow("k1"u8.ToArray(), "v1"u8.ToArray()),
            new StateRow("k2"u8.ToArray(), "v2"u8.ToArray())
        );
        await database.CommitAsync(new StateRow("k1"u8.ToArray(), null));
        await database.ApplyAsync(TestDatabase.Request("INSERT INTO t VALUES (2)"));
        await database.ReopenAsync();
        StateRow row = Assert.Single(database.OpenedWith);
        Assert.Equal("v2"u8, row.Value!.Value.Span);
        Assert.Equal(2UL, database.Machine.Durable.Value);
        Assert.Equal("1", await database.RowsAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task A_vacuum_that_is_replayed_after_a_crash_yields_the_same_state()
    {
        const string Gaps = "CREATE TABLE t(a); INSERT INTO t VALUES (1), (2), (3); DELETE FROM t WHERE a=1";
        await using TestDatabase healthy = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await using TestDatabase crashed = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await healthy.ExecuteAsync(Gaps);
        await crashed.ExecuteAsync(Gaps);
        ulong before = crashed.Index;
        await healthy.ExecuteAsync("VACUUM");

        await crashed.ApplyAsync(TestDatabase.Request("VACUUM"));
        await crashed.ReopenAsync();

        // The rowids are already renumbered, although the index of the VACUUM wasn't committed.
        Assert.Equal(before, crashed.Machine.Durable.Value);
        Assert.Equal("1", await crashed.RowsAsync("SELECT min(rowid) FROM t"));
        crashed.RewindTo(before);
        await crashed.ExecuteAsync("VACUUM");
        Assert.Equal(await healthy.DigestAsync(), await crashed.DigestAsync());
    }

    [Fact]
    public async Task AVacuumStandsAloneAndShrinksTheDatabaseAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (zeroblob(1000000)); DELETE FROM t");
        Assert.NotEqual("0", await database.RowsAsync("PRAGMA freelist_count"));
        Assert.True(database.Machine.StandsAlone(SqlWire.Encode(TestDatabase.Request("vacuum;"))));
        Assert.Null((await database.ExecuteAsync("VACUUM")).FirstFailure);
        Assert.Equal("0", await database.RowsAsync("PRAGMA freelist_count"));
        Assert.Contains(
            "must be the only statement",
            (await database.ExecuteAsync("SELECT 1; VACUUM")).FirstFailure!.Message,
            StringComparison.Ordinal
        );
    }
}
