#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Tests;
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>Short lock timeouts over a slow link. Like SQLite's busy timeout, they apply only to a held lock.</summary>
[Trait("Tier", "All")]
public sealed class LockTimeoutTests
{
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(30);
    private static readonly SqlTransactionOptions Immediate = Locking with
    {
        LockTimeout = TimeSpan.FromMilliseconds(1),
    };
    private static readonly SqlTransactionOptions Deferred = Immediate with { TakesWriteLock = false };

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void A_free_lock_is_granted_whatever_the_timeout(string node) =>
        PlaySlowly(
            async (_, at) =>
            {
                Task writing = WriteAsync(at("a"), "VACUUM");

                await IncrementAsync(await at(node).BeginAsync(Immediate));
                await (await at(node).BeginAsync(Immediate)).RollbackAsync();
                await IncrementAsync(await at(node).BeginAsync(Deferred));

                await writing;
                Assert.Equal("2", await QueryAsync(at("a"), Read));
            }
        );

    [Theory]
    [InlineData("a", 1)]
    [InlineData("b", 1)]
    [InlineData("a", 1500)]
    [InlineData("b", 1500)]
    public void A_held_lock_is_refused_within_a_round_trip_of_the_timeout(string node, int milliseconds) =>
        PlaySlowly(
            async (world, at) =>
            {
                var timeout = TimeSpan.FromMilliseconds(milliseconds);
                SqlTransaction holder = await at("c").BeginAsync(Locking);
                SqlTransaction waiter = await at(node).BeginAsync(Deferred with { LockTimeout = timeout });
                TimeSpan began = world.World.Time.Elapsed;

                TransactionRefusedException busy = await Assert.ThrowsAsync<TransactionRefusedException>(() =>
                    RunAsync(waiter, Add)
                );

                Assert.InRange(world.World.Time.Elapsed - began, timeout, timeout + (1.5 * Latency));
                Assert.Equal((ResultCode.Busy, 0), (busy.Failure.Code, StatusOf(at("a")).Waiters));
                await IncrementAsync(holder);
                await RunAsync(waiter, Add);
                await waiter.CommitAsync();
                Assert.Equal("2", await QueryAsync(at("a"), Read));
            }
        );

    [Fact]
    public void The_grant_that_follows_a_short_wait_may_outlast_the_timeout() =>
        PlaySlowly(
            static async (world, at) =>
            {
                SqlTransaction holder = await at("a").BeginAsync(Locking);
                SqlTransaction waiter = await at("b").BeginAsync(Deferred with { LockTimeout = Latency / 2 });
                Task held = WriteAsync(at("a"), Add);
                Task writing = RunAsync(waiter, Add);
                while (StatusOf(at("a")).Waiters == 0 && !writing.IsCompleted)
                {
                    await world.World.DelayAsync(TimeSpan.FromMilliseconds(1));
                }

                await holder.RollbackAsync();
                await writing;
                await waiter.CommitAsync();

                await held;
                Assert.Equal("2", await QueryAsync(at("a"), Read));
            }
        );

    [Theory]
    [InlineData(false, 5)]
    [InlineData(true, 0.9)]
    public void Without_a_leader_the_wait_ends_after_5_s_or_before_the_deadline_of_the_call(
        bool isRemote,
        double seconds
    ) =>
        PlaySlowly(
            async (world, at) =>
            {
                GraftGroup group = at("b").Group;
                SqlTransaction waiter = isRemote
                    ? await SqlTransaction.BeginAsync(
                        (query, level, token) => group.QueryAsync(query, level, TimeSpan.FromSeconds(1), token),
                        (command, token) => group.WriteAsync(command, default, token),
                        Deferred
                    )
                    : await at("b").BeginAsync(Deferred);
                await RunAsync(waiter, Read);
                world.Silence("b");
                TimeSpan began = world.World.Time.Elapsed;

                TransactionRefusedException busy = await Assert.ThrowsAsync<TransactionRefusedException>(() =>
                    RunAsync(waiter, Add)
                );

                Assert.InRange((world.World.Time.Elapsed - began).TotalSeconds, seconds - 0.05, seconds + 0.05);
                Assert.Equal(ResultCode.Busy, busy.Failure.Code);
            }
        );

    private static void PlaySlowly(Func<MemoryCluster, Func<string, SqliteDatabase>, Task> story) =>
        Play(story, static world =>
        {
            var link = new SlowLink(world.World, megabits: 1000) { Latency = Latency };
            world.ChangeSeams = (_, seams) => seams with { Network = link.Around(seams.Network) };
        });
}
