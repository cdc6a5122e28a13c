using Graft.Consensus;
using Graft.Tests.Support;

namespace Graft.Tests;

public sealed class DeadlineQueueTests
{
    // A waiter that is woken early can only reschedule itself, repeatedly, until it is due.
    [Fact]
    public void Deadlines_never_fire_early_and_are_coalesced() => WorldContext.Run(1, async world =>
        {
            using var queue = new DeadlineQueue(new NodeClock(world.Time));
            Instant start = queue.Now;
            Waiter[] waiters =
            [
                .. new[] { 10, 10.4, 10.9, 12.5 }.Select(due => new Waiter(
                    queue,
                    start + TimeSpan.FromMilliseconds(due)
                )),
            ];

            await world.DelayAsync(TimeSpan.FromMilliseconds(20));

            Assert.All(waiters, static waiter =>
                Assert.True(Assert.Single(waiter.Woken) >= waiter.Due, $"{waiter.Due} was woken at {waiter.Woken[0]}")
            );
            Assert.Equal(2, waiters.Select(static waiter => waiter.Woken[0]).Distinct().Count());
        });

    [Fact]
    public void A_postponed_deadline_does_not_fire_early() => WorldContext.Run(1, async world =>
        {
            using var queue = new DeadlineQueue(new NodeClock(world.Time));
            Instant start = queue.Now;
            var later = new Waiter(queue, start + TimeSpan.FromMilliseconds(5))
            {
                PostponedTo = start + TimeSpan.FromMilliseconds(12),
            };
            var never = new Waiter(queue, start + TimeSpan.FromMilliseconds(5)) { PostponedTo = Instant.Never };

            await world.DelayAsync(TimeSpan.FromMilliseconds(20));

            Assert.True(Assert.Single(later.Woken) >= later.PostponedTo);
            Assert.Empty(never.Woken);

            never.PostponedTo = queue.Now;
            queue.Set(never, queue.Now);
            await world.DelayAsync(TimeSpan.FromMilliseconds(5));

            Assert.Single(never.Woken);
        });

    [Fact]
    public void The_timer_s_delay_excludes_the_wait_for_a_deadline_and_the_age_of_an_overdue_one()
    {
        var time = new ManualTimerClock();
        List<double> delays = [];
        using var queue = new DeadlineQueue(new NodeClock(time))
        {
            Fired = delay => delays.Add(delay.TotalMilliseconds),
        };

        _ = new Waiter(queue, queue.Now + TimeSpan.FromSeconds(10));
        time.FireAfter(TimeSpan.FromMilliseconds(10_701));
        _ = new Waiter(queue, new Instant(0));
        time.FireAfter(TimeSpan.FromMilliseconds(3));

        // The timer is set 1 ms after the deadline.
        Assert.Equal([700, 3], delays);
    }

    private sealed class ManualTimerClock : TimeProvider
    {
        private Action? _fire;
        private long _ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _fire = () => callback(state);
            return new VirtualTime().CreateTimer(callback, state, dueTime, period);
        }

        internal void FireAfter(TimeSpan time)
        {
            _ticks += time.Ticks;
            _fire!();
        }
    }

    private sealed class Waiter : IDeadline
    {
        private readonly DeadlineQueue _queue;

        internal Waiter(DeadlineQueue queue, Instant due)
        {
            (_queue, Due) = (queue, due);
            queue.Set(this, due);
        }

        internal Instant Due { get; }

        public Instant PostponedTo { get; internal set; } = Instant.DistantPast;

        internal List<Instant> Woken { get; } = [];

        Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

        void IDeadline.OnDeadline() => Woken.Add(_queue.Now);
    }
}
