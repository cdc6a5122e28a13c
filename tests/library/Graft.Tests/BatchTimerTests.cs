using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests when a leader sets a timer for its next batch.</summary>
public sealed class BatchTimerTests
{
    private readonly BatchWindow _window = new(
        new RaftCore(
            new RaftOptions
            {
                Cluster = new ClusterId(1),
                Node = new NodeId(1),
                Incarnation = new Incarnation(1),
                Seed = 1,
            },
            RestoredState.Founding(Membership.Of(1)),
            new Instant(0)
        )
    );

    // While commits are fast or an execution is ending, a new write starts no turn, so it may be waiting unnoticed.
    [Theory]
    [InlineData(20, false, false, false)]
    [InlineData(20, true, false, true)]
    [InlineData(20, false, true, true)]
    [InlineData(1, false, false, true)]
    public void The_timer_is_set_only_if_a_write_can_be_waiting_for_it(
        int commitMs,
        bool hasQueued,
        bool isExecutionEnding,
        bool isSet
    )
    {
        Instant now = CommitTenBatches(commitMs);

        _window.Begin(new LogIndex(11), now);
        _window.SetExecutionEndingSoon(isExecutionEnding);

        Assert.Equal(isSet ? now + TimeSpan.FromMilliseconds(5) : Instant.Never, _window.NextDeadline(hasQueued));
    }

    [Fact]
    public void No_timer_is_set_without_a_batch_in_flight()
    {
        CommitTenBatches(commitMs: 1);

        Assert.Equal(Instant.Never, _window.NextDeadline(hasQueued: true));
    }

    private Instant CommitTenBatches(int commitMs)
    {
        var now = new Instant(0);
        for (ulong index = 1; index <= 10; index++)
        {
            _window.Begin(new LogIndex(index), now);
            now += TimeSpan.FromMilliseconds(commitMs);
            _window.Commit(new LogIndex(index), now);
        }

        return now;
    }
}
