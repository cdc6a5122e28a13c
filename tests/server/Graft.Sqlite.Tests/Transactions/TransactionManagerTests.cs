using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Tests how a node manages its open transactions.</summary>
public sealed class TransactionManagerTests
{
    /// <summary>
    /// The node may be busy while a transaction begins. That time must not count as client idle time.
    /// </summary>
    [Theory]
    [InlineData(600, true)]
    [InlineData(5, false)]
    public async Task A_slow_begin_is_not_idle_and_lets_others_expire(int life, bool goesOn)
    {
        var clock = new MovingClock();
        await using TestDatabase database = await TestDatabase.OpenAsync(options => options with { Time = clock });
        TransactionManager desk = database.Machine.Transactions;
        OpenTransaction first = await desk.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );
        OpenTransaction idle = await desk.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );
        await first.EndAsync();
        bool wasIdleOpen = true;
        clock.Looked = () =>
        {
            clock.Pass(TimeSpan.FromSeconds(40));
            wasIdleOpen = idle.IsOpen;
        };

        OpenTransaction slow = await desk.BeginAsync(
            new SqlTransactionOptions { LifeMax = TimeSpan.FromSeconds(life) },
            TestContext.Current.CancellationToken
        );

        Assert.False(wasIdleOpen);
        Assert.Equal(goesOn ? null : "it reached the maximum duration of 5 s", slow.WhyExpired);
        if (goesOn)
        {
            SqlRequest request = TestDatabase.Request("SELECT 1");
            ReadOnlyMemory<byte> answer = await slow.CallAsync(request, 1000, TestContext.Current.CancellationToken);
            Assert.Equal("1", TestDatabase.Text(SqlWire.DecodeAnswer(answer)));
        }

        await slow.EndAsync();
        Assert.Equal(0, database.Machine.OpenTransactions.Open);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_sort_in_a_transaction_cannot_fill_the_disk()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                TemporaryBytesMax = 8 << 20,
            }
        );
        OpenTransaction transaction = await database.Machine.Transactions.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );
        SqlRequest request = TestDatabase.Request(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 100) SELECT count(*) FROM (SELECT "
                + "randomblob(1000000) b FROM n ORDER BY b)"
        );

        ReadOnlyMemory<byte> answer = await transaction.CallAsync(request, 1000, TestContext.Current.CancellationToken);

        Assert.Contains("disk is full", TestDatabase.Text(SqlWire.DecodeAnswer(answer)), StringComparison.Ordinal);
    }

    /// <summary>
    /// An R-tree has its own statement running and finishes it only after the rollback, so SQLite keeps the read
    /// transaction open.
    /// </summary>
    [Theory]
    [InlineData("UPDATE OR ROLLBACK r SET id=7")]
    [InlineData("INSERT OR ROLLBACK INTO r VALUES (4, 1, 2)")]
    [InlineData("INSERT OR ROLLBACK INTO r VALUES (5, 3, 2)")]
    [InlineData("INSERT INTO ends VALUES (1)")]
    public async Task A_transaction_rolled_back_by_a_statement_affects_no_other(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE other(a); CREATE VIRTUAL TABLE r USING rtree(id, x0, x1); INSERT INTO r VALUES (4, 0, 1000);"
                + " CREATE TABLE ends(a); CREATE TRIGGER t AFTER INSERT ON ends BEGIN DELETE FROM r WHERE id=4;"
                + " SELECT raise(ROLLBACK, 'no'); END"
        );
        TransactionManager desk = database.Machine.Transactions;
        OpenTransaction lost = await desk.BeginAsync(
            new SqlTransactionOptions(),
            TestContext.Current.CancellationToken
        );
        Assert.Equal("changed 1 last 1", await CallAsync(lost, "INSERT INTO r VALUES (1, 1, 2)"));
        Assert.StartsWith("error", await CallAsync(lost, sql), StringComparison.Ordinal);
        await lost.EndAsync();
        await database.ExecuteAsync("INSERT INTO other VALUES (1)");

        for (int i = 0; i < 3; i++)
        {
            OpenTransaction next = await desk.BeginAsync(
                new SqlTransactionOptions(),
                TestContext.Current.CancellationToken
            );
            Assert.Equal("changed 1 last 2", await CallAsync(next, "INSERT INTO other VALUES (2)"));
            Assert.Equal("1\n2", await CallAsync(next, "SELECT a FROM other"));
            await next.EndAsync();
        }
    }

    private static async Task<string> CallAsync(OpenTransaction transaction, string sql)
    {
        ReadOnlyMemory<byte> answer = await transaction.CallAsync(
            TestDatabase.Request(sql),
            1000,
            TestContext.Current.CancellationToken
        );
        return TestDatabase.Text(SqlWire.DecodeAnswer(answer));
    }

    /// <summary>A clock that can advance while it is being read.</summary>
    private sealed class MovingClock : TimeProvider
    {
        private readonly VirtualTime _time = new();

        /// <summary>Invoked once, on the next read of the wall clock.</summary>
        internal Action? Looked { get; set; }

        public override long TimestampFrequency => _time.TimestampFrequency;

        public override DateTimeOffset GetUtcNow()
        {
            (Action? looked, Looked) = (Looked, null);
            looked?.Invoke();
            return _time.GetUtcNow();
        }

        public override long GetTimestamp() => _time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            _time.CreateTimer(callback, state, dueTime, period);

        internal void Pass(TimeSpan span)
        {
            TimeSpan end = _time.Elapsed + span;
            List<Action> due;
            while (_time.Elapsed < end && (due = _time.MoveToNext()).Count > 0)
            {
                due.ForEach(static action => action());
            }
        }
    }
}
