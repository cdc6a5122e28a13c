namespace Graft.Tests;

/// <summary>Tests the order in which waiting groups get their permits.</summary>
public sealed class ElectionPacerTests
{
    private readonly ElectionPacer _pacer = new();
    private readonly List<string> _granted = [];
    private readonly Queue<ElectionPacer.Ticket> _holders = [];

    public ElectionPacerTests()
    {
        for (int i = 0; i < ElectionPacer.CampaignsMax; i++)
        {
            _holders.Enqueue(new ElectionPacer.Ticket(static () => Assert.Fail("A holder needs no notification.")));
            Assert.True(_pacer.TryAcquire(_holders.Last(), isAwaited: false, hasFailed: false));
        }
    }

    [Fact]
    public void Groups_with_requests_go_first_and_failed_groups_last()
    {
        Queue("failed", isAwaited: false, hasFailed: true);
        Queue("idle", isAwaited: false, hasFailed: false);
        Queue("awaited and failed", isAwaited: true, hasFailed: true);
        ElectionPacer.Ticket late = Queue("awaited", isAwaited: false, hasFailed: false);
        Assert.False(_pacer.TryAcquire(late, isAwaited: true, hasFailed: false));

        Release(4);

        Assert.Equal(["awaited", "awaited and failed", "idle", "failed"], _granted);
    }

    [Fact]
    public void Groups_with_requests_do_not_starve_the_others()
    {
        Queue("failed", isAwaited: false, hasFailed: true);
        for (int i = 0; i < 100; i++)
        {
            Queue("awaited", isAwaited: true, hasFailed: false);
        }

        Release(4);

        Assert.Contains("failed", _granted);
    }

    [Fact]
    public void A_group_that_leaves_the_queue_neither_gets_nor_frees_a_permit()
    {
        _pacer.Release(Queue("gone", isAwaited: true, hasFailed: false));
        ElectionPacer.Ticket next = Queue("next", isAwaited: false, hasFailed: false);

        Release(1);

        Assert.Equal(["next"], _granted);
        Assert.True(_pacer.TryAcquire(next, isAwaited: false, hasFailed: false));
    }

    private ElectionPacer.Ticket Queue(string name, bool isAwaited, bool hasFailed)
    {
        var ticket = new ElectionPacer.Ticket(() => _granted.Add(name));
        Assert.False(_pacer.TryAcquire(ticket, isAwaited, hasFailed));
        return ticket;
    }

    private void Release(int permits)
    {
        for (int i = 0; i < permits; i++)
        {
            _pacer.Release(_holders.Dequeue());
        }
    }
}
