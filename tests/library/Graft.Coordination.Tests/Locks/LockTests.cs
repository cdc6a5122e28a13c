using Graft.Client;
using Graft.Tests;
using Microsoft.Extensions.DependencyInjection;

namespace Graft.Coordination.Tests;

/// <summary>Tests shared locks as seen by applications on nodes and outside the cluster.</summary>
public sealed class LockTests
{
    private static readonly string[] Nodes = ["a", "b", "c"];

    [Fact]
    public void Members_and_clients_acquire_a_lock_in_request_order() =>
        LockCluster.Play(async town =>
        {
            GraftLock held = await town.On("a").AcquireAsync("invoice");
            List<string> order = [];
            Task[] waiting = new Task[4];
            for (int i = 0; i < waiting.Length; i++)
            {
                waiting[i] = TakeTurnAsync(i % 2 == 0 ? town.From($"web-{i}") : town.On("b"), $"{i}");
                await town.WaitAsync(0.5);
            }

            await held.DisposeAsync();
            foreach (Task turn in waiting)
            {
                await turn;
            }

            Assert.Equal(["0", "1", "2", "3"], order);

            async Task TakeTurnAsync(GraftLocks locks, string name)
            {
                await using GraftLock mine = await locks.AcquireAsync("invoice");
                Assert.True(mine.Fence > held.Fence);
                order.Add(name);
            }
        });

    [Fact]
    public void Trying_to_acquire_a_held_lock_fails_after_the_timeout() =>
        LockCluster.Play(async town =>
        {
            GraftLocks others = town.From("web");
            GraftLock held = await town.On("a").AcquireAsync("invoice");

            GraftLock? atOnce = await others.TryAcquireAsync("invoice");
            TimeSpan began = town.Now;
            GraftLock? later = await others.TryAcquireAsync("invoice", TimeSpan.FromSeconds(3));

            Assert.Null(atOnce);
            Assert.Null(later);
            Assert.InRange((town.Now - began).TotalSeconds, 2.99, 3.5);
            await held.DisposeAsync();
            Assert.NotNull(await others.TryAcquireAsync("invoice"));
        });

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void Nodes_that_stop_together_do_not_wait_for_the_one_that_holds_a_lock(string holder) =>
        LockCluster.Play(async town =>
        {
            GraftLocks locks = town.On(holder);
            GraftLock[] held = [await locks.AcquireAsync("invoice"), await locks.AcquireAsync("report")];
            TimeSpan began = town.Now;

            Task others = Task.WhenAll(Nodes.Where(name => name != holder).Select(town.World.StopAsync));
            await town.WaitAsync(0.01);
            await held[1].DisposeAsync();
            await held[0].DisposeAsync();
            await locks.DisposeAsync();
            await town.World.StopAsync(holder);
            await others;

            // One wait for the cluster, plus a second per node for work in progress, as without any locks.
            Assert.InRange((town.Now - began).TotalSeconds, 0, 3.1);
        });

    [Fact]
    public void A_canceled_waiter_does_not_block_others() =>
        LockCluster.Play(async town =>
        {
            GraftLock held = await town.On("a").AcquireAsync("invoice");
            using var patience = new CancellationTokenSource();
            Task<GraftLock> waiting = town.On("b").AcquireAsync("invoice", patience.Token);
            await town.WaitAsync(1);

            Cancel(patience);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
            await held.DisposeAsync();

            Assert.NotNull(await town.On("c").TryAcquireAsync("invoice", TimeSpan.FromSeconds(1)));
        });

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("web", 1)]
    [InlineData("web", 2)]
    [InlineData("a", 3)]
    [InlineData("c", 4)]
    public void A_holder_is_notified_before_another_acquires_the_lock(string host, ulong seed) =>
        LockCluster.Play(
            async town =>
            {
                GraftLock held = await (host == "web" ? town.From(host) : town.On(host)).AcquireAsync("invoice");
                TimeSpan lost = default;
                held.Lost.Register(() => lost = town.Now);
                Task<GraftLock> next = town.On("b").AcquireAsync("invoice");
                await town.WaitAsync(7);

                TimeSpan cut = town.Now;
                town.Cut(host);
                GraftLock taken = await next;

                Assert.True(taken.Fence > held.Fence);
                Assert.False(held.IsHeld);
                Assert.True(lost > cut, "The holder was never told.");
                Assert.True(lost < town.Now, $"The holder was told at {lost}, and another had the lock at {town.Now}.");
                Assert.InRange((town.Now - cut).TotalSeconds, 6, 12);
            },
            seed
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_lock_whose_response_was_lost_is_released() =>
        LockCluster.Play(async town =>
        {
            GraftLocks program = town.From("web", TimeSpan.FromMinutes(10));
            GraftLock other = await program.AcquireAsync("other");
            for (int i = 0; i < 8; i++)
            {
                // Cut the connection shortly after the command is sent, so that the response is lost.
                Task<GraftLock?> asking = program.TryAcquireAsync($"invoice-{i}");
                await town.WaitAsync(i / 1000.0);
                town.Cut("web");
                await town.WaitAsync(15);
                town.Heal("web");
                GraftLock? answered = await AnswerAsync(asking);
                await town.WaitAsync(5);

                Assert.Equal(answered is null, await town.On("a").TryAcquireAsync($"invoice-{i}") is not null);
            }

            Assert.True(other.IsHeld);

            static async Task<GraftLock?> AnswerAsync(Task<GraftLock?> asking)
            {
                try
                {
                    return await asking;
                }
                catch (RejectedException)
                {
                    return null;
                }
            }
        });

    [Fact]
    public void A_host_outside_of_the_cluster_gets_locks_by_injection() =>
        LockCluster.Play(async town =>
        {
            var seams = new ClientSeams
            {
                Network = town.World.Network.At("web"),
                Time = town.World.World.Time,
                Seed = 5,
            };
            ServiceProvider host = new ServiceCollection()
                .AddGraftLocks(static options => options.Holder = "web-1")
                .AddGraftCoordination(new ClientOptions { Seeds = [MemoryCluster.At("b")] }, seams)
                .BuildServiceProvider();

            await host.GetRequiredService<IGraftLocks>().AcquireAsync("invoice");

            Assert.Equal("web-1", Assert.Single(Assert.Single(await town.On("a").ListAsync()).Holders).Name);

            // The container would dispose both on its own threads.
            await host.GetRequiredService<GraftLocks>().DisposeAsync();
            await host.GetRequiredService<GraftCoordination>().DisposeAsync();
        });

    [Fact]
    public void A_lock_survives_the_loss_of_the_leader() =>
        LockCluster.Play(async town =>
        {
            GraftLock held = await town.From("web").AcquireAsync("invoice");
            await town.WaitAsync(5);

            string name = town.Leader;
            town.World.Silence(name);
            await town.World.StopAsync(name);
            await town.WaitAsync(60);

            Assert.True(held.IsHeld);
            Assert.Null(await town.On(town.World.Nodes.Keys.First()).TryAcquireAsync("invoice"));
        });

    [Fact]
    public void A_wall_clock_jump_expires_no_lease() =>
        LockCluster.Play(async town =>
        {
            GraftLock held = await town.From("web").AcquireAsync("invoice");
            foreach (string name in Nodes)
            {
                town.World.Skews[name] = TimeSpan.FromDays(1);
                await town.World.StopAsync(name);
                await town.StartAsync(name);
                await town.WaitAsync(3);
            }

            Assert.True(held.IsHeld);
            Assert.Null(await town.On("a").TryAcquireAsync("invoice"));
        });

    [Fact]
    public void A_clean_shutdown_releases_all_locks_at_once() =>
        LockCluster.Play(async town =>
        {
            GraftLocks program = town.From("web");
            GraftLock first = await program.AcquireAsync("invoice");
            await program.AcquireAsync("stock");

            await program.DisposeAsync();

            Assert.True(first.Lost.IsCancellationRequested);
            Assert.NotNull(await town.On("a").TryAcquireAsync("invoice"));
            Assert.NotNull(await town.On("a").TryAcquireAsync("stock"));
            await Assert.ThrowsAsync<ObjectDisposedException>(() => program.AcquireAsync("invoice"));
        });

    [Fact]
    public void Listing_shows_holders_and_waiter_counts() =>
        LockCluster.Play(async town =>
        {
            await town.From("web").AcquireAsync("invoice");
            GraftLocks mail = town.On("b");
            await mail.AcquirePlaceAsync("mail", 2);
            await mail.AcquirePlaceAsync("mail", 2);
            Task<GraftLock> third = mail.AcquirePlaceAsync("mail", 2);
            await town.WaitAsync(1);

            IReadOnlyList<LockInfo> all = await town.On("a").ListAsync();

            Assert.Equal(["invoice: web 0, 0 wait", "mail: b 0 b 1, 1 wait"], all.Select(Describe));
            Assert.False(third.IsCompleted);

            static string Describe(LockInfo info) =>
                $"{info.Name}: "
                + $"{string.Join(' ', info.Holders.Select(static holder => $"{holder.Name} {holder.Place}"))}, "
                + $"{info.Waiting} wait";
        });

    [Fact]
    public void While_nothing_is_locked_nothing_is_written() =>
        LockCluster.Play(async town =>
        {
            GraftLocks program = town.From("web");
            await (await program.AcquireAsync("invoice")).DisposeAsync();
            await town.WaitAsync(60);

            GraftGroup group = town.World.Nodes["a"].Group(CoordinationGroup.Id);
            ulong before = group.Applied.Value;
            await town.WaitAsync(60);

            Assert.Equal(before, group.Applied.Value);
            await using GraftLock again = await program.AcquireAsync("invoice");
            Assert.True(again.IsHeld);
        });

    [Fact]
    public void An_invalid_name_is_rejected_immediately() =>
        LockCluster.Play(async town =>
        {
            GraftLocks locks = town.On("a");
            foreach (
                string name in new[] { "", "half of a pair \ud83d", new string('x', LockLimits.NameLengthMax + 1) }
            )
            {
                await Assert.ThrowsAsync<ArgumentException>(() => locks.AcquireAsync(name));
            }
        });

    // A separate method, because in async code the analyzers require CancelAsync, which would run outside the
    // simulation.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();
}
