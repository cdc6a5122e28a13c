using Graft.Client;
using Graft.Sqlite;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

/// <summary>Tests that expensive writes do not starve other writes, whichever protocol they arrive by.</summary>
public sealed class ExpensiveWriteSchedulerTests
{
    private const string Long = "INSERT INTO t(who) SELECT 'long' FROM (" + Count + ")";

    private const string Count =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 500000) SELECT max(i) FROM n";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("http")]
    [InlineData("http, as many steps as usual")]
    [InlineData("native")]
    public async Task Between_two_writes_that_take_long_others_have_their_turn(string way)
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(id INTEGER PRIMARY KEY, who)"]""");
        if (way.EndsWith("usual", StringComparison.Ordinal))
        {
            // With the default step budget, a write is known to be expensive only after it has run once.
            await PostAsync(server, "");
            await server.Client.PostAsync("/db/execute", """["DELETE FROM t"]""");
        }

        string budget = way == "http" ? "step_budget=100000000" : "";
        Task[] many =
        [
            .. Enumerable.Range(0, 4).Select(_ => way == "native" ? WriteAsync(server) : PostAsync(server, budget)),
        ];
        Task all = Task.WhenAll(many);
        while (!all.IsCompleted)
        {
            await server.Client.PostAsync("/db/execute", """["INSERT INTO t(who) VALUES('short')"]""");
        }

        await all;
        const string Adjacent =
            "SELECT count(*) AS n, sum(EXISTS (SELECT * FROM t b WHERE b.id=a.id+1 AND b.who='long')) AS adjacent "
            + "FROM t a WHERE who='long'";
        string counted = await server.Client.PostAsync("/db/query", $"[\"{Adjacent}\"]");
        Assert.Contains("[[4,0]]", counted, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_turn_ends_once_others_have_had_as_much_time()
    {
        var clock = new VirtualTime();
        var turns = new ExpensiveWriteScheduler(static _ => false, TimeSpan.FromMinutes(1), clock);
        var request = new SqlRequest([new SqlStatement("SELECT 1")]);
        byte[] command = SqlWire.Encode(request with { StepBudget = SqlRequest.StepBudgetMax });
        Assert.True(turns.Needs(command));
        Assert.True(turns.Needs(SqlWire.CommandAs("ada", command)));

        CancellationToken over = TestContext.Current.CancellationToken;
        IDisposable first = await turns.EnterAsync(command, null, TimeSpan.Zero, over);
        Task<IDisposable> second = turns.EnterAsync(command, null, TimeSpan.Zero, over).AsTask();
        Assert.False(turns.Needs(SqlWire.Encode(request)));
        await using (clock.CreateTimer(static _ => { }, null, TimeSpan.FromSeconds(3), Timeout.InfiniteTimeSpan))
        {
            clock.MoveToNext();
        }

        first.Dispose();
        Assert.False(second.IsCompleted);
        clock.MoveToNext().ForEach(static due => due());
        (await second).Dispose();

        Assert.Equal(TimeSpan.FromSeconds(6), clock.Elapsed);
    }

    [Fact]
    public async Task A_chunked_request_is_classified_by_its_first_chunk()
    {
        var turns = new ExpensiveWriteScheduler(static _ => false, TimeSpan.FromMinutes(1), new VirtualTime());
        List<bool> needs = [];
        foreach (long steps in new[] { SqlRequest.StepBudgetMax, SqlRequest.DefaultStepBudget })
        {
            var request = new SqlRequest([new SqlStatement(new string(' ', 600_000))]) { StepBudget = steps };
            byte[] command = SqlWire.Encode(request);
            await SqlParts.SendAsync(command, (part, isLast) =>
            {
                needs.Add(turns.Needs(part));
                return ValueTask.FromResult(new WriteResult(new((ulong)steps), new byte[] { 1, 0, 0, 0 }));
            });
        }

        Assert.Equal([false, false, false, true, false, false, false, false], needs);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_commit_keeps_its_budget_and_waits_only_if_its_transaction_took_many_steps()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using SqliteServer server = await SqliteServer.StartAsync();
        await server.Client.PostAsync("/db/execute", """["CREATE TABLE t(id INTEGER PRIMARY KEY, who)"]""");
        await using var client = new GraftClient(new ClientOptions { Seeds = [server.Server.Address] });
        var turns = new ExpensiveWriteScheduler(static _ => false, TimeSpan.FromMinutes(1), new VirtualTime());
        List<bool> needs = [];

        foreach (string first in (string[])["SELECT 1", Long, "SELECT 1"])
        {
            await using SqlTransaction transaction = await SqlTransaction.BeginAsync(
                (query, level, cancel) => client.QueryAsync(query, level, TimeSpan.FromMinutes(1), cancel),
                async (command, cancel) =>
                {
                    // The node expands a reference before it schedules the commit.
                    if (((ILockingStateMachine)server.Server.Database.Machine).Expand(command) is { } expanding)
                    {
                        command = (await expanding).Command;
                    }

                    needs.Add(turns.Needs(command));
                    Assert.Equal(SqlRequest.StepBudgetMax, SqlWire.StepBudgetOf(command, out _));
                    return await client.WriteAsync(command, TimeSpan.FromMinutes(1), cancel);
                },
                new SqlTransactionOptions { StepBudget = SqlRequest.StepBudgetMax },
                cancellation
            );
            await transaction.ExecuteAsync(new SqlRequest([new SqlStatement(first)]), cancellation);
            await transaction.ExecuteAsync(new SqlRequest([new SqlStatement("DELETE FROM t")]), cancellation);
            await transaction.CommitAsync(default, cancellation);
        }

        Assert.Equal([false, true, false], needs);
    }

    [Fact]
    public void Released_rule_sets_reject_a_commit_that_is_marked_as_cheap()
    {
        var head = new TransactionHead(DateTimeOffset.UnixEpoch, 0, 1000, ForeignKeysOff: false) { IsCheap = true };
        byte[] command = TransactionCodec.Encode(head, []);

        Assert.Throws<SqlFormatException>(() =>
            TransactionCodec.Read(command.AsMemory(2), out _, allowsCheap: RuleSets.Fourth.MarksCheapCommits)
        );
    }

    private static async Task PostAsync(SqliteServer server, string budget)
    {
        string answer = await server.Client.PostAsync($"/db/execute?timeout=60s&{budget}", $"[\"{Long}\"]");
        Assert.Contains("rows_affected", answer, StringComparison.Ordinal);
    }

    private static async Task WriteAsync(SqliteServer server)
    {
        await using var client = new GraftClient(new ClientOptions { Seeds = [server.Server.Address] });
        var request = new SqlRequest([new SqlStatement(Long)]) { StepBudget = SqlRequest.StepBudgetMax };
        WriteResult written = await client.WriteAsync(
            SqlWire.Encode(request),
            TimeSpan.FromMinutes(1),
            TestContext.Current.CancellationToken
        );
        Assert.Null(SqlWire.DecodeAnswer(written.Answer).FirstFailure);
    }
}
