using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests when a leader's next batch waits for the callers of the previous batch to write again.</summary>
public sealed class AwaitedCallersTests
{
    private static readonly Instant Start = new(0);
    private static readonly Instant Committed = Start + TimeSpan.FromMilliseconds(1);

    private readonly RaftCore _core = new(
        new RaftOptions
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Seed = 1,
        },
        RestoredState.Founding(Membership.Of(1)),
        Start
    );

    [Theory]
    [InlineData(64, 64, 0, false)]
    [InlineData(64, 32, 0, true)]
    [InlineData(1000, 1000, 0, true)]
    [InlineData(64, 64, 3, true)]
    public void Only_a_small_batch_of_prompt_callers_and_a_fast_state_machine_keep_the_window_closed(
        int writes,
        int prompt,
        int applyMs,
        bool isOpen
    )
    {
        var window = new BatchWindow(_core);
        window.RecordApply(TimeSpan.FromMilliseconds(applyMs));

        window.Begin(_core.CommitIndex, Start, writes, prompt);
        window.Commit(_core.CommitIndex, Committed);

        Assert.Equal(isOpen, window.IsOpen(Committed));
    }

    [Fact]
    public void The_window_opens_once_the_callers_have_been_resumed()
    {
        BatchWindow window = Awaiting();

        window.StopAwaitingCallers();

        Assert.True(window.IsOpen(Committed));
        Assert.False(window.IsTurnExpectedSoon);
    }

    [Fact]
    public void The_window_opens_if_the_batch_was_applied_and_its_callers_have_left()
    {
        BatchWindow window = Awaiting();

        window.StopAwaitingCallers(_core.CommitIndex);

        Assert.True(window.IsOpen(Committed));
    }

    [Fact]
    public void The_window_opens_after_5_ms_whatever_the_callers_do()
    {
        BatchWindow window = Awaiting();

        Assert.Equal(Start + TimeSpan.FromMilliseconds(5), window.OpensAt);
        Assert.True(window.IsOpen(window.OpensAt));
    }

    private BatchWindow Awaiting()
    {
        var window = new BatchWindow(_core);
        window.Begin(_core.CommitIndex, Start, writes: 64, prompt: 64);
        window.Commit(_core.CommitIndex, Committed);
        return window;
    }
}
