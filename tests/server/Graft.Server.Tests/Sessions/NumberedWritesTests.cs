using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

public sealed class NumberedWritesTests
{
    [Fact]
    public async Task A_refused_second_attempt_leaves_the_outcome_of_the_first_one_unknown()
    {
        await using SqliteServer server = await SqliteServer.StartAsync();
        var writes = new NumberedWrites(server.Server.Database.Group, TimeProvider.System);
        var lost = new UnknownOutcomeException("The answer was lost.", default);
        var failures = new Queue<Exception>([lost, new RejectedException(RejectReason.DiskFull, "The disk is full.")]);

        Exception? thrown = await Record.ExceptionAsync(async () =>
            await writes.SendAsync(
                _ => ValueTask.FromException<int>(failures.Dequeue()),
                TimeSpan.FromMinutes(1),
                TestContext.Current.CancellationToken
            )
        );

        Assert.Same(lost, thrown);
        Assert.Empty(failures);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(0, true, true)]
    [InlineData(0, false, false)]
    [InlineData(10, true, false)]
    public async Task Only_the_default_timeout_is_extended_for_a_running_write(int seconds, bool mayRun, bool succeeds)
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.DefaultTimeout = HangLimit.Duration
        );
        var time = new SteppedTime();
        var writes = new NumberedWrites(server.Server.Database.Group, time) { MayStillRun = () => mayRun };

        Exception? failure = await Record.ExceptionAsync(async () =>
            await writes.SendAsync(
                _ =>
                    (time.Seconds += 10) < 30
                        ? throw new UnknownOutcomeException("running", default)
                        : ValueTask.FromResult(1),
                TimeSpan.FromSeconds(seconds),
                TestContext.Current.CancellationToken
            )
        );

        Assert.Equal(succeeds, failure is null);
    }

    [Theory]
    [InlineData(RejectReason.Overloaded)]
    [InlineData(RejectReason.ApplyHalted)]
    public async Task The_timeout_is_not_extended_while_every_retry_is_refused(RejectReason reason)
    {
        await using SqliteServer server = await SqliteServer.StartAsync(configure: static options =>
            options.DefaultTimeout = HangLimit.Duration
        );
        var time = new SteppedTime();
        var writes = new NumberedWrites(server.Server.Database.Group, time) { MayStillRun = static () => true };
        int attempts = 0;

        await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
            await writes.SendAsync(AttemptAsync, TimeSpan.Zero, TestContext.Current.CancellationToken)
        );

        Assert.Equal(20, time.Seconds);

        ValueTask<int> AttemptAsync(WriteOptions _)
        {
            time.Seconds = 10 + (attempts / 20);
            return ValueTask.FromException<int>(
                attempts++ == 0 ? new UnknownOutcomeException("slow", default) : new RejectedException(reason, "no")
            );
        }
    }

    private sealed class SteppedTime : TimeProvider
    {
        public override long TimestampFrequency => 1;

        internal long Seconds { get; set; }

        public override long GetTimestamp() => Seconds;

        // Skips the pauses between attempts. No other timer fires.
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(
                callback,
                state,
                dueTime.TotalSeconds is > 0 and < 1 ? TimeSpan.Zero : Timeout.InfiniteTimeSpan,
                period
            );
    }
}
