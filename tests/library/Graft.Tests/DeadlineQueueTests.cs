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
