namespace Graft.Sqlite.Tests;

/// <summary>Tests interactive transactions: calls run on a copy, and every node replays them at commit.</summary>
public class TransactionTests : BothModesTests
{
    private const string Accounts =
        "CREATE TABLE account(id INTEGER PRIMARY KEY, owner TEXT, balance INTEGER);"
        + "INSERT INTO account VALUES (1, 'ada', 100), (2, 'bob', 50), (3, 'eve', 7);"
        + "CREATE TABLE note(id INTEGER PRIMARY KEY, text)";

    private const string Deferred =
        "CREATE TABLE parent(id INTEGER PRIMARY KEY);"
        + "CREATE TABLE child(p REFERENCES parent DEFERRABLE INITIALLY DEFERRED)";

    [Fact]
    public async Task A_transaction_commits_atomically()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        Assert.Equal("100", transaction.Execute("SELECT balance FROM account WHERE id=1"));
        Assert.False(transaction.Run.HasWritten);
        Assert.Equal("changed 1 last 0", transaction.Execute("UPDATE account SET balance=balance-10 WHERE id=1"));
        Assert.Equal("changed 1 last 0", transaction.Execute("UPDATE account SET balance=balance+10 WHERE id=2"));
        Assert.Equal(
            "changed 1 last 1",
            transaction.Execute("INSERT INTO note(text) VALUES (?)", SqlValue.FromText("moved 10"))
        );
        Assert.Equal("90\n60\n7", transaction.Execute("SELECT balance FROM account ORDER BY id"));
        Assert.True(transaction.Run.HasWritten);
        Assert.Equal("100\n50\n7", await database.RowsAsync("SELECT balance FROM account ORDER BY id"));

        Assert.Equal("", await transaction.CommitAsync());

        Assert.Equal("90\n60\n7", await database.RowsAsync("SELECT balance FROM account ORDER BY id"));
        Assert.Equal("'moved 10'", await database.RowsAsync("SELECT text FROM note"));
    }

    /// <summary>Another client's write has changed a result that this client received.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT balance FROM account WHERE id=1", "UPDATE account SET balance=99 WHERE id=1")]
    [InlineData("SELECT id FROM account WHERE balance BETWEEN 20 AND 200", "INSERT INTO account VALUES (9, 'new', 30)")]
    [InlineData("SELECT id FROM account WHERE balance BETWEEN 20 AND 200", "DELETE FROM account WHERE id=2")]
    [InlineData("SELECT sum(balance) FROM account", "UPDATE account SET balance=8 WHERE id=3")]
    [InlineData("SELECT count(*) FROM account WHERE owner='ada'", "UPDATE account SET owner='ada' WHERE id=3")]
    [InlineData("UPDATE account SET owner='x' WHERE balance > 20", "UPDATE account SET balance=8 WHERE id=2")]
    [InlineData("SELECT * FROM note", "ALTER TABLE note ADD COLUMN more")]
    [InlineData("INSERT INTO note VALUES (5, 'mine')", "INSERT INTO note VALUES (5, 'theirs')")]
    [InlineData("INSERT INTO note(text) SELECT 'mine'", "INSERT INTO note(text) VALUES ('theirs')")]
    [InlineData("INSERT INTO absent VALUES (1)", "CREATE TABLE absent(a)")]
    [InlineData("SELECT name FROM sqlite_master", "CREATE INDEX i ON note(text)")]
    public async Task A_result_that_changed_before_the_commit_is_a_conflict(string mine, string theirs)
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("UPDATE account SET owner='changed' WHERE id=1 AND 0");
        transaction.Execute(mine);
        transaction.Execute("INSERT INTO note VALUES (77, 'last')");
        Assert.Null((await database.ExecuteAsync(theirs)).FirstFailure);
        UInt128 before = await database.DigestAsync();

        string answer = await transaction.CommitAsync();

        Assert.StartsWith("517: conflict: ", answer, StringComparison.Ordinal);
        Assert.Contains("the result of call 2 of 3", answer, StringComparison.Ordinal);
        Assert.Equal(before, await database.DigestAsync());
        Assert.Null((await database.ExecuteAsync("INSERT INTO note(id, text) VALUES (78, 'goes on')")).FirstFailure);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT balance FROM account WHERE id=1", "UPDATE account SET balance=99 WHERE id=2")]
    [InlineData("SELECT balance > 10 FROM account WHERE id=1", "UPDATE account SET balance=99 WHERE id=1")]
    [InlineData("SELECT max(balance) FROM account", "UPDATE account SET balance=8 WHERE id=3")]
    [InlineData("UPDATE account SET balance=balance+1 WHERE id=1", "UPDATE account SET balance=99 WHERE id=1")]
    [InlineData("SELECT id, owner FROM account", "ALTER TABLE account ADD COLUMN more")]
    [InlineData("SELECT id FROM account WHERE owner='ada'", "CREATE INDEX i ON account(owner)")]
    [InlineData("SELECT id FROM account WHERE owner='ada'", "ANALYZE")]
    [InlineData("INSERT INTO note VALUES (5, 'mine')", "INSERT INTO note VALUES (6, 'theirs')")]
    public async Task Changes_the_client_did_not_observe_do_not_conflict(string mine, string theirs)
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute(mine);
        transaction.Execute("UPDATE account SET owner='done' WHERE id=3");
        Assert.Null((await database.ExecuteAsync(theirs)).FirstFailure);

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("'done'", await database.RowsAsync("SELECT owner FROM account WHERE id=3"));
    }

    [Fact]
    public async Task AnAnswerThatWouldBeTooLongNowIsAConflictAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO account VALUES (9, 'new', 1)");
        transaction.Execute(TestDatabase.Request("SELECT text FROM note") with { AnswerBytesMax = 300 });
        await database.ExecuteAsync("INSERT INTO note VALUES (1, hex(zeroblob(200)))");
        Assert.Contains("the result of call 2 of 2", await transaction.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("3", await database.RowsAsync("SELECT count(*) FROM account"));
    }

    [Fact]
    public async Task AFailedStatementLeavesTheTransactionOpenAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO note VALUES (1, 'first')");
        Assert.StartsWith(
            "error 1555: ",
            transaction.Execute("INSERT INTO note VALUES (2, 'x'), (1, 'again')"),
            StringComparison.Ordinal
        );
        Assert.StartsWith("error 1: ", transaction.Execute("SELECT nonsense"), StringComparison.Ordinal);

        // By default a call continues with the next item. With AllOrNothing it stops there but undoes nothing.
        Assert.EndsWith(
            "\nchanged 1 last 3",
            transaction.Execute(
                TestDatabase.Items("INSERT INTO note VALUES (1, 'x'); INSERT INTO note VALUES (3, 'third')")
            ),
            StringComparison.Ordinal
        );
        string[] texts = ["INSERT INTO note VALUES (4, 'fourth')", "nonsense", "DELETE FROM note"];
        SqlRequest stops = new([.. texts.Select(static sql => new SqlStatement(sql))]) { AllOrNothing = true };
        Assert.DoesNotContain("changed 3", transaction.Execute(stops), StringComparison.Ordinal);

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("1|'first'\n3|'third'\n4|'fourth'", await database.RowsAsync("SELECT * FROM note"));
    }

    [Fact]
    public async Task SavepointsWorkAsInSqliteAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO note VALUES (1, 'kept')");
        Assert.Equal("changed 0 last 1", transaction.Execute("SAVEPOINT s"));
        transaction.Execute(
            "INSERT INTO note VALUES (2, 'undone'); CREATE TABLE undone(a); INSERT INTO undone VALUES (1)"
        );
        transaction.Execute("savepoint \"inner\"; DELETE FROM note");
        Assert.Equal("changed 0 last 1", transaction.Execute("ROLLBACK TO s"));
        Assert.Equal("error 1: no such table: undone", transaction.Execute("SELECT * FROM undone"));
        Assert.Equal("error 1: no such savepoint: inner", transaction.Execute("RELEASE inner"));
        transaction.Execute("CREATE TABLE undone(b, c); INSERT INTO undone VALUES (2, 3)");
        Assert.Equal("changed 0 last 1", transaction.Execute("RELEASE s"));
        Assert.Equal("error 1: no such savepoint: s", transaction.Execute("RELEASE s"));
        transaction.Execute("SAVEPOINT left_open; INSERT INTO note VALUES (4, 'kept too')");

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("1|'kept'\n4|'kept too'", await database.RowsAsync("SELECT * FROM note"));
        Assert.Equal("2|3", await database.RowsAsync("SELECT * FROM undone"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SAVEPOINT graft_entry", "are reserved for Graft")]
    [InlineData("RELEASE graft_entry", "are reserved for Graft")]
    [InlineData("ROLLBACK TO Graft_Entry", "are reserved for Graft")]
    [InlineData("BEGIN", "cannot start a transaction within a transaction")]
    [InlineData("COMMIT", "must be sent on their own")]
    [InlineData("ROLLBACK", "must be sent on their own")]
    [InlineData("VACUUM", "can't run in a transaction")]
    [InlineData("ATTACH 'x' AS x", "ATTACH")]
    [InlineData("SELECT * FROM _graft_row", "are reserved for Graft")]
    public async Task Statements_that_could_break_out_of_the_entry_are_rejected(string sql, string why)
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO note VALUES (1, 'kept')");
        Assert.Contains(why, transaction.Execute(sql), StringComparison.Ordinal);
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("1|'kept'", await database.RowsAsync("SELECT * FROM note"));
    }

    /// <summary>A request tracks its savepoints, so it must not reuse a statement cached for a transaction.</summary>
    [Fact]
    public async Task A_request_still_tracks_its_savepoints_after_a_transaction()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("SAVEPOINT s");
        transaction.Execute("INSERT INTO note VALUES (1, 'kept')");
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Contains(
            Newest.AbortsFailedTransactions
                ? SqlErrors.SavepointWithoutRelease
                : SqlErrors.Standard.SavepointNotAllowed,
            TestDatabase.Text(await database.ExecuteAsync("SAVEPOINT s")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Deferred_foreign_keys_are_checked_at_commit()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(Deferred);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        Assert.Equal("changed 1 last 1", transaction.Execute("INSERT INTO child VALUES (5)"));
        Assert.Equal(ResultCode.ConstraintForeignKey, transaction.Run.WhyNotCommit()!.Code);
        Assert.True(transaction.Run.IsOpen);
        transaction.Execute("INSERT INTO parent VALUES (5)");
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("5", await database.RowsAsync("SELECT p FROM child"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("UPDATE child SET p=x.a FROM found AS x WHERE p=-1")]
    [InlineData("UPDATE OR ABORT child SET p=x.a FROM found AS x WHERE p=-1")]
    [InlineData("SELECT * FROM found WHERE found MATCH '\"'")]
    [InlineData("INSERT INTO found(found) VALUES ('nonsense')")]
    [InlineData("INSERT INTO strict VALUES (1), ('one')")]
    public async Task A_later_statement_does_not_clear_a_deferred_violation(string sql)
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(
            $"{Deferred}; CREATE VIRTUAL TABLE found USING fts5(a); CREATE TABLE strict(a INT) STRICT"
        );
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("REPLACE INTO child VALUES (5)");
        transaction.Execute(sql);

        Assert.Equal(ResultCode.ConstraintForeignKey, transaction.Run.WhyNotCommit()?.Code);
    }

    /// <summary>
    /// No call reads the parent row and the key is deferred, so only the commit can detect the violation.
    /// </summary>
    [Fact]
    public async Task AParentThatIsGoneAtTheCommitIsAConflictAsync()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync($"{Deferred}; INSERT INTO parent VALUES (5)");
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO child VALUES (5)");
        await database.ExecuteAsync("DELETE FROM parent");
        Assert.Contains("the result of COMMIT", await transaction.CommitAsync(), StringComparison.Ordinal);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM child"));
    }

    [Fact]
    public async Task ForeignKeysMayBeOffForAMigrationAsync()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE parent(id INTEGER PRIMARY KEY); CREATE TABLE child(p REFERENCES parent ON DELETE CASCADE); "
                + "INSERT INTO parent VALUES (5); INSERT INTO child VALUES (5)"
        );
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, static head =>
            head with
            {
                ForeignKeysOff = true,
            }
        );
        transaction.Execute(
            "PRAGMA foreign_keys=ON; CREATE TABLE next(id INTEGER PRIMARY KEY, more); INSERT INTO next(id) SELECT id "
                + "FROM parent"
        );
        transaction.Execute("DELETE FROM parent");
        Assert.Contains(
            "rows in child would reference missing rows in parent (new violations: 1)",
            transaction.Run.WhyNotCommit()!.Message,
            StringComparison.Ordinal
        );
        transaction.Execute("DROP TABLE parent; ALTER TABLE next RENAME TO parent");
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("5", await database.RowsAsync("SELECT p FROM child"));

        // Foreign keys are enforced again afterwards.
        Assert.StartsWith(
            "error 787",
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO child VALUES (6)")),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// When a later call needs a larger value limit, all calls are rerun on the copy, transparently to the client.
    /// </summary>
    [Fact]
    public async Task A_transaction_continues_when_a_call_needs_longer_values()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        string drawn = transaction.Execute("INSERT INTO note VALUES (1, random()) RETURNING text");
        transaction.Execute("SAVEPOINT s");
        Assert.Equal(
            "20000",
            transaction.Execute("INSERT INTO note VALUES (2, hex(zeroblob(10000))) RETURNING length(text)")
        );
        transaction.Execute("ROLLBACK TO s");
        Assert.Equal(
            "1000000",
            transaction.Execute("INSERT INTO note VALUES (3, hex(zeroblob(500000))) RETURNING length(text)")
        );
        Assert.Equal(drawn, transaction.Execute("SELECT text FROM note WHERE id=1"));
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal($"{drawn}\n'{new string('0', 1_000_000)}'", await database.RowsAsync("SELECT text FROM note"));
    }

    /// <summary>Otherwise every call could force a rerun of all calls, on every node.</summary>
    [Fact]
    public void Later_calls_inherit_a_raised_value_limit()
    {
        using var database = new WriterDatabase();
        using var executor = new EntryExecutor(database.Writer);
        TransactionCall[] calls = [Call("SELECT 1"), Call("SELECT length(hex(zeroblob(10000)))"), Call("SELECT 1")];
        var head = new TransactionHead(TestDatabase.Start, 1, SqlRequest.DefaultStepBudget, ForeignKeysOff: false);
        database.Writer.Begin();

        Assert.Equal(CallEnd.Done, RecordedCalls.Run(executor.Calls, head, calls, isAgain: false, out _));

        Assert.Equal("0 2 2", string.Join(' ', calls.Select(static call => call.Level)));
        database.Writer.RollBack();

        static TransactionCall Call(string sql) => new(SqlCommandCodec.EncodeCall(TestDatabase.Request(sql)));
    }

    [Fact]
    public async Task AllCallsShareOneBudgetAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, static head =>
            head with
            {
                StepBudget = 50_000,
            }
        );
        const string Counts =
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT sum(i) FROM n";
        int calls = 0;
        string answer;
        do
        {
            answer = transaction.Execute(Counts);
        } while (answer == "500500" && ++calls < 10);

        Assert.InRange(calls, 1, 5);
        Assert.StartsWith(
            "refused 9: the request is too expensive: it exceeded its budget of 50000 steps",
            answer,
            StringComparison.Ordinal
        );
        Assert.False(transaction.Run.IsOpen);
        transaction.BeginAgain();
        Assert.Equal("500500", transaction.Execute(Counts));
    }

    [Theory]
    [InlineData("INSERT OR ROLLBACK INTO account VALUES (1, 'x', 1)")]
    [InlineData("INSERT INTO closed VALUES (1)")]
    public async Task AStatementThatRollsBackEndsTheTransactionAsync(string killer)
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE closed(a); CREATE TRIGGER tr BEFORE INSERT ON closed BEGIN SELECT RAISE(ROLLBACK, 'no'); "
                + "END"
        );
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO note VALUES (1, 'gone')");
        Assert.StartsWith(
            "error 1",
            transaction.Execute($"{killer}; INSERT INTO note VALUES (2, 'never')"),
            StringComparison.Ordinal
        );
        Assert.False(transaction.Run.IsOpen);
        transaction.BeginAgain();
        Assert.Equal("0", transaction.Execute("SELECT count(*) FROM note"));
    }

    /// <summary>
    /// Nothing was rolled back on the copy, but at its log position the statement rolls back the whole batch.
    /// </summary>
    [Fact]
    public async Task A_rollback_at_commit_does_not_undo_other_requests()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO note VALUES (1, 'mine')");
        transaction.Execute("INSERT OR ROLLBACK INTO account VALUES (8, 'x', 1)");
        Assert.Null(transaction.Run.WhyNotCommit());
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(
            SqlWire.Encode(TestDatabase.Request("INSERT INTO account VALUES (8, 'theirs', 2)")),
            transaction.Run.Command(),
            SqlWire.Encode(TestDatabase.Request("INSERT INTO note VALUES (3, 'behind')"))
        );
        await database.CommitAsync();
        Assert.Equal(ResultCode.BusySnapshot, SqlWire.DecodeAnswer(answers[1]).Refusal!.Code);
        Assert.Equal("'theirs'", await database.RowsAsync("SELECT owner FROM account WHERE id=8"));
        Assert.Equal("3|'behind'", await database.RowsAsync("SELECT * FROM note"));
    }

    [Fact]
    public async Task A_replay_uses_the_transactions_time_and_random_seed()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        string first = transaction.Execute(
            "INSERT INTO note VALUES (1, strftime('%Y-%m-%d %H:%M:%f', 'now') || random()) RETURNING text"
        );
        string second = transaction.Execute(
            "INSERT INTO note VALUES (2, hex(randomblob(8)) || total_changes() || changes()) RETURNING text"
        );
        Assert.Equal("1|2|2", transaction.Execute("SELECT changes(), total_changes(), last_insert_rowid()"));
        for (int i = 0; i < 5; i++)
        {
            await database.ExecuteAsync("INSERT INTO account(balance) VALUES (random())");
        }

        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal($"{first}\n{second}", await database.RowsAsync("SELECT text FROM note"));
    }

    [Theory]
    [InlineData(16 * 60, "517: conflict: the transaction began more than 15 minutes ago")]
    [InlineData(14 * 60, "")]
    [InlineData(-50, "")]
    [InlineData(-90, "1: the clock of the node where the transaction began is 8")]
    public async Task The_transactions_time_must_be_close_to_the_logs(int secondsAgo, string expected)
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
            head with
            {
                Time = head.Time.AddSeconds(-secondsAgo),
            }
        );
        transaction.Execute("INSERT INTO note VALUES (1, 'x')");
        string answer = await transaction.CommitAsync();
        Assert.StartsWith(expected, answer, StringComparison.Ordinal);
        Assert.Equal(expected.Length == 0 ? "1" : "0", await database.RowsAsync("SELECT count(*) FROM note"));
    }

    [Fact]
    public async Task AChangeOfTheSchemaIsSeenByWhatFollowsAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("CREATE TABLE made(id INTEGER PRIMARY KEY, a); CREATE VIRTUAL TABLE f USING fts5(a)");
        transaction.Execute("INSERT INTO made(a) VALUES ('one'), ('two'); INSERT INTO f SELECT a FROM made");
        transaction.Execute("ANALYZE; ALTER TABLE made RENAME COLUMN a TO b; CREATE INDEX i ON made(b)");
        Assert.Equal("2", transaction.Execute("SELECT id FROM made WHERE b='two'"));
        Assert.Equal("'one'", transaction.Execute("SELECT a FROM f WHERE f MATCH 'one'"));
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("1|'one'\n2|'two'", await database.RowsAsync("SELECT id, b FROM made"));

        // The rollback removes all of these changes from the copy.
        transaction.BeginAgain();
        Assert.Equal("error 1: no such table: made", transaction.Execute("SELECT * FROM made"));
        Assert.Equal("0", transaction.Execute("SELECT count(*) FROM sqlite_master WHERE name LIKE 'sqlite_stat%'"));
    }

    [Fact]
    public async Task Different_batching_or_a_replay_gives_the_same_result()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO note VALUES (1, random()); SELECT * FROM account");
        transaction.Execute("CREATE TABLE more(a); INSERT INTO more SELECT balance FROM account");
        byte[] command = transaction.Run.Command();
        byte[] image = await database.ImageAsync();
        ulong index = database.Index;
        ReadOnlyMemory<byte>[] commands =
        [
            SqlWire.Encode(TestDatabase.Request("INSERT INTO note VALUES (7, random())")),
            command,
            command,
            SqlWire.Encode(TestDatabase.Request("INSERT INTO more VALUES (changes()), (total_changes())")),
        ];
        ReadOnlyMemory<byte>[] together = await database.ApplyCommandsAsync(commands);
        await database.CommitAsync();

        await using TestDatabase other = await TestDatabase.OpenAsync(Mode);
        await other.RestoreAsync(image, index);
        var apart = new List<ReadOnlyMemory<byte>>();
        foreach (ReadOnlyMemory<byte> each in commands)
        {
            apart.AddRange(await other.ApplyCommandsAsync(each));
            await other.CommitAsync();
        }

        Assert.Equal(
            together.Select(static answer => Convert.ToHexString(answer.Span)),
            apart.Select(static answer => Convert.ToHexString(answer.Span))
        );
        Assert.Null(SqlWire.DecodeAnswer(together[1]).Refusal);
        Assert.Equal(ResultCode.BusySnapshot, SqlWire.DecodeAnswer(together[2]).Refusal!.Code);
        Assert.Equal(await database.DigestAsync(), await other.DigestAsync());
    }

    [Fact]
    public async Task ACommandThatIsDamagedOrUnknownIsRefusedAsync()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO note VALUES (1, 'x')");
        byte[] command = transaction.Run.Command();
        for (int length = 2; length < command.Length; length += 3)
        {
            Assert.StartsWith(
                "1: Expected",
                await TestTransaction.CommitAsync(database, command[..length]),
                StringComparison.Ordinal
            );
        }

        await using TestDatabase old = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        Assert.StartsWith(
            "1: Expected a command of a kind from 1 to 11",
            await TestTransaction.CommitAsync(old, command),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// A client can send a forged commit for a transaction that was never opened. It must not commit anything that
    /// SQLite would reject.
    /// </summary>
    [Fact]
    public async Task A_forged_commit_cannot_violate_a_foreign_key()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(Deferred);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO child VALUES (5)");
        Assert.Contains(
            "the result of COMMIT",
            await TestTransaction.CommitAsync(database, transaction.Run.Command()),
            StringComparison.Ordinal
        );
        Assert.Null((await database.ExecuteAsync("INSERT INTO note VALUES (1, 'goes on')")).FirstFailure);
    }

    private async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync(Mode);
        Assert.Null((await database.ExecuteAsync(Accounts)).FirstFailure);
        return database;
    }
}
