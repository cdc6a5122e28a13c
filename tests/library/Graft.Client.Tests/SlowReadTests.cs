using System.Text;
using Graft.Tests;

namespace Graft.Client.Tests;

/// <summary>A slow read may use the whole timeout, but a node that can't serve the read may not.</summary>
public sealed class SlowReadTests
{
    private readonly List<string> _started = [];
    private int _running;

    [Theory]
    [InlineData(1, 6)]
    [InlineData(1, 9.9)]
    [InlineData(3, 6)]
    [InlineData(3, 9.9)]
    public void A_slow_read_returns_as_soon_as_the_first_node_finishes(int nodes, double seconds) =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, _ => seconds, nodes);
            TimeSpan began = world.World.Time.Elapsed;

            string servedBy = await QueryAsync(client);

            Assert.Equal("a", servedBy);
            Assert.Equal(seconds, (world.World.Time.Elapsed - began).TotalSeconds, 0.05);
            Assert.Distinct(_started);
            await AssertNoQueryRunsAsync(world);
        });

    [Fact]
    public void A_read_that_takes_less_than_half_of_the_timeout_runs_on_one_node() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static _ => 4.9);

            await QueryAsync(client);

            Assert.Equal(["a"], _started);
        });

    [Fact]
    public void A_read_whose_deadline_has_passed_is_not_sent() =>
        MemoryCluster.Play(async world =>
        {
            await (await StartAsync(world, static _ => 0, nodes: 1)).DisposeAsync();
            await using var client = new GraftClient(
                new ClientOptions { Seeds = [MemoryCluster.At("a")] },
                new ClientSeams
                {
                    Network = world.Network.At("late"),
                    Time = new TickingTime(world.World.Time),
                    Seed = 1,
                }
            );
            await client.AskAsync();

            await Assert.ThrowsAsync<ReadFailedException>(async () =>
                await client.QueryAsync(
                    "x"u8.ToArray(),
                    ReadConsistency.Local,
                    TimeSpan.FromTicks(1),
                    CancellationToken.None
                )
            );

            await AssertNoQueryRunsAsync(world);
            Assert.Empty(_started);
        });

    [Fact]
    public void A_slow_read_bound_to_one_node_runs_once() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static _ => 9);

            await QueryAsync(client, ReadConsistency.LocalAt(world.Nodes["b"].Id));

            Assert.Equal(["b"], _started);
        });

    [Fact]
    public void A_slow_local_read_outlasts_the_outage_timeout_without_a_quorum() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static _ => 9);
            await LoseQuorumAsync(world, client);

            Assert.Equal("a", await QueryAsync(client, ReadConsistency.Local));
        });

    [Fact]
    public void An_outage_that_has_ended_does_not_fail_a_slow_read() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static _ => 9);
            await LoseQuorumAsync(world, client);
            await world.StartAsync("b");
            await world.SettleAsync();

            Assert.Equal("a", await QueryAsync(client));
        });

    [Theory]
    [InlineData]
    [InlineData("b", "c")]
    [InlineData("b", "c", "client")]
    public void A_stuck_or_partitioned_node_costs_at_most_half_of_the_timeout(params string[] cutFrom) =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static name => name == "a" ? 1000 : 0);
            Array.ForEach(cutFrom, host => world.Network.Cut("a", host));
            TimeSpan began = world.World.Time.Elapsed;

            string[] servedBy = [await QueryAsync(client), await QueryAsync(client)];

            Assert.DoesNotContain("a", servedBy);
            Assert.InRange((world.World.Time.Elapsed - began).TotalSeconds, 0, 5.1);
            await AssertNoQueryRunsAsync(world);
        });

    [Fact]
    public void Reads_avoid_a_stuck_leader_although_it_still_reports_that_it_leads() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static name => name == "a" ? 1000 : 0);

            for (int i = 0; i < 50; i++)
            {
                await QueryAsync(client);
                await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
            }

            Assert.Single(_started, "a");
        });

    [Fact]
    public void A_node_is_tried_again_if_the_connection_of_an_overdue_attempt_is_lost() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, _ => _started.Count == 1 ? 1000 : 0, nodes: 1);
            Task<string> read = QueryAsync(client);
            await world.World.DelayAsync(TimeSpan.FromSeconds(6));

            world.Network.Reset("client", "a");

            Assert.Equal("a", await read);
        });

    [Fact]
    public void A_query_that_fails_late_reports_its_own_error() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static _ => 8);

            await Assert.ThrowsAsync<QueryFailedException>(() =>
                client.QueryAsync("fail"u8.ToArray(), default, default, CancellationToken.None).AsTask()
            );
        });

    [Fact]
    public void Canceling_a_read_cancels_all_of_its_attempts() =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static _ => 1000);
            using var source = new CancellationTokenSource(TimeSpan.FromSeconds(8), world.World.Time);

            OperationCanceledException canceled = await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
                client.QueryAsync("slow"u8.ToArray(), default, default, source.Token).AsTask()
            );

            Assert.Equal(source.Token, canceled.CancellationToken);
            await AssertNoQueryRunsAsync(world);
        });

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 10)]
    [InlineData(3, 1)]
    [InlineData(3, 10)]
    public void A_read_that_exceeds_the_timeout_is_reported_as_a_timeout(int nodes, int seconds) =>
        MemoryCluster.Play(async world =>
        {
            await using GraftClient client = await StartAsync(world, static _ => 11, nodes);
            TimeSpan began = world.World.Time.Elapsed;

            ReadFailedException failed = await Assert.ThrowsAsync<ReadFailedException>(() =>
                QueryAsync(client, timeout: TimeSpan.FromSeconds(seconds))
            );

            Assert.Equal(RejectReason.TimedOut, failed.Reason);
            Assert.StartsWith($"The read timed out after {seconds} s", failed.Message, StringComparison.Ordinal);
            Assert.Contains("increase the timeout", failed.Message, StringComparison.Ordinal);
            Assert.Equal(seconds, (world.World.Time.Elapsed - began).TotalSeconds, 0.05);
            await AssertNoQueryRunsAsync(world);
        });

    private static async Task<string> QueryAsync(
        GraftClient client,
        ReadConsistency consistency = default,
        TimeSpan timeout = default
    )
    {
        QueryResult result = await client.QueryAsync("slow"u8.ToArray(), consistency, timeout, CancellationToken.None);
        return Encoding.UTF8.GetString(result.Answer.Span);
    }

    private static async Task LoseQuorumAsync(MemoryCluster world, GraftClient client)
    {
        await world.StopAsync("b");
        await world.StopAsync("c");
        await world.World.DelayAsync(TimeSpan.FromSeconds(10));
        ReadFailedException failed = await Assert.ThrowsAsync<ReadFailedException>(() => client.AskAsync());
        Assert.Equal(RejectReason.NoQuorum, failed.Reason);
    }

    // Returns a client that tries node "a" first and has the default timeout of 10 s.
    private async Task<GraftClient> StartAsync(MemoryCluster world, Func<string, double> seconds, int nodes = 3)
    {
        world.Around = (name, machine) => new SlowMachine(name, machine, token => RunAsync(name, token));
        await (nodes == 1 ? world.StartAsync("a") : (Task)world.StartThreeAsync());
        GraftClient client = world.Client(
            "client",
            static options => options with { OutagePatience = TimeSpan.FromSeconds(1) },
            "a"
        );
        await client.AskAsync();
        return client;

        async Task RunAsync(string name, CancellationToken cancellation)
        {
            _started.Add(name);
            _running++;
            try
            {
                await Task.Delay(TimeSpan.FromSeconds(seconds(name)), world.World.Time, cancellation);
            }
            finally
            {
                _running--;
            }
        }
    }

    private async Task AssertNoQueryRunsAsync(MemoryCluster world)
    {
        await world.World.DelayAsync(TimeSpan.FromMilliseconds(20));
        Assert.Equal(0, _running);
    }

    // As on a real machine, consecutive timestamps differ.
    private sealed class TickingTime(TimeProvider inner) : TimeProvider
    {
        private long _ticks;

        public override long TimestampFrequency => inner.TimestampFrequency;

        public override long GetTimestamp() => inner.GetTimestamp() + ++_ticks;

        public override DateTimeOffset GetUtcNow() => inner.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            inner.CreateTimer(callback, state, dueTime, period);
    }

    private sealed class SlowMachine(string name, TestMachine inner, Func<CancellationToken, Task> run) : IStateMachine
    {
        public ValueTask ApplyAsync(CommandBatch batch) => inner.ApplyAsync(batch);

        public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(
            ReadOnlyMemory<byte> query,
            CancellationToken cancellation
        )
        {
            await (query.IsEmpty ? Task.CompletedTask : run(cancellation));
            return query.Span.SequenceEqual("fail"u8)
                ? throw new InvalidOperationException("The query failed.")
                : Encoding.UTF8.GetBytes(name);
        }

        public ValueTask<IStateImage> CaptureAsync() => inner.CaptureAsync();

        public ValueTask RestoreAsync(Stream image) => inner.RestoreAsync(image);
    }
}
