using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

public class NodeMemoryTests : BothModesTests
{
    private const string Shortage = "needs more memory";
    private const string Schema = "CREATE TABLE t(a); CREATE TABLE d(n); INSERT INTO d VALUES (500000)";

    // Holds 24 values of 1 MB at once.
    private static readonly string Large =
        $"SELECT length(max({string.Join(',', Enumerable.Range(0, 24).Select(static i => $"hex(zeroblob(n+{i}))"))}))"
        + " FROM d";

    // SQLite's share of this budget is 8 MiB.
    private readonly SqliteMemory _memory = new(new MemoryShares(184 << 20));

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_large_query_fails_alone_and_all_memory_is_returned()
    {
        await using (TestDatabase database = await OpenAsync())
        {
            SqlAnswer answer = await database.QueryAsync($"SELECT 7; {Large}");

            Assert.Equal("7", TestDatabase.Text(answer.Results[0]));
            Assert.Equal(MemoryErrors.Query.Message, answer.FirstFailure?.Message);
            Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM d"));
        }

        Assert.Equal((0, 1), (_memory.Used, _memory.Refusals));
    }

    [Fact]
    public async Task The_budget_stops_an_uncommitted_execution_but_never_a_committed_statement()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync($"INSERT INTO t VALUES (1); INSERT INTO t {Large}");
        await database.ExecuteAsync("INSERT INTO t VALUES (2)");

        Assert.Equal(database.ReplicatesEffects ? MemoryErrors.Write : null, answer.FirstFailure);
        Assert.Equal(database.ReplicatesEffects ? "2" : "1\n1000046\n2", await database.RowsAsync("SELECT a FROM t"));
    }

    [Fact]
    public async Task The_memory_of_a_write_is_counted_in_both_replication_modes()
    {
        await using TestDatabase database = await OpenAsync();
        long before = _memory.Used;

        // The writer's schema keeps the default value.
        await database.ExecuteAsync($"CREATE TABLE u(a DEFAULT '{new string('x', 100_000)}')");

        Assert.InRange(_memory.Used - before, 100_000, long.MaxValue);
    }

    [Fact]
    public async Task Writes_have_room_while_queries_hold_all_that_they_may()
    {
        await using TestDatabase database = await OpenAsync();
        while (_memory.TryCharge(64, own: 0, isWrite: false)) { }

        Assert.Equal(MemoryErrors.Query.Message, (await database.QueryAsync(Large)).FirstFailure?.Message);
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
        Assert.NotEmpty(await database.ImageAsync());
    }

    [Fact]
    public async Task A_budget_affects_neither_other_nodes_nor_the_shared_library()
    {
        await using TestDatabase limited = await OpenAsync();
        await using TestDatabase other = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                MemoryBytes = 1 << 30,
            }
        );
        await other.ExecuteAsync(Schema);
        long before = _memory.Used;

        Assert.Equal("1000046", await other.RowsAsync(Large));
        Assert.Equal(before, _memory.Used);
        Assert.False(SqliteLibrary.Load(null).IsMetered);
    }

    [Theory]
    [InlineData("SELECT length(hex(zeroblob(n*10))) FROM d")]
    [InlineData("SELECT zeroblob(9000000) REGEXP zeroblob(9000001)")]
    public async Task A_shortage_in_a_transaction_is_not_reported_as_a_conflict(string sql)
    {
        await using TestDatabase database = await OpenAsync(ReplicationMode.Effects);
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions(),
            Cancellation
        );

        await Assert.ThrowsAsync<TransactionRefusedException>(async () =>
            await transaction.CallAsync(TestDatabase.Request(sql), 1000, Cancellation)
        );

        Assert.Equal(MemoryErrors.Transaction, transaction.WhyBroken);
    }

    [Fact]
    public async Task Idle_transactions_give_up_their_caches_and_keep_their_changes()
    {
        await using TestDatabase database = await OpenAsync(ReplicationMode.Effects);
        List<OpenTransaction> open = [];
        for (int i = 0; i < 12; i++)
        {
            open.Add(await database.Machine.Transactions.BeginAsync(new SqlTransactionOptions(), Cancellation));
            await open[i].CallAsync(TestDatabase.Request("UPDATE d SET n=zeroblob(1000000)"), 1000, Cancellation);
        }

        foreach (OpenTransaction transaction in open)
        {
            SqlRequest read = TestDatabase.Request("SELECT length(n) FROM d");
            SqlAnswer answer = SqlAnswerCodec.Decode(await transaction.CallAsync(read, 1000, Cancellation));
            Assert.Equal("1000000", TestDatabase.Text(answer));
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("SELECT length(group_concat(hex(zeroblob(n/20)), 'x')) FROM d, json_each('[1,2,3]')")]
    [InlineData("SELECT length(json_group_array(replace(hex(zeroblob(n/20)), '0', 'ab'))) FROM d")]
    [InlineData("SELECT length(substr(printf('%.*c', n/5, 'x'), 2)) + instr(zeroblob(n/5), 'x') FROM d")]
    [InlineData("SELECT length(highlight(f, 0, hex(zeroblob(30000)), '')) FROM f('b')")]
    public async Task Wherever_memory_runs_out_a_statement_fails_or_is_correct(string select)
    {
        await using TestDatabase database = await OpenAsync();
        await database.ExecuteAsync("CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('a b c')");
        string expected = await database.RowsAsync(select);
        int written = 0;
        for (int free = 0; free < 600_000; free += 1000 + (free / 4))
        {
            await database.ExecuteAsync("SELECT 1");
            await database.QueryAsync("SELECT 1");
            SqlAnswer write = await WithFreeAsync(free, () => database.ExecuteAsync($"INSERT INTO t {select}"));
            SqlAnswer read = await WithFreeAsync(free + (1 << 20), () => database.QueryAsync(select));

            written += write.FirstFailure is null ? 1 : 0;
            Assert.Contains(Shortage, write.FirstFailure?.Message ?? Shortage, StringComparison.Ordinal);
            Assert.Contains(
                read.FirstFailure?.Message ?? TestDatabase.Text(read),
                (string[])[expected, MemoryErrors.Query.Message]
            );
        }

        Assert.NotEqual(0, _memory.Refusals);
        Assert.Equal(
            string.Join('\n', Enumerable.Repeat(expected, written)),
            await database.RowsAsync("SELECT a FROM t")
        );
    }

    [Fact]
    public async Task A_long_statement_may_use_a_large_value_if_its_memory_is_measured()
    {
        await using TestDatabase database = await OpenAsync();
        string select =
            $"SELECT length(hex(zeroblob(n))) FROM d WHERE 1 IN ({string.Join(',', Enumerable.Repeat("n/n", 2000))})";

        Assert.Equal("1000000", await database.RowsAsync(select));
        Assert.Equal(database.ReplicatesEffects, (await database.ExecuteAsync(select)).FirstFailure is null);
    }

    // Evaluating the expression would exceed the budget, or without one, the maximum length of a value.
    [Theory]
    [InlineData("ALTER TABLE d ADD COLUMN x TEXT AS (hex(zeroblob(n*100)))")]
    [InlineData(
        "ALTER TABLE d ADD COLUMN \"as(\" TEXT GENERATED ALWAYS as/**/(CAST(zeroblob(n*100) AS TEXT)||zeroblob(n*100))"
    )]
    [InlineData(
        "CREATE VIEW v AS SELECT 1 rowid, hex(zeroblob(n*100)) a FROM d;"
            + "CREATE VIRTUAL TABLE f USING fts4(a, content=v)"
    )]
    public async Task A_snapshot_and_its_restore_evaluate_no_expressions(string sql)
    {
        await using TestDatabase database = await OpenAsync();
        Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);
        string schema = await database.RowsAsync("SELECT sql FROM sqlite_master");

        await database.RestoreAsync(await database.ImageAsync(), database.Index);

        Assert.Equal(0, _memory.Refusals);
        Assert.Null(database.Machine.StructuralDamage);
        Assert.Equal(schema, await database.RowsAsync("SELECT sql FROM sqlite_master"));
    }

    [Fact]
    public async Task An_oversized_returning_clause_gets_advice_that_can_be_followed()
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync("INSERT INTO t SELECT zeroblob(n) FROM d RETURNING a");

        Assert.Contains("return only keys", answer.FirstFailure?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_heap_limit_collects_garbage_before_it_refuses_and_counts_unallocated_buffers()
    {
        var limit = new HeapLimit(1000, static collects => collects ? 300 : 900, new VirtualTime());

        using (limit.Reserve(300))
        {
            Assert.Throws<InsufficientMemoryException>(() => limit.Reserve(300));
        }

        limit.Reserve(300).Dispose();
        Assert.Equal(1, limit.Refusals);
    }

    [Fact]
    public void The_heap_limit_refuses_new_requests_before_those_in_progress()
    {
        var limit = new HeapLimit(1000, static _ => 600, new VirtualTime());

        Assert.False(limit.HasRoomFor(90, RequestStage.Arriving));
        Assert.True(limit.HasRoomFor(90));
    }

    [Fact]
    public void Refused_requests_that_are_retried_rarely_cause_a_collection()
    {
        int collections = 0;
        var limit = new HeapLimit(1000, Measure, new VirtualTime { MovesPerLook = 1 });

        for (int i = 0; i < 90; i++)
        {
            Assert.False(limit.HasRoomFor(1, RequestStage.Arriving));
        }

        Assert.Equal(10, collections);

        long Measure(bool collects)
        {
            collections += collects ? 1 : 0;
            return 900;
        }
    }

    private async Task<SqlAnswer> WithFreeAsync(long free, Func<Task<SqlAnswer>> run)
    {
        long held = _memory.Limit - _memory.Used - free;
        _memory.Charge(held);
        SqlAnswer answer = await run();
        _memory.Charge(-held);
        return answer;
    }

    private async Task<TestDatabase> OpenAsync(ReplicationMode? mode = null)
    {
        TestDatabase database = await TestDatabase.OpenAsync(mode ?? Mode, options =>
            options with
            {
                Memory = _memory,
            }
        );
        Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);
        return database;
    }
}
