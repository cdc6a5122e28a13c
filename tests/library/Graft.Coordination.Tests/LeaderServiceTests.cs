using Graft.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Coordination.Tests;

/// <summary>Tests the guarantees of a leader service on simulated nodes.</summary>
public sealed class LeaderServiceTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_service_runs_on_one_node_and_fails_over_after_a_partition(ulong seed) =>
        MemoryCluster.Play(
            async world =>
            {
                Dictionary<string, Work> works = await StartAsync(world);
                await world.World.UntilAsync(() => works.Values.Any(static work => work.IsRunning), "it runs");
                (string first, Work cut) = works.Single(static work => work.Value.IsRunning);
                FencingNumber before = cut.Fence;

                world.Silence(first);
                bool wereTwo = false;
                await world.World.UntilAsync(
                    () =>
                    {
                        wereTwo |= works.Values.Count(static work => work.IsRunning) > 1;
                        return works.Any(work => work.Key != first && work.Value.IsRunning);
                    },
                    "it runs elsewhere"
                );

                Assert.False(wereTwo);
                Assert.False(cut.IsRunning);
                Assert.True(works.Values.Single(static work => work.IsRunning).Fence > before);
            },
            seed
        );

    /// <summary>The group may be active or quiesced, and the connections may be reset or just drop traffic.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(30, false)]
    [InlineData(30, true)]
    public void The_service_stops_on_a_partitioned_node_before_it_starts_elsewhere(int seconds, bool isReset)
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            MemoryCluster.Play(
                async world =>
                {
                    Dictionary<string, Work> works = await StartAsync(world);
                    await world.World.UntilAsync(() => works.Values.Any(static work => work.IsRunning), "it runs");

                    // Each seed cuts at a different point between two heartbeats.
                    await world.World.DelayAsync(TimeSpan.FromSeconds(seconds + (0.0137 * seed)));
                    (string first, Work cut) = works.Single(static work => work.Value.IsRunning);
                    bool wereTwo = false;
                    foreach (Work other in works.Values.Where(work => work != cut))
                    {
                        other.Begun = () => wereTwo |= cut.IsRunning;
                    }

                    foreach (string other in works.Keys.Where(name => name != first))
                    {
                        world.Network.Cut(first, other);
                        if (isReset)
                        {
                            world.Network.Reset(first, other);
                        }
                    }

                    await world.World.UntilAsync(
                        () => works.Any(work => work.Key != first && work.Value.IsRunning),
                        "it runs elsewhere"
                    );
                    Assert.False(wereTwo, $"Two nodes worked at a time in story {seed}.");
                },
                seed
            );
        }
    }

    [Fact]
    public void The_service_restarts_with_backoff_after_an_exception() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, Work> works = await StartAsync(world);
            await world.World.UntilAsync(() => works.Values.Any(static work => work.IsRunning), "it runs");
            Work work = works.Values.Single(static work => work.IsRunning);
            work.Fails = true;
            work.End();

            await world.World.DelayAsync(TimeSpan.FromSeconds(20));

            // Restarts after 1, 3, 7 and 15 seconds.
            Assert.Equal(5, work.Fences.Count);
            Assert.Equal(work.Fences.Order(), work.Fences);
            Assert.Equal(5, work.Fences.Distinct().Count());
        });

    [Fact]
    public void Completed_work_is_not_restarted_under_the_same_leader() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, Work> works = await StartAsync(world);
            await world.World.UntilAsync(() => works.Values.Any(static work => work.IsRunning), "it runs");
            Work work = works.Values.Single(static work => work.IsRunning);

            work.End();
            await world.World.DelayAsync(TimeSpan.FromMinutes(5));

            Assert.Single(work.Fences);
            Assert.DoesNotContain(works.Values, static work => work.IsRunning);
        });

    [Fact]
    public void A_host_that_stops_ends_the_work_first() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, Work> works = await StartAsync(world);
            await world.World.UntilAsync(() => works.Values.Any(static work => work.IsRunning), "it runs");
            Work work = works.Values.Single(static work => work.IsRunning);

            await work.Host!.StopAsync(CancellationToken.None);

            Assert.False(work.IsRunning);
        });

    [Fact]
    public void A_service_that_is_added_twice_runs_once()
    {
        IServiceCollection services = new ServiceCollection()
            .AddLeaderService<Work>()
            .AddLeaderService<Other>()
            .AddLeaderService<Work>();

        Type[] hosts =
        [
            .. from service in services
            where service.ServiceType == typeof(IHostedService)
            let host = service.ImplementationType
            where host?.IsGenericType == true
            select host.GenericTypeArguments[0],
        ];
        Assert.Equal([typeof(Work), typeof(Other)], hosts);
    }

    private static async Task<Dictionary<string, Work>> StartAsync(MemoryCluster world)
    {
        world.Others = static (_, group) => GraftCoordination.MachineOf(group);
        await world.StartThreeAsync();
        Dictionary<string, Work> works = [];
        foreach ((string name, GraftNode node) in world.Nodes)
        {
            var work = new Work();
            work.Host = new LeaderServiceHost<Work>(
                work,
                GraftCoordination.Of(node, world.World.Time),
                NullLogger<Work>.Instance
            );
            await work.Host.StartAsync(CancellationToken.None);
            works.Add(name, work);
        }

        return works;
    }

    private sealed class Other : LeaderService
    {
        protected internal override Task ExecuteAsync(LeaderTerm term, CancellationToken ended) => Task.CompletedTask;
    }

    private sealed class Work : LeaderService
    {
        private TaskCompletionSource _end = new();

        internal LeaderServiceHost<Work>? Host { get; set; }

        internal bool IsRunning { get; private set; }

        internal bool Fails { get; set; }

        internal Action Begun { get; set; } = static () => { };

        internal List<FencingNumber> Fences { get; } = [];

        internal FencingNumber Fence => Fences[^1];

        internal void End() => _end.TrySetResult();

        protected internal override async Task ExecuteAsync(LeaderTerm term, CancellationToken ended)
        {
            Fences.Add(term.Fence);
            IsRunning = true;
            Begun();
            await using CancellationTokenRegistration onEnd = ended.Register(End);
            await _end.Task;
            IsRunning = false;
            if (Fails)
            {
                throw new InvalidOperationException("The database is gone.");
            }

            _end = new TaskCompletionSource();
        }
    }
}
