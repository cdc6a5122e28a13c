namespace Graft.Coordination.Tests;

/// <summary>An application learns the outcome of its commands late, or never.</summary>
public sealed class LateAnswerTests
{
    [Fact]
    public void A_lease_counts_from_when_the_renewal_was_sent() =>
        LockCluster.Play(async town =>
        {
            (GraftLocks program, LateCaller caller) = town.Late("web");
            GraftLock held = await program.AcquireAsync("invoice");
            TimeSpan lost = default;
            held.Lost.Register(() => lost = town.Now);
            caller.Late = TimeSpan.FromSeconds(4);
            await town.WaitAsync(10);
            Assert.True(held.IsHeld);

            town.Cut("web");
            await town.On("a").AcquireAsync("invoice");

            Assert.True(
                lost > TimeSpan.Zero && lost < town.Now,
                $"The holder was told at {lost}, and it's {town.Now}."
            );
        });

    [Fact]
    public void An_abandoned_command_that_arrives_late_acquires_no_lock() =>
        LockCluster.Play(async town =>
        {
            (GraftLocks program, LateCaller caller) = town.Late("web");
            GraftLock other = await program.AcquireAsync("other");
            caller.Doubt = TimeSpan.FromSeconds(2);

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                program.TryAcquireAsync("invoice")
            );
            await town.WaitAsync(4);

            Assert.Equal(RejectReason.TimedOut, refused.Reason);
            Assert.NotNull(await town.On("a").TryAcquireAsync("invoice"));
            Assert.True(other.IsHeld);
        });

    [Fact]
    public void A_release_during_a_partition_is_retried_later() =>
        LockCluster.Play(async town =>
        {
            GraftLocks program = town.From("web", TimeSpan.FromMinutes(10));
            GraftLock held = await program.AcquireAsync("invoice");
            GraftLock other = await program.AcquireAsync("other");
            town.Cut("web");

            Task released = held.DisposeAsync().AsTask();
            await town.WaitAsync(20);
            Assert.True(released.IsCompletedSuccessfully);
            town.Heal("web");

            Assert.NotNull(await town.On("a").TryAcquireAsync("invoice", TimeSpan.FromSeconds(5)));
            Assert.True(other.IsHeld);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void A_late_command_of_an_expired_lease_does_not_block_the_lock() =>
        LockCluster.Play(async town =>
        {
            GraftLocks program = town.From("web", TimeSpan.FromSeconds(20));
            await (await program.AcquireAsync("warm")).DisposeAsync();
            string[] away = [.. town.World.Nodes.Keys.Where(name => name != town.Leader)];
            Array.ForEach(away, town.Cut);

            Task<GraftLock> asking = program.AcquireAsync("invoice");
            await town.WaitAsync(20.4);
            Array.ForEach(away, town.Heal);
            TimeSpan healed = town.Now;
            GraftLock held = await asking;

            Assert.True(held.IsHeld);
            Assert.InRange((town.Now - healed).TotalSeconds, 0, 10);
        });

    [Fact]
    [Trait("Tier", "All")]
    public void All_waiters_in_one_process_acquire_the_lock() =>
        LockCluster.Play(async town =>
        {
            GraftLocks program = town.From("web");
            int turns = 0;
            Task[] waiting = [.. Enumerable.Range(0, 30).Select(i => TakeTurnAsync($"lock-{i % 3}"))];

            foreach (Task turn in waiting)
            {
                await turn;
            }

            Assert.Equal(30, turns);
            Assert.InRange(town.Now.TotalSeconds, 0, 10);

            async Task TakeTurnAsync(string name)
            {
                await using GraftLock held = await program.AcquireAsync(name);
                await town.WaitAsync(0.005);
                turns++;
            }
        });
}
