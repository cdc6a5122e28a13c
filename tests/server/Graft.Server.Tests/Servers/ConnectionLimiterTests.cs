using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;

namespace Graft.Server.Tests;

/// <summary>Tests that idle connections cannot lock out other clients.</summary>
public sealed class ConnectionLimiterTests
{
    private static CancellationToken Over => TestContext.Current.CancellationToken;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("")]
    [InlineData("GET /livez HTTP/1.1\r\n")]
    [InlineData("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")]
    public async Task Idle_connections_do_not_block_clients_or_joining_nodes(string begun)
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
        {
            options.HttpConnectionsMax = 20;
            TestServer.BeCalm(options);
        });
        List<Socket> open = [];
        try
        {
            for (int i = 0; i < 50; i++)
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                open.Add(socket);
                await BeginAsync(socket, server, Encoding.ASCII.GetBytes(begun));
            }

            Assert.Equal("200 ok", await server.Client.GetAsync("/livez"));
            await using TestServer joined = await TestServer.StartAsync(TestServer.BeCalm, server);
            Assert.StartsWith(
                "200 ",
                await joined.Client.PostAsync("/db/execute", """["INSERT a"]"""),
                StringComparison.Ordinal
            );
        }
        finally
        {
            open.ForEach(static socket => socket.Dispose());
        }
    }

    /// <summary>
    /// Without a shared limit, each unauthenticated connection could make the server buffer half a megabyte.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task Incomplete_request_headers_share_a_small_memory_budget()
    {
        await using TestServer server = await TestServer.StartAsync();
        byte[] begun = Encoding.ASCII.GetBytes($"GET /db/query?q={new string('x', 500_000)}");
        List<Socket> open = [];
        try
        {
            for (int i = 0; i < 150; i++)
            {
                open.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
                await BeginAsync(open[^1], server, begun);
            }

            // Closed without a response. Connections within the budget would eventually get a timeout response.
            Task<int> closed = await Task.WhenAny(open.Select(ReceiveAsync));
            Assert.Equal(0, await closed);
            Assert.Equal("200 ok", await server.Client.GetAsync("/livez"));
        }
        finally
        {
            open.ForEach(static socket => socket.Dispose());
        }

        static async Task<int> ReceiveAsync(Socket socket)
        {
            try
            {
                return await socket.ReceiveAsync(new byte[100], Over);
            }
            catch (SocketException)
            {
                return 0;
            }
        }
    }

    [Fact]
    public async Task A_request_that_is_being_served_isn_t_cut_off_for_a_new_connection()
    {
        await using TestServer server = await TestServer.StartAsync(static options =>
        {
            options.HttpConnectionsMax = 4;
            TestServer.BeCalm(options);
        });
        var gate = new TaskCompletionSource();
        server.Database.Gate = gate.Task;
        Task<string> underWay = server.Client.PostAsync("/db/execute", """["INSERT a"]""");
        await server.Database.Entered.Task;
        List<Socket> open = [];
        for (int i = 0; i < 20; i++)
        {
            open.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            await BeginAsync(open[^1], server, []);
        }

        gate.SetResult();

        Assert.StartsWith("200 ", await underWay, StringComparison.Ordinal);
        open.ForEach(static socket => socket.Dispose());
    }

    /// <summary>
    /// Otherwise a busy machine accepts connections faster than it closes them, and runs out of file descriptors.
    /// </summary>
    [Fact]
    public async Task Accepting_pauses_until_evicted_connections_have_closed()
    {
        var guests = new ConnectionLimiter(max: 1, unsettled: 1);
        var served = new Queue<TaskCompletionSource>();
        async Task ServeAsync()
        {
            var end = new TaskCompletionSource();
            served.Enqueue(end);
            await guests.ServeAsync(new DefaultConnectionContext(), _ => end.Task);
        }

        await guests.WaitAsync(Over);
        Task displaced = ServeAsync();
        await guests.WaitAsync(Over);
        Task second = ServeAsync();

        Task third = guests.WaitAsync(Over);
        Assert.False(third.IsCompleted);
        served.Dequeue().SetResult();
        await displaced;
        await third;

        served.Dequeue().SetResult();
        await second;
    }

    private static async Task BeginAsync(Socket socket, TestServer server, byte[] bytes)
    {
        try
        {
            await socket.ConnectAsync(server.Server.Address.Host, server.Server.Address.Port, Over);
            await socket.SendAsync(bytes, Over);
        }
        catch (SocketException)
        {
            // The server has already evicted this connection to admit a new one.
        }
    }
}
