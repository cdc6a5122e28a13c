namespace Graft.Server.Tests;

/// <summary>Tests how the requests of a WebSocket reach their connections.</summary>
public sealed class SocketStreamsTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_that_creates_a_temporary_table_learns_whether_a_close_follows(bool closes)
    {
        await using var connection = new ScriptedConnection();
        var budget = new MemoryBudget(1 << 20);
        var resources = new HranaResources((_, _) => connection, new NoDatabase(), budget, budget, new ServerOptions());
        var client = new HranaClient(Caller.Anybody, ("", ""), "one");
        using var permits = new SocketPermits();
        await using var streams = new SocketStreams(
            resources,
            resources.TextsFor(client),
            permits,
            TestContext.Current.CancellationToken
        );
        var text = new HranaText("CREATE TEMP TABLE parked AS SELECT * FROM t"u8.ToArray(), null);
        var create = new HranaRequest(HranaKind.Execute) { Statement = new(text, [], [], WantsRows: false) };
        using var output = new PooledBufferWriter();
        using var writer = new HranaJsonWriter(output, isSocket: true);

        streams.Take(new HranaRequest(HranaKind.OpenStream), 1, client);
        Func<HranaWriter, ValueTask> respond = streams.Take(create, 2, client).Answer;
        streams.Take(new HranaRequest(closes ? HranaKind.CloseStream : HranaKind.GetAutocommit), 3, client);
        await respond(writer);

        Assert.Equal(closes, connection.IsClosing);
    }
}
