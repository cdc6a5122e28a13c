using Graft.Client;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Server.Tests;

/// <summary>Tests that the node stops work that its client has abandoned.</summary>
public sealed class GivenUpCallTests
{
    private const string Endless =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

    private const string Expensive =
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000000) SELECT max(hex(i) || i) FROM n";

    // The number of queries that a node runs concurrently.
    private const int ReadersMax = 16;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_query_stops_when_its_client_cancels_or_disconnects(bool cancels)
    {
        await using GraftTestServer server = await GraftTestServer.StartAsync(cancellation: Cancellation);
        await using GraftClient other = Connect(server);
        GraftClient client = Connect(server);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        var time = TimeSpan.FromMinutes(5);
        Task[] endless = [.. Enumerable.Range(0, ReadersMax).Select(_ => AskAsync(client, Endless, time, over.Token))];

        // This query succeeds until the endless queries occupy every reader.
        await Poll.UntilAsync(async () => !await IsAnsweredAsync(other, TimeSpan.FromMilliseconds(300)));

        if (cancels)
        {
            await over.CancelAsync();
        }
        else
        {
            await client.DisposeAsync();
        }

        Assert.True(await IsAnsweredAsync(other, TimeSpan.FromSeconds(30)));
        await over.CancelAsync();
        await client.DisposeAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => Task.WhenAll(endless));
    }

    /// <summary>The statement would otherwise run for a minute or more.</summary>
    [Fact]
    public async Task A_rollback_ends_the_statement_that_runs_in_the_transaction()
    {
        await using GraftTestServer server = await GraftTestServer.StartAsync(cancellation: Cancellation);
        SqliteDatabase database = server.Server.Database;
        await using SqlTransaction transaction = await database.BeginAsync(
            new SqlTransactionOptions { StepBudget = SqlRequest.StepBudgetMax },
            cancellation: Cancellation
        );
        await transaction.ExecuteAsync(new SqlRequest([new SqlStatement("CREATE TABLE t(a)")]), Cancellation);
        Task<SqlAnswer> running = transaction
            .ExecuteAsync(new SqlRequest([new SqlStatement(Expensive)]), Cancellation)
            .AsTask();

        await transaction.RollbackAsync();

        await Assert.ThrowsAnyAsync<TransactionRefusedException>(() => running);
    }

    /// <summary>A node stops its groups before it closes its connections.</summary>
    [Fact]
    public async Task A_query_that_a_stopping_node_aborts_fails_with_a_retryable_error()
    {
        await using GraftTestServer server = await GraftTestServer.StartAsync(cancellation: Cancellation);
        await using CallConnection connection = await CallConnection.OpenAsync(
            new CallConnectionOptions(),
            new SocketNetwork(),
            server.Server.Address,
            SlowClock.WithoutStalls,
            Cancellation
        );
        byte[] query = RemoteAnswer.EncodeRead(
            new SqlQuery([new SqlStatement(Endless)]) { TimeMax = TimeSpan.FromMinutes(5) }
        );
        Task<RejectReason?> running = TenantServer.CallAsync(
            connection,
            CallMethod.Sql,
            GraftNode.DefaultGroup,
            new ReadCall(ReadConsistency.Local, query).Encode()
        );
        await Poll.UntilAsync(() => server.Server.Database.Machine.Activity.List(includesSql: false).Length > 0);

        await server.Server.Node.Runtime.StopGroupsAsync();

        Assert.Equal(RejectReason.Stopping, await running);
    }

    private static GraftClient Connect(GraftTestServer server) =>
        new(new ClientOptions { Seeds = [server.Server.Address] });

    private static async Task<bool> IsAnsweredAsync(GraftClient client, TimeSpan timeout)
    {
        try
        {
            await AskAsync(client, "SELECT 1", timeout, Cancellation);
            return true;
        }
        catch (ReadFailedException)
        {
            return false;
        }
    }

    private static async Task AskAsync(GraftClient client, string sql, TimeSpan timeout, CancellationToken cancellation)
    {
        var query = new SqlQuery([new SqlStatement(sql)]) { TimeMax = timeout };
        await client.QueryAsync(SqlWire.Encode(query), ReadConsistency.Local, timeout, cancellation);
    }
}
