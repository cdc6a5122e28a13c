using System.Buffers;
using Graft.Consensus;
using Graft.Tests;
using Graft.Tests.Support;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.Coordination.Tests;

/// <summary>The cache behaves like Microsoft's providers. The first tests mirror their expiration tests.</summary>
public sealed class CacheTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly byte[] Value = [1, 2, 3];

    [Fact]
    public void An_entry_expires_with_either_form_of_absolute_expiration() =>
        Play(
            static async (cache, world, _) =>
            {
                await cache.SetAsync(
                    "at",
                    Value,
                    new DistributedCacheEntryOptions { AbsoluteExpiration = world.Time.GetUtcNow() + Second }
                );
                await cache.SetAsync(
                    "after",
                    Value,
                    new DistributedCacheEntryOptions
                    {
                        AbsoluteExpiration = world.Time.GetUtcNow() + (100 * Second),
                        AbsoluteExpirationRelativeToNow = Second,
                    }
                );
                await cache.SetAsync("never", Value);

                Assert.Equal([Value, Value, Value], await GetAsync(cache, "at", "after", "never"));
                await world.DelayAsync(1.5 * Second);
                Assert.Equal([null, null, Value], await GetAsync(cache, "at", "after", "never"));
            }
        );

    [Fact]
    public void Reads_are_linearizable_by_default() =>
        Assert.Equal(ReadConsistency.Linearizable, new GraftCacheOptions().Consistency);

    [Fact]
    public void An_absolute_expiration_in_the_past_is_refused() =>
        Play(
            static async (cache, world, _) =>
            {
                DateTimeOffset past = world.Time.GetUtcNow() - Second;

                ArgumentOutOfRangeException refused = await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() =>
                    cache.SetAsync("a", Value, new DistributedCacheEntryOptions { AbsoluteExpiration = past })
                );

                Assert.Equal(nameof(DistributedCacheEntryOptions.AbsoluteExpiration), refused.ParamName);
                Assert.Equal(past, refused.ActualValue);
            }
        );

    [Fact]
    public void A_sliding_entry_expires_if_it_is_not_read() =>
        Play(
            static async (cache, world, _) =>
            {
                await cache.SetAsync("a", Value, new DistributedCacheEntryOptions { SlidingExpiration = Second });

                Assert.Equal(Value, await cache.GetAsync("a"));
                await world.DelayAsync(3.5 * Second);
                Assert.Null(await cache.GetAsync("a"));
            }
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_read_or_refresh_resets_the_sliding_expiration(bool isRefreshed) =>
        Play(
            async (cache, world, _) =>
            {
                await cache.SetAsync("a", Value, new DistributedCacheEntryOptions { SlidingExpiration = Second });
                for (int i = 0; i < 9; i++)
                {
                    await world.DelayAsync(0.9 * Second);
                    await (isRefreshed ? cache.RefreshAsync("a") : cache.GetAsync("a"));
                }

                Assert.Equal(Value, await cache.GetAsync("a"));
                await world.DelayAsync(1.3 * Second);
                Assert.Null(await cache.GetAsync("a"));
            }
        );

    /// <summary>Timers stop while a machine sleeps, so no log entry has expired the cache entry yet.</summary>
    [Fact]
    public void An_entry_that_has_expired_while_the_machine_slept_is_gone() =>
        MemoryCluster.Play(static async world =>
        {
            var clock = new SkewedTime(world.World.Time, TimeSpan.Zero);
            world.Clock = _ => clock;
            world.Others = static (_, group) => GraftCoordination.MachineOf(group);
            await world.StartAsync("a");
            await using GraftCoordination coordination = GraftCoordination.Of(world.Nodes["a"], clock);
            IDistributedCache cache = coordination.OpenCache();
            await cache.SetAsync(
                "a",
                Value,
                new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = 3600 * Second }
            );

            clock.Skew = TimeSpan.FromHours(3);

            Assert.Null(await cache.GetAsync("a"));
            await world.World.DelayAsync(1.5 * Second);
            var store = new MapStore(coordination, "$cache/default", new MapLimits(1, 1, Evicts: true));
            Assert.Equal(0, await store.CountAsync("", ReadConsistency.Linearizable, CancellationToken.None));
        });

    [Fact]
    public void A_sliding_expiration_does_not_pass_the_absolute_one() =>
        Play(
            static async (cache, world, _) =>
            {
                await cache.SetAsync(
                    "a",
                    Value,
                    new DistributedCacheEntryOptions
                    {
                        SlidingExpiration = Second,
                        AbsoluteExpirationRelativeToNow = 3 * Second,
                    }
                );
                for (int i = 0; i < 5; i++)
                {
                    await world.DelayAsync(0.5 * Second);
                    Assert.Equal(Value, await cache.GetAsync("a"));
                }

                await world.DelayAsync(0.8 * Second);
                Assert.Null(await cache.GetAsync("a"));
            }
        );

    [Fact]
    public void Reads_of_sliding_entries_cost_few_writes() =>
        Play(
            static async (cache, world, group) =>
            {
                for (int i = 0; i < 100; i++)
                {
                    await cache.SetAsync(
                        $"{i}",
                        Value,
                        new DistributedCacheEntryOptions { SlidingExpiration = 1200 * Second }
                    );
                }

                int before = group.Writes;
                for (int i = 0; i < 3600; i++)
                {
                    await world.DelayAsync(Second);
                    Assert.NotNull(await cache.GetAsync($"{i % 100}"));
                }

                Assert.InRange(group.Writes - before, 3, 40);
            }
        );

    [Theory]
    [InlineData(1)]
    [InlineData(3 * MapRefresh.KeysMax)]
    public void Failed_refreshes_are_retried_later(int count) =>
        Play(
            async (cache, world, group) =>
            {
                string[] keys = [.. Enumerable.Range(0, count).Select(static i => $"{i}")];
                foreach (string key in keys)
                {
                    await cache.SetAsync(
                        key,
                        Value,
                        new DistributedCacheEntryOptions { SlidingExpiration = 60 * Second }
                    );
                }

                await world.DelayAsync(30 * Second);
                await GetAsync(cache, keys);

                group.IsAway = true;
                await world.DelayAsync(25 * Second);
                group.IsAway = false;
                await world.DelayAsync(30 * Second);

                Assert.All(await GetAsync(cache, keys), static value => Assert.NotNull(value));
            }
        );

    [Fact]
    public async Task Synchronous_calls_behave_like_asynchronous_ones()
    {
        await using GraftCoordination group = new LonelyGroup(TimeProvider.System).Coordination();
        IBufferDistributedCache cache = group.OpenCache();
        var context = new Unmoved();
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(context);
        try
        {
            var into = new ArrayBufferWriter<byte>();
#pragma warning disable CA1849, VSTHRD103 // Tests the synchronous API.
            cache.Set("a", new ReadOnlySequence<byte>(Value), new DistributedCacheEntryOptions());
            Assert.True(cache.TryGet("a", into));
            Assert.Equal(Value, into.WrittenSpan.ToArray());
            cache.Refresh("a");
            cache.Remove("a");
            Assert.Null(cache.Get("a"));
#pragma warning restore CA1849, VSTHRD103
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    [Fact]
    public async Task HybridCache_shares_values_and_invalidates_them_by_tag()
    {
        await using GraftCoordination group = new LonelyGroup(TimeProvider.System).Coordination();
        await using ServiceProvider one = Program(group);
        await using ServiceProvider other = Program(group);
        CancellationToken cancellation = TestContext.Current.CancellationToken;

        string made = await GetAsync(one, "by one");

        // HybridCache returns a new value before writing it to the distributed cache, so wait for that write.
        await group.Caller.QueryAsync(
            MapQueries.Count("$cache/default", ""),
            ReadConsistency.AtLeast(new LogIndex(1)),
            default,
            cancellation
        );
        string shared = await GetAsync(other, "by the other");
        await one.GetRequiredService<HybridCache>().RemoveByTagAsync("tags", cancellation);
        string anew = await GetAsync(one, "anew");

        Assert.Equal(("by one", "by one", "anew"), (made, shared, anew));

        ValueTask<string> GetAsync(ServiceProvider program, string value) =>
            program
                .GetRequiredService<HybridCache>()
                .GetOrCreateAsync(
                    "key",
                    _ => ValueTask.FromResult(value),
                    tags: ["tags"],
                    cancellationToken: cancellation
                );
    }

    private static async Task<byte[]?[]> GetAsync(IDistributedCache cache, params string[] keys)
    {
        List<byte[]?> values = [];
        foreach (string key in keys)
        {
            values.Add(await cache.GetAsync(key));
        }

        return [.. values];
    }

    private static ServiceProvider Program(GraftCoordination group)
    {
        var services = new ServiceCollection();
        services.AddSingleton(group).AddLogging().AddGraftDistributedCache().AddHybridCache();
        return services.BuildServiceProvider();
    }

    private static void Play(Func<IDistributedCache, WorldContext, LonelyGroup, Task> story) =>
        WorldContext.Run(
            1,
            async world =>
            {
                var group = new LonelyGroup(world.Time);
                await story(group.Coordination().OpenCache(), world, group);
            },
            TimeSpan.FromHours(2),
            clockMoves: true
        );

    // Fails the test if a continuation is posted to it, which would deadlock a blocked caller.
    internal sealed class Unmoved : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) =>
            Assert.Fail("It went on in its caller's context.");
    }
}
