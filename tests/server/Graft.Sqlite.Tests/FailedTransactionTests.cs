namespace Graft.Sqlite.Tests;

/// <summary>Tests that a failed statement never leads to half a commit (docs/internals/sqlite.md, A3).</summary>
/// <remarks>
/// In a script, <c>|</c> separates the items of a request, and a number stands for an insert of that number. A negative
/// number violates a constraint.
/// </remarks>
public sealed class FailedTransactionTests
{
    private const string Schema =
        "CREATE TABLE t(n CHECK (n > 0)); CREATE TABLE parent(id INTEGER PRIMARY KEY); "
        + "CREATE TABLE child(parent REFERENCES parent DEFERRABLE INITIALLY DEFERRED); "
        + "CREATE TABLE owned(parent REFERENCES parent); CREATE TABLE typed(n INTEGER) STRICT";

    private const string Defer = "PRAGMA defer_foreign_keys=ON; ";

    private const string Stored = "SELECT coalesce(group_concat(n, ' '), '') FROM t";

    [Theory]
    [InlineData("BEGIN|1|-1|2|COMMIT|3", "", "++-", 0)]
    [InlineData("1; BEGIN; 2; -1; 3; COMMIT|4", "1", "+++-", 1)]
    [InlineData("-1|BEGIN|1|COMMIT|BEGIN|2|-1|COMMIT", "1", "-+++++-", 4)]
    [InlineData("BEGIN|1|INSERT INTO missing VALUES (1)|2|COMMIT", "", "++-", 0)]
    [InlineData("BEGIN|1|nonsense|2|COMMIT", "", "++-", 0)]
    [InlineData("BEGIN|1|INSERT INTO t VALUES (?)|2|COMMIT", "", "++-", 0)]
    [InlineData("BEGIN|1|INSERT INTO typed VALUES (1), ('one')|2|COMMIT", "", "++-", 0)]
    [InlineData("BEGIN|1|INSERT OR FAIL INTO t VALUES (2), (-1)|COMMIT", "", "++-", 0)]
    [InlineData("1|BEGIN|2|INSERT OR ROLLBACK INTO t VALUES (-1)|3|COMMIT", "1", "+++-", 1)]
    [InlineData("1|BEGIN|2|INSERT INTO child VALUES (7)|COMMIT|3", "1", "++++-", 1)]
    [InlineData("1|BEGIN|2|BEGIN|COMMIT", "1", "+++-", 1)]
    [InlineData("1|BEGIN|2|-1", "1", "+++-", 1)]
    [InlineData("1; SAVEPOINT a; 2; -1; RELEASE a; 3", "1", "+++-", 1)]
    [InlineData("SAVEPOINT a|1|SAVEPOINT b|2|RELEASE b|-1|RELEASE a", "", "+++++-", 0)]
    [InlineData("BEGIN|1|SAVEPOINT a|-1|ROLLBACK TO a|COMMIT", "", "+++-", 0)]
    [InlineData("SAVEPOINT a|1|RELEASE b|RELEASE a", "", "++-", 0)]
    [InlineData("SAVEPOINT a|1|INSERT INTO child VALUES (7)|RELEASE a|2", "", "+++-", 0)]
    [InlineData("SAVEPOINT a|SAVEPOINT a|1|RELEASE a|-1", "", "++++-", 0)]
    [InlineData("1|PRAGMA foreign_keys=OFF|2|-1|3", "", "+++-", 0)]
    public async Task A_failure_rolls_back_its_transaction_and_stops_the_request(
        string script,
        string stored,
        string results,
        int rolledBackFrom
    )
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = (await database.ExecuteAsync(RequestOf(script)))[0];

        Assert.Equal((results, rolledBackFrom), (Describe(answer), answer.RolledBackFrom));
        Assert.Equal($"'{stored}'", await database.RowsAsync(Stored));
    }

    [Theory]
    [InlineData("1|-1|2", "1 2", "+-+")]
    [InlineData("1; -1; 2|3", "1 3", "+-+")]
    [InlineData("BEGIN; 1; COMMIT; -1; 2|3", "1 3", "+++-+")]
    [InlineData("-1; BEGIN; 1; COMMIT|2", "2", "-+")]
    [InlineData("-1; SAVEPOINT a; SAVEPOINT b; RELEASE A|2", "2", "-+")]
    [InlineData("SAVEPOINT a|1|RELEASE a|RELEASE a|2", "1 2", "+++-+")]
    [InlineData("1; -1; BEGIN|2|COMMIT", "1", "+-")]
    [InlineData("-1; SAVEPOINT a|2|RELEASE a", "", "-")]
    [InlineData("BEGIN TRANSACTON|1|COMMIT", "", "-")]
    [InlineData("START TRANSACTION|1|COMMIT", "", "-")]
    public async Task Outside_a_transaction_a_failure_ends_only_its_item_unless_it_skips_a_BEGIN(
        string script,
        string stored,
        string results
    )
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = (await database.ExecuteAsync(RequestOf(script)))[0];

        Assert.Equal((results, null), (Describe(answer), answer.RolledBackFrom));
        Assert.Equal($"'{stored}'", await database.RowsAsync(Stored));
    }

    [Theory]
    [InlineData("1|-1|2|DROP TABLE t|3", "1 2", "+-+-")]
    [InlineData("1|nonsense|2; /* old */ drop table if exists main.t; 3|4", "1 2", "+-+-")]
    [InlineData("1|ALTER TABLE t ADD m|UPDATE t SET m = x|ALTER TABLE t DROP n|2", "1", "++--")]
    [InlineData("1|-1|BEGIN|2|DROP TABLE t|COMMIT|3", "1", "+-++-")]
    [InlineData("CREATE VIRTUAL TABLE f USING fts5(x)|-1|DROP TABLE f|1", "", "+--")]
    [InlineData("DROP TABLE IF EXISTS u|CREATE TABLE u(x)|-1|DROP TABLE IF EXISTS u|1", "", "++--")]
    public async Task A_drop_after_a_failure_is_refused_and_stops_the_request(
        string script,
        string stored,
        string results
    )
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer[] answers = await database.ExecuteAsync(RequestOf(script), RequestOf("DROP TABLE typed|SELECT 1"));

        Assert.Equal((results, "++"), (Describe(answers[0]), Describe(answers[1])));
        Assert.Equal(SqlErrors.DropAfterFailure, Assert.IsType<SqlFailure>(answers[0].Results[^1]).Message);
        Assert.Equal($"'{stored}'", await database.RowsAsync(Stored));
    }

    [Theory]
    [InlineData("DROP TABLE typed|-1|1", "+-+")]
    [InlineData("-1|DROP TABLE IF EXISTS missing|DROP TABLE missing|1", "-+-+")]
    [InlineData("CREATE INDEX i ON t(n); CREATE VIEW v AS SELECT 1|-1|DROP INDEX i; DROP VIEW v", "++-++")]
    [InlineData("-1|ALTER TABLE t ADD m|ALTER TABLE t RENAME TO u", "-++")]
    public async Task Schema_changes_that_drop_no_data_after_a_failure_still_run(string script, string results)
    {
        await using TestDatabase database = await OpenAsync();

        Assert.Equal(results, Describe((await database.ExecuteAsync(RequestOf(script)))[0]));
    }

    [Theory]
    [InlineData("1|-1|DROP TABLE t|2")]
    [InlineData("CREATE TEMP TABLE u(x)|1|-1|DROP TABLE u|2")]
    public async Task In_an_interactive_transaction_a_failure_prevents_only_the_drops_of_its_call(string script)
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        string refused = transaction.Execute(RequestOf(script));
        transaction.Execute(RequestOf("DROP TABLE typed|DROP TABLE IF EXISTS u|3"));

        Assert.EndsWith(SqlErrors.DropAfterFailure, refused, StringComparison.Ordinal);
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("'1 3'", await database.RowsAsync(Stored));
    }

    [Theory]
    [InlineData("SAVEPOINT a; 1; RELEASE a", "1")]
    [InlineData("SAVEPOINT Aa; 1; ROLLBACK TO aA; 2; RELEASE SAVEPOINT \"aa\"", "2")]
    [InlineData("SAVEPOINT a; 1; SAVEPOINT b; 2; SAVEPOINT c; 3; ROLLBACK TO b; 4; RELEASE a; 5", "1 4 5")]
    [InlineData("SAVEPOINT a; 1; COMMIT; SAVEPOINT a; 2; ROLLBACK; 3", "1 3")]
    [InlineData("BEGIN; SAVEPOINT a; 1; RELEASE a; ROLLBACK; 2", "2")]
    [InlineData("SAVEPOINT a; INSERT INTO child VALUES (7); INSERT INTO parent VALUES (7); 1; RELEASE a", "1")]
    [InlineData("SAVEPOINT a; DROP TABLE t; ROLLBACK TO a; 1; RELEASE a", "1")]
    [InlineData(
        "PRAGMA writable_schema=ON; SAVEPOINT a; INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)"
            + "VALUES('table','f','f',0,'CREATE VIRTUAL TABLE f USING fts5(x)'); ROLLBACK TO a; RELEASE a; "
            + "PRAGMA writable_schema=OFF; CREATE TABLE f(x)",
        ""
    )]
    public async Task Savepoints_work_in_a_request(string script, string stored)
    {
        foreach (bool isAtomic in (bool[])[false, true])
        {
            await using TestDatabase database = await OpenAsync();

            SqlAnswer answer = (await database.ExecuteAsync(RequestOf(script) with { AllOrNothing = isAtomic }))[0];

            Assert.Null(answer.FirstFailure);
            Assert.Equal($"'{stored}'", await database.RowsAsync(Stored));
        }
    }

    [Theory]
    [InlineData("INSERT INTO child VALUES (7); SAVEPOINT a; 1; RELEASE a; INSERT INTO parent VALUES (7)", "1")]
    [InlineData(Defer + "SAVEPOINT a; 1; RELEASE a; INSERT INTO owned VALUES (7); INSERT INTO parent VALUES (7)", "1")]
    [InlineData("SAVEPOINT a; 1; INSERT INTO child VALUES (7); RELEASE a", "")]
    [InlineData(Defer + "1; INSERT INTO owned VALUES (7); BEGIN; ROLLBACK", "")]
    [InlineData(Defer + "1; INSERT INTO child VALUES (7); SAVEPOINT a; ROLLBACK", "")]
    public async Task An_atomic_request_checks_its_deferred_foreign_keys_at_its_end(string script, string stored)
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = (await database.ExecuteAsync(RequestOf(script) with { AllOrNothing = true }))[0];

        Assert.Equal(stored is "" ? ResultCode.ConstraintForeignKey : (int?)null, answer.FirstFailure?.Code);
        Assert.Equal($"'{stored}'", await database.RowsAsync(Stored));
    }

    [Theory]
    [InlineData("1|BEGIN|2", "BEGIN without COMMIT")]
    [InlineData("1|SAVEPOINT a|2|ROLLBACK TO a", "SAVEPOINT without RELEASE")]
    public async Task A_transaction_that_stays_open_rejects_only_its_own_request(string script, string error)
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer[] answers = await database.ExecuteAsync(RequestOf(script), RequestOf("RELEASE a|3"));

        Assert.StartsWith(error, answers[0].Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal("-+", Describe(answers[1]));
        Assert.Equal("'3'", await database.RowsAsync(Stored));
    }

    [Fact]
    public async Task A_text_of_a_query_stops_at_its_first_error()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.QueryAsync(
            new SqlQuery(RequestOf("SELECT 1; SELECT json('{'); SELECT 2|SELECT 3").Statements)
        );

        Assert.Equal("+-+", Describe(answer));
    }

    [Fact]
    public async Task Entries_of_rule_set_7_still_continue_after_a_failure()
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Seventh);

        SqlAnswer answer = (
            await database.ExecuteAsync(RequestOf("BEGIN; 1; -1; 2; COMMIT|SAVEPOINT a|3|DROP TABLE typed"))
        )[0];

        Assert.Equal(("++-++-++", null), (Describe(answer), answer.RolledBackFrom));
        Assert.Equal("'1 2 3'", await database.RowsAsync(Stored));
    }

    [Theory]
    [InlineData("BEGIN|1|-1|COMMIT", true, false)]
    [InlineData("PRAGMA foreign_keys=ON; BEGIN; 1; END; PRAGMA foreign_keys=ON; -- done", true, false)]
    [InlineData("SAVEPOINT a; 1; RELEASE a", true, false)]
    [InlineData("1|BEGIN|2|COMMIT", false, true)]
    [InlineData("BEGIN|1|COMMIT|1", false, true)]
    [InlineData("BEGIN; COMMIT|BEGIN; COMMIT", false, true)]
    [InlineData("1|CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT 'BEGIN'; END|2", false, false)]
    public async Task Under_rule_set_7_a_leader_makes_a_lone_transaction_atomic(
        string script,
        bool isAtomic,
        bool isUnsafe
    )
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Seventh);
        byte[] command = SqlWire.Encode(RequestOf(script) with { User = "ann" });

        ReadOnlyMemory<byte> admitted = ((ICommandGate)database.Machine).Admit(command);
        _ = database.Machine.MakeTransactionAtomic(command, out bool wasUnsafe);

        Assert.Equal(
            SqlWire.Encode(RequestOf(script) with { User = "ann", AllOrNothing = isAtomic }),
            admitted.ToArray()
        );
        Assert.Equal(isUnsafe, wasUnsafe);
    }

    private static async Task<TestDatabase> OpenAsync(SqlRules? rules = null)
    {
        TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = rules ?? RuleSets.Newest,
            }
        );
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);
        return database;
    }

    private static SqlRequest RequestOf(string script) =>
        new([
            .. script
                .Split('|')
                .Select(static item => new SqlStatement(string.Join("; ", item.Split("; ").Select(Expand)))),
        ]);

    private static string Expand(string sql) =>
        sql.All(static each => each == '-' || char.IsAsciiDigit(each)) ? $"INSERT INTO t VALUES ({sql})" : sql;

    private static string Describe(SqlAnswer answer) =>
        answer.Refusal?.Message ?? string.Concat(answer.Results.Select(static each => each is SqlFailure ? '-' : '+'));
}
