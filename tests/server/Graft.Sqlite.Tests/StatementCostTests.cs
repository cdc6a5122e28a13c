using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Statement statistics are aggregated regardless of literal values.</summary>
public sealed class StatementCostTests
{
    [Theory]
    [InlineData("SELECT * FROM t WHERE a = 5 AND b='it''s'", "SELECT * FROM t WHERE a = ? AND b=?")]
    [InlineData("  SELECT 1.5e-3,\n\n x'00ff' -- why\n ;", "SELECT ?, ?")]
    [InlineData("SELECT \"a 1\", [b 2], t2.c3 /* 7 */ FROM t2", "SELECT \"a 1\", [b 2], t2.c3 FROM t2")]
    [InlineData("SELECT ?1, :name, @p2, $q3", "SELECT ?1, :name, @p2, $q3")]
    [InlineData("DELETE FROM t WHERE a IN (1, 2, 3)", "DELETE FROM t WHERE a IN (?)")]
    [InlineData("INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c')", "INSERT INTO t VALUES (?, ?)")]
    [InlineData("SELECT 'open", "SELECT ?")]
    public void Literals_are_removed_from_the_statement_shape(string sql, string shape) =>
        Assert.Equal(shape, StatementShape.Of(sql));

    [Fact]
    public void Runs_are_counted_and_measured()
    {
        var clock = new StillClock();
        var times = new StatementTimes(clock, static sort => sort());
        for (int i = 1; i <= 100; i++)
        {
            long began = times.Now;
            clock.Advance(TimeSpan.FromMilliseconds(i == 100 ? 1000 : 10));
            times.Record(Encoding.UTF8.GetBytes($"SELECT {i % 7}"), began, rows: 2, isWrite: false);
        }

        SqlStatementCost cost = Assert.Single(times.Read());

        Assert.Equal(("SELECT ?", 100, 200), (cost.Sql, cost.Count, cost.Rows));
        Assert.Equal(TimeSpan.FromMilliseconds(1990), cost.Total);
        Assert.InRange(cost.Median.TotalMilliseconds, 10, 12);
        Assert.InRange(cost.Slow.TotalMilliseconds, 10, 12);
        Assert.Equal(TimeSpan.FromSeconds(1), cost.Longest);
    }

    [Fact]
    public void Runs_are_aggregated_even_if_the_statistics_are_never_read()
    {
        var times = new StatementTimes(new StillClock(), static sort => sort());
        for (int i = 0; i < 2000; i++)
        {
            times.Record(Encoding.UTF8.GetBytes($"SELECT {i}"), times.Now, rows: 1, isWrite: false);
        }

        Assert.Equal(2000, Assert.Single(times.Read()).Count);
        Assert.Equal(0, times.Forgotten);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_read_includes_the_runs_that_another_thread_is_aggregating()
    {
        List<Thread> threads = [];
        using var started = new SemaphoreSlim(0);
        var times = new StatementTimes(new StillClock(), work =>
        {
            threads.Add(
                new Thread(() =>
                {
                    started.Release();
                    work();
                })
            );
            threads[^1].Start();
            started.Wait(TestContext.Current.CancellationToken);
        });
        string columns = string.Concat(Enumerable.Repeat(", 1", 1000));

        for (int round = 1; round <= 20; round++)
        {
            for (int i = 0; i < 100; i++)
            {
                times.Record(Encoding.UTF8.GetBytes($"SELECT {round}{i:00}{columns}"), times.Now, 1, isWrite: false);
            }

            Assert.Equal(round * 100, times.Read().Sum(static cost => cost.Count));
        }

        threads.ForEach(static thread => thread.Join());
    }

    [Fact]
    public void The_most_expensive_statements_are_kept()
    {
        var clock = new StillClock();
        var times = new StatementTimes(clock, static sort => sort());
        for (int i = 0; i < 2000; i++)
        {
            long began = times.Now;
            clock.Advance(TimeSpan.FromMilliseconds(i == 0 ? 500 : 1));
            times.Record(Encoding.UTF8.GetBytes($"SELECT a{i}"), began, rows: 0, isWrite: false);
            times.ProcessPending();
        }

        IReadOnlyList<SqlStatementCost> costs = times.Read();

        Assert.Equal(500, costs.Count);
        Assert.Contains(costs, static cost => cost.Sql == "SELECT a0");
        times.Forget();
        Assert.Empty(times.Read());
    }

    private sealed class StillClock : TimeProvider
    {
        private TimeSpan _now;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + _now;

        public override long GetTimestamp() => _now.Ticks;

        internal void Advance(TimeSpan time) => _now += time;
    }
}
