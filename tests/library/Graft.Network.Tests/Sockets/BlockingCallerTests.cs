using Graft.Consensus;
using Graft.Network.Tests.Links;
using Graft.Testing;

namespace Graft.Network.Tests.Sockets;

/// <summary>
/// Application code continues on the thread that received a response, and may block there on its next call. That call
/// must not depend on the blocked thread.
/// </summary>
public sealed class BlockingCallerTests : IDisposable
{
    private const int Rounds = 50;
    private static readonly TimeSpan Patience = HangLimit.Duration;

    private readonly CancellationTokenSource _cut = new(2 * Patience);
    private readonly TestHost _host = new();

    public void Dispose() => _cut.Dispose();

    [Fact]
    public async Task After_a_response() =>
        await ServeAsync(async server =>
        {
            await using CallConnection calls = await OpenAsync(server);
            for (int i = 0; i < Rounds; i++)
            {
                await CallAsync(calls);
                Block(CallAsync(calls));
            }
        });

    [Fact]
    public async Task After_responses_that_arrived_together() =>
        await ServeAsync(async server =>
        {
            await using CallConnection calls = await OpenAsync(server);
            for (int i = 0; i < Rounds; i++)
            {
                Task<CallReply>[] together;

                // Gathering sends the requests in one write.
                using (InlineWork.Gather())
                {
                    together = [.. Enumerable.Range(0, 8).Select(_ => CallAsync(calls))];
                }

                await together[0];
                Block(CallAsync(calls));
                Array.ForEach(together, static call => Block(call));
            }
        });

    [Fact]
    public async Task After_opening_or_closing_a_connection() =>
        await ServeAsync(async server =>
        {
            await using CallConnection other = await OpenAsync(server);
            for (int i = 0; i < Rounds; i++)
            {
                CallConnection calls = await OpenAsync(server);
                Block(CallAsync(calls));
                Block(CallAsync(other));

                await calls.DisposeAsync();
                Block(CallAsync(other));
            }
        });

    [Fact] // an in-process node collects a write's turn for its caller's thread
    public async Task After_opening_a_connection_gathered_work_runs_at_once() =>
        await ServeAsync(async server =>
        {
            await using CallConnection calls = await OpenAsync(server);
            var turn = new Turn();

            using (InlineWork.Gather())
            {
                Assert.True(InlineWork.TryAdd(turn));
            }

            Assert.True(turn.IsDone);
        });

    [Fact]
    public async Task In_a_handler_whose_caller_has_cancelled() =>
        await ServeAsync(async server =>
        {
            const ushort Waiting = 2;
            await using CallConnection calls = await OpenAsync(server);
            await using CallConnection other = await OpenAsync(server);
            var served = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var ended = new TaskCompletionSource<CallReply>(TaskCreationOptions.RunContinuationsAsynchronously);
            _host.Service = async (request, cancellation) =>
            {
                if (request.Method == Waiting)
                {
                    cancellation.Register(() => ended.SetResult(Block(CallAsync(other))));
                    served.SetResult();
                    await ended.Task;
                }

                return new CallReply(request.Method, default);
            };
            using var cancelling = new CancellationTokenSource();
            Task<CallReply> call = calls
                .CallAsync(Waiting, new GroupId(1), default, 2 * Patience, cancelling.Token)
                .AsTask();
            await served.Task;

            await cancelling.CancelAsync();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
            Assert.Equal(1, (await ended.Task.WaitAsync(Patience, _cut.Token)).Status);
        });

    // Run on the thread pool, because the test's synchronization context would prevent inline continuations.
    private async Task ServeAsync(Func<Endpoint, Task> story)
    {
        var options = new EndpointOptions
        {
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Listen = new NodeAddress("127.0.0.1", 0),
            SilenceMax = 2 * Patience,
            HelloTimeout = Patience,
        };
        await using var server = new Endpoint(
            options,
            new SocketNetwork(),
            TimeProvider.System,
            new SeededRandom(1),
            _host
        );
        await server.StartAsync(_cut.Token);
        await Task.Run(() => story(server), _cut.Token).WaitAsync(_cut.Token);
    }

    private async Task<CallConnection> OpenAsync(Endpoint server) =>
        await CallConnection.OpenAsync(
            new CallConnectionOptions
            {
                SilenceMax = 2 * Patience,
                HelloTimeout = Patience,
                ConnectTimeout = Patience,
            },
            new SocketNetwork(),
            server.ListenAddress,
            TimeProvider.System,
            _cut.Token
        );

    private static Task<CallReply> CallAsync(CallConnection calls) =>
        calls.CallAsync(1, new GroupId(1), new byte[] { 1 }, Patience, CancellationToken.None).AsTask();

#pragma warning disable VSTHRD002 // Blocking is the behavior under test.
    private static CallReply Block(Task<CallReply> call) => call.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

    private sealed class Turn : IThreadPoolWorkItem
    {
        internal bool IsDone { get; private set; }

        public void Execute() => IsDone = true;
    }
}
