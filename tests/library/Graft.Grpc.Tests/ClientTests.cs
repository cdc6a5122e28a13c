using System.Text;
using Graft.Testing;

namespace Graft.Grpc.Tests;

/// <summary>The .NET gRPC client keeps its guarantees when nodes are lost.</summary>
public sealed class ClientTests : IAsyncDisposable
{
    private readonly List<GrpcNode> _nodes = [];

    private static CancellationToken Bound => TestContext.Current.CancellationToken;

    /// <summary>
    /// The partitioned leader keeps accepting requests that it cannot commit. The next leader determines their outcome.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task Each_write_takes_effect_once_although_its_leader_is_cut_off()
    {
        const int Writers = 8;
        const int Writes = 60;
        await StartThreeAsync();
        GrpcNode leader = _nodes.Single(static node => node.Node.Group().IsElected);
        var half = new TaskCompletionSource();
        int written = 0;
        using GraftGrpcClient client = Client([leader, .. _nodes.Except([leader])]);

        Task[] writers =
        [
            .. Enumerable
                .Range(0, Writers)
                .Select(async writer =>
                {
                    for (int i = 0; i < Writes; i++)
                    {
                        await client.WriteAsync(Encode($"{writer}-{i}"), TimeSpan.FromSeconds(30), Bound);
                        if (Interlocked.Increment(ref written) == Writers * Writes / 2)
                        {
                            half.SetResult();
                        }
                    }
                }),
        ];
        await half.Task.WaitAsync(Bound);
        leader.Network.Cut();
        await Task.WhenAll(writers);

        QueryResult all = await client.QueryAsync(default, default, TimeSpan.FromSeconds(30), Bound);
        string[] applied = Encoding.UTF8.GetString(all.Answer.Span).Split(',');
        Assert.Equal(
            Enumerable.Range(0, Writers * Writes).Select(static at => $"{at / Writes}-{at % Writes}").Order(),
            applied.Order()
        );
    }

    [Fact]
    public async Task Calls_wait_until_a_node_serves()
    {
        var address = new Uri("http://127.0.0.1:1");
        GrpcNode node = await StartAsync();
        using GraftGrpcClient client = new(new GraftGrpcClientOptions { Addresses = { address, node.Address } });

        WriteResult written = await client.WriteAsync(Encode("word"), cancellation: Bound);
        QueryResult read = await client.QueryAsync(
            default,
            ReadConsistency.AtLeast(written.Index),
            cancellation: Bound
        );

        Assert.Equal("1:word", Encoding.UTF8.GetString(written.Answer.Span));
        Assert.Equal("word", Encoding.UTF8.GetString(read.Answer.Span));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_expired_session_is_replaced_by_a_new_one()
    {
        GrpcNode node = await StartAsync();
        using GraftGrpcClient client = Client(node);
        await client.WriteAsync(Encode("first"), cancellation: Bound);

        // Fill the session table. The client's session has been idle longest, so it is evicted.
        await Parallel.ForAsync(0, 16_384, Bound, async (_, _) =>
            await node.Node.Group().OpenSessionAsync(TimeSpan.FromMinutes(10))
        );
        await client.WriteAsync(Encode("second"), cancellation: Bound);

        Assert.Equal(["first", "second"], node.Machine.Applied);
    }

    [Fact]
    public async Task Rejections_and_timeouts_throw_Graft_exceptions()
    {
        GrpcNode node = await StartAsync();
        using GraftGrpcClient client = Client(node);
        byte[] large = new byte[(1 << 20) + 1];

        // An attempt that timed out would leave the outcome unknown, even if the next attempt were rejected.
        var options = new GraftGrpcClientOptions { AttemptTimeout = HangLimit.Duration };
        options.Addresses.Add(node.Address);
        using var patient = new GraftGrpcClient(options);
        RejectedException tooLarge = await Assert.ThrowsAsync<RejectedException>(async () =>
            await patient.WriteAsync(large, HangLimit.Duration, Bound)
        );
        await node.DisposeAsync();
        _nodes.Remove(node);
        var soon = TimeSpan.FromMilliseconds(200);
        RejectedException unwritten = await Assert.ThrowsAsync<RejectedException>(async () =>
            await client.WriteAsync(Encode("late"), soon, Bound)
        );
        ReadFailedException unread = await Assert.ThrowsAsync<ReadFailedException>(async () =>
            await client.QueryAsync(default, default, soon, Bound)
        );

        Assert.Equal(RejectReason.TooLarge, tooLarge.Reason);
        Assert.Equal((RejectReason.TimedOut, RejectReason.TimedOut), (unwritten.Reason, unread.Reason));
    }

    [Fact]
    public async Task Disposing_the_client_makes_the_outcome_of_a_pending_write_unknown()
    {
        GrpcNode node = await StartAsync();
        var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var client = new GraftGrpcClient(
            new GraftGrpcClientOptions
            {
                Addresses = { node.Address },
                ConfigureChannel = channel => channel.HttpHandler = new WithoutWrites(sent),
            }
        );

        Task<WriteResult> write = client.WriteAsync(Encode("word"), cancellation: Bound).AsTask();
        await sent.Task.WaitAsync(Bound);
        client.Dispose();

        await Assert.ThrowsAsync<UnknownOutcomeException>(() => write);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (GrpcNode node in _nodes)
        {
            await node.DisposeAsync();
        }
    }

    private static byte[] Encode(string text) => Encoding.UTF8.GetBytes(text);

    private static GraftGrpcClient Client(params GrpcNode[] nodes)
    {
        var options = new GraftGrpcClientOptions { AttemptTimeout = TimeSpan.FromMilliseconds(500) };
        Array.ForEach(nodes, node => options.Addresses.Add(node.Address));
        return new GraftGrpcClient(options);
    }

    private async Task<GrpcNode> StartAsync(GrpcNode? join = null)
    {
        GrpcNode node = await GrpcNode.StartAsync(join);
        _nodes.Add(node);
        return node;
    }

    private async Task StartThreeAsync()
    {
        GrpcNode founder = await StartAsync();
        await StartAsync(founder);
        await StartAsync(founder);
        foreach (GrpcNode node in _nodes)
        {
            await Poll.UntilAsync(() => node.Node.Group().Members is { IncomingVoters.Length: >= 3, IsJoint: false });
        }
    }

    /// <summary>Never responds to writes.</summary>
    private sealed class WithoutWrites(TaskCompletionSource sent) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (request.RequestUri!.AbsolutePath.EndsWith("/Write", StringComparison.Ordinal))
            {
                sent.TrySetResult();
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }

            return await base.SendAsync(request, cancellationToken);
        }
    }
}
