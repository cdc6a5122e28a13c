using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Tests writes under <c>write-time-limit</c>, in virtual time.</summary>
[Trait("Replication", "Effects")]
public sealed class TimeLimitTests
{
    private const string Endless = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

    // With a value of 100 kB, each step counts 64 times.
    private const string Expensive =
        "WITH n(i) AS (SELECT length(?) UNION ALL SELECT i + 1 FROM n LIMIT 20000) INSERT INTO o SELECT max(i) FROM n";

    private static readonly SqlValue Large = SqlValue.FromText(new string('a', 100_000));

    private readonly VirtualTime _time = new();

    [Fact]
    public async Task Time_also_replaces_the_budget_of_a_connection_with_temporary_objects()
    {
        await using TestDatabase database = await OpenAsync();
        var state = new ConnectionState { Temporary = TemporaryImage.Of([new("CREATE TABLE x(a)"u8.ToArray())]) };

        SqlAnswer[] answers = await database.ExecuteAsync(
            TestDatabase.Request(Expensive, Large) with
            {
                Connection = state,
            }
        );

        Assert.Null(answers[0].FirstFailure);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0, 60)]
    [InlineData(1, 60)]
    [InlineData(90, 90)]
    public async Task Only_the_time_in_which_others_wait_counts(int requested, int allowed)
    {
        await using TestDatabase database = await OpenAsync();
        ActivityMonitor monitor = database.Machine.Activity;
        SqlRequest request = TestDatabase.Request($"INSERT INTO o VALUES (1); {Endless}") with
        {
            TimeLimit = TimeSpan.FromSeconds(requested),
        };
        Task<SqlAnswer[]> write = Task.Run(() => database.ExecuteAsync(request));
        await Poll.UntilAsync(() => monitor.List(includesSql: false).Length == 1);

        monitor.SetQueuedWrites(true);
        Advance(allowed - 1);
        monitor.SetQueuedWrites(false);
        Advance(600);
        string before = monitor.List(includesSql: false)[0].State;
        monitor.SetQueuedWrites(true);
        await Poll.UntilAsync(() => Advance(1) && write.IsCompleted);

        Assert.Equal("running", before);
        Assert.Equal(StopReasons.TimeLimit(TimeSpan.FromSeconds(allowed)), (await write)[0].Refusal);
        await database.ExecuteAsync("INSERT INTO o VALUES (2)");
        Assert.Equal("2", await database.RowsAsync("SELECT * FROM o"));
    }

    [Fact]
    public async Task An_uploaded_script_can_ask_for_more_time()
    {
        await using TestDatabase database = await OpenAsync();
        var limit = TimeSpan.FromSeconds(90);
        long budget = WriteAllowance.Encode(SqlRequest.StepBudgetMax, limit);
        Task<SqlAnswer> load = Task.Run(() => LoadedTextTests.RunAsync(database, NameText.Bytes(Endless), 100, budget));

        database.Machine.Activity.SetQueuedWrites(true);
        await Poll.UntilAsync(() => Advance(30) && load.IsCompleted);

        Assert.Equal(StopReasons.TimeLimit(limit), (await load).Refusal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_setting_replaces_the_standard_budgets_of_writes_and_transactions()
    {
        await using TestDatabase database = await OpenAsync();
        SqlRequest request = TestDatabase.Request(Expensive, Large);

        SqlAnswer[] timed = await database.ExecuteAsync(request, request with { StepBudget = 5_000_000 });
        SqlAnswer committed = await InTransactionAsync(database, request, TimeSpan.Zero);
        SqlAnswer extended = await InTransactionAsync(database, request, TimeSpan.FromMinutes(5));
        await database.ApplyCommandsAsync(ClusterSetting.WriteTimeLimit.EncodeCommand(TimeSpan.Zero));
        SqlAnswer[] budgeted = await database.ExecuteAsync(request, request with { TimeLimit = TimeSpan.FromHours(1) });
        SqlAnswer refused = await InTransactionAsync(database, request, TimeSpan.Zero);

        Assert.All([timed[0], committed, extended, budgeted[1]], static answer => Assert.Null(answer.FirstFailure));
        Assert.Equal(ResultCode.Interrupt, timed[1].Refusal?.Code);
        Assert.All([budgeted[0], refused], static answer =>
            Assert.Contains("set write-time-limit=60s", answer.Refusal?.Message, StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("SELECT instr(?1, ?1)")]
    [InlineData("WITH a AS (SELECT ?1) SELECT replace(?1, ?1, '') FROM a")]
    public async Task A_call_that_cant_be_interrupted_keeps_its_budget(string sql)
    {
        await using TestDatabase database = await OpenAsync();

        Assert.Equal(ResultCode.Interrupt, (await database.ExecuteAsync(sql, Large)).Refusal?.Code);
    }

    [Fact]
    public async Task A_compilation_keeps_its_budget()
    {
        await using TestDatabase database = await OpenAsync();
        IEnumerable<string> doubled = Enumerable
            .Range(1, 30)
            .Select(static i => $", c{i} AS (SELECT * FROM c{i - 1} UNION ALL SELECT * FROM c{i - 1})");

        SqlAnswer answer = await database.ExecuteAsync(
            $"WITH c0 AS (SELECT 1){string.Concat(doubled)} SELECT * FROM c30"
        );

        Assert.Equal(ResultCode.Interrupt, answer.Refusal?.Code);
    }

    [Theory]
    [InlineData("BINARY", "GLOB", "*")]
    [InlineData("NOCASE", "LIKE", "%")]
    public async Task A_prefix_match_uses_an_index(string collation, string match, string rest)
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync(
            $"CREATE TABLE t(k TEXT COLLATE {collation} PRIMARY KEY); "
                + "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000) "
                + "INSERT INTO t SELECT 'k' || i || ':' FROM n"
        );
        SqlRequest Delete(int key, string end = "") =>
            TestDatabase.Request($"DELETE FROM t WHERE k {match} ?{end}", SqlValue.FromText($"k{key}:{rest}"));

        SqlAnswer[] answers =
        [
            await database.ExecuteAsync($"DELETE FROM t WHERE k {match} 'k1:{rest}'"),
            .. await database.ExecuteAsync(Delete(2), Delete(3)),
            await InTransactionAsync(database, Delete(4), TimeSpan.Zero),
        ];

        // SQLite compiles the statement again for its pattern, under the limit on values, which this name exceeds.
        SqlAnswer[] named = await database.ExecuteAsync(Delete(5, $" RETURNING 1 +{new string(' ', 5000)}1"));

        Assert.All(answers, static answer => Assert.InRange(answer.Steps, 1, 5000));
        Assert.Equal("2", TestDatabase.Text(named[0]));
        Assert.Equal("4995", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Theory]
    [InlineData(50_000, "1")]
    [InlineData(1_000_000, "error 1: LIKE or GLOB pattern too complex")]
    public async Task A_long_pattern_is_refused_only_beside_long_values(int length, string expected)
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync(
            "SELECT ? LIKE ?",
            SqlValue.FromText(new string('a', length)),
            SqlValue.FromText(new string('a', 50_000))
        );

        Assert.Equal(expected, TestDatabase.Text(answer));
    }

    [Fact]
    public async Task An_endless_call_ends_with_its_transactions_lifetime()
    {
        await using TestDatabase database = await OpenAsync();
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions { LifeMax = TimeSpan.FromSeconds(2) },
            TestContext.Current.CancellationToken
        );
        Task call = Task.Run(() =>
            transaction.CallAsync(TestDatabase.Request(Endless), 1000, CancellationToken.None).AsTask()
        );
        await Poll.UntilAsync(() => database.Machine.Activity.List(includesSql: false) is [{ State: "running" }]);

        await Poll.UntilAsync(() => Advance(1) && call.IsCompleted);

        Assert.Contains("maximum duration", call.Exception?.InnerException?.Message, StringComparison.Ordinal);
        Assert.Empty(database.Machine.Activity.List(includesSql: false));
    }

    [Fact]
    public async Task A_drop_stops_the_write_that_it_would_wait_for()
    {
        await using TestDatabase database = await OpenAsync();
        await database.ReopenAsync(static options => options with { IsNamed = true });
        Task<SqlAnswer> write = Task.Run(() => database.ExecuteAsync(Endless), TestContext.Current.CancellationToken);
        await Poll.UntilAsync(() => database.Machine.Activity.List(includesSql: false).Length > 0);

        ((ICommandGate)database.Machine).Admit(new DatabaseChange(DatabaseChangeKind.Retire).Encode());

        Assert.Equal(StopReasons.Dropped.Message, (await write).Refusal?.Message);
    }

    private static async Task<SqlAnswer> InTransactionAsync(TestDatabase database, SqlRequest request, TimeSpan limit)
    {
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions { TimeLimit = limit },
            TestContext.Current.CancellationToken
        );
        SqlAnswer answer = SqlWire.DecodeAnswer(await transaction.CallAsync(request, 1000, CancellationToken.None));
        if (answer.FirstFailure is not null)
        {
            return answer;
        }

        byte[] command = (await transaction.PrepareAsync(CancellationToken.None))!;
        Assert.Equal(limit, TransactionCodec.ReadHead(command.AsMemory(2)).TimeLimit);
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(command);
        await database.CommitAsync();
        transaction.Settle(failure: null);
        return SqlWire.DecodeAnswer(answers[0]);
    }

    private bool Advance(int seconds)
    {
        TimeSpan end = _time.Elapsed + TimeSpan.FromSeconds(seconds);
        while (_time.Elapsed < end && _time.MoveToNext() is { Count: > 0 } due)
        {
            due.ForEach(static fire => fire());
        }

        return true;
    }

    private async Task<TestDatabase> OpenAsync()
    {
        TestDatabase database = await TestDatabase.OpenAsync(
            options => options with { Inline = false, Time = _time, InitialSettings = ClusterSettings.Initial },
            agrees: false
        );
        await database.SwitchAsync(database.Machine.SwitchCommand(onlyIfNew: true));
        await database.ExecuteAsync("CREATE TABLE o(a)");
        return database;
    }
}
