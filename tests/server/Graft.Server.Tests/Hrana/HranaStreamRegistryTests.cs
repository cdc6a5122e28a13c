using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

/// <summary>Tests how streams are kept between HTTP requests.</summary>
public sealed class HranaStreamRegistryTests : IAsyncDisposable
{
    private static readonly NodeId Own = new(0xA1);

    private readonly VirtualTime _time = new();
    private readonly ScriptedConnection _connection = new();
    private readonly HranaStreamRegistry _book;
    private readonly HranaResources _desk;

    public HranaStreamRegistryTests()
    {
        _book = new HranaStreamRegistry(Own, _time);
        var room = new MemoryBudget(1 << 20);
        _desk = new HranaResources(
            (_, _) => _connection,
            new NoDatabase(),
            room,
            room,
            new ServerOptions { HttpConnectionsMax = 4 }
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _book.DisposeAsync();
        await _connection.DisposeAsync();
    }

    [Fact]
    public async Task A_stream_that_is_left_alone_is_closed_after_a_while()
    {
        string baton = await KeepAsync();

        _time.MoveToNext().ForEach(static due => due());

        Assert.Equal(HranaStreamRegistry.IdleMax, _time.Elapsed);
        Assert.True(_connection.IsDisposed);
        Assert.Equal(0, _book.Count);
        Assert.Equal(410, Assert.Throws<HranaException>(() => _book.Take(baton, Caller.Anybody)).Status);
    }

    [Fact]
    public async Task A_request_is_not_even_examined_after_its_client_has_disconnected()
    {
        await using var stream = new HttpStream(_desk, new HranaClient(Caller.Anybody, ("", ""), ""));
        using var output = new PooledBufferWriter();
        using var writer = new HranaJsonWriter(output, isSocket: false);
        writer.BeginPipeline();
        var unbound = new HranaStatement(new HranaText("SELECT ?"u8.ToArray(), null), [], [], WantsRows: true);

        await Assert.ThrowsAsync<OperationCanceledException>(async () =>
            await stream.RespondAsync(
                new HranaRequest(HranaKind.Execute) { Statement = unbound },
                writer,
                new CancellationToken(canceled: true)
            )
        );
    }

    [Fact]
    public async Task A_stream_that_is_taken_in_time_stays_open()
    {
        HttpStream stream = _book.Take(await KeepAsync(), Caller.Anybody);

        Assert.All(_time.MoveToNext(), static due => due());
        Assert.False(_connection.IsDisposed);
        await stream.DisposeAsync();
        Assert.True(_connection.IsDisposed);
    }

    /// <summary>The first line of a cursor response contains the baton, and some clients use it immediately.</summary>
    [Fact]
    public async Task A_request_waits_for_the_end_of_a_cursor_on_its_stream()
    {
        await using var stream = new HttpStream(_desk, new HranaClient(Caller.Anybody, ("", ""), "one"));
        string baton = _book.NewBaton();
        _book.BeginCursor(baton);
        Task<HttpStream> taken = _book.TakeAsync(baton, Caller.Anybody, TestContext.Current.CancellationToken).AsTask();
        Assert.False(taken.IsCompleted);

        await _book.KeepAsync(baton, stream);
        _book.EndCursor(baton);

        Assert.Same(stream, await taken);
    }

    [Fact]
    public async Task A_request_does_not_wait_for_ever_for_a_cursor_that_nobody_reads()
    {
        await using var stream = new HttpStream(_desk, new HranaClient(Caller.Anybody, ("", ""), "one"));
        string baton = _book.NewBaton();
        _book.BeginCursor(baton);
        Task<HttpStream> early = _book.TakeAsync(baton, Caller.Anybody, TestContext.Current.CancellationToken).AsTask();

        _time.MoveToNext().ForEach(static due => due());

        Assert.Equal("STREAM_BUSY", (await Assert.ThrowsAsync<HranaException>(() => early)).Code);
        await _book.KeepAsync(baton, stream);
        _book.EndCursor(baton);
        Assert.Same(stream, await _book.TakeAsync(baton, Caller.Anybody, TestContext.Current.CancellationToken));
    }

    [Fact]
    public void Another_nodes_baton_is_distinguished_from_an_expired_one()
    {
        string other = new HranaStreamRegistry(new NodeId(0xB2), _time).NewBaton();

        string why = Assert.Throws<HranaException>(() => _book.Take(other, Caller.Anybody)).Message;

        Assert.StartsWith($"the stream is on node {new NodeId(0xB2)}", why, StringComparison.Ordinal);
    }

    /// <summary>One address may use three quarters of the stream limit.</summary>
    [Fact]
    public async Task One_client_has_no_more_streams_than_its_share()
    {
        for (int i = 0; i < 3; i++)
        {
            await KeepAsync();
        }

        await using var fourth = new HttpStream(_desk, new HranaClient(Caller.Anybody, ("", ""), "one"));

        Assert.Equal("STREAM_TOO_MANY", (await RunAsync(fourth))?.Code);
        await _book.DisposeAsync();
        Assert.Null(await RunAsync(fourth));
    }

    private async Task<string> KeepAsync()
    {
        var stream = new HttpStream(_desk, new HranaClient(Caller.Anybody, ("", ""), "one"));
        Assert.Null(await RunAsync(stream));
        string baton = _book.NewBaton();
        await _book.KeepAsync(baton, stream);
        return baton;
    }

    private static async Task<HranaError?> RunAsync(HttpStream stream)
    {
        try
        {
            var statement = new HranaStatement(new HranaText("SELECT 1"u8.ToArray(), null), [], [], WantsRows: true);
            await foreach (
                HranaEntry entry in stream.Stream.StreamAsync(
                    [new HranaStep(null, statement)],
                    TestContext.Current.CancellationToken
                )
            )
            {
                return entry.Outcome.Error;
            }

            return null;
        }
        catch (HranaException refused)
        {
            return HranaError.Of(refused);
        }
    }
}
