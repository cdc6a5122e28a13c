namespace Graft.Run.Supervisor.Tests;

public sealed class HeldSyncsTests
{
    [Fact]
    public void A_sync_that_cannot_report_a_failure_waits_for_a_later_barrier()
    {
        var clock = new ManualClock();
        ulong barriers = 0;
        List<(ulong, bool)> responses = [];
        var syncs = new HeldSyncs(() => ++barriers, (call, isSuccess) => responses.Add((call, isSuccess)), clock);
        syncs.Hold(new Notification { Id = 7, Number = (int)SystemCall.FlushAll });

        syncs.Decide(1, isReplicated: false);
        syncs.Poll(static _ => true);
        Assert.Equal((1UL, 0), (barriers, responses.Count));

        clock.Now += 2 * clock.TimestampFrequency;
        syncs.Poll(static _ => true);
        syncs.Decide(2, isReplicated: true);
        Assert.Equal([(7UL, true)], responses);
    }

    [Fact]
    public void A_refused_sync_is_not_retried_after_its_caller_has_died()
    {
        var clock = new ManualClock();
        ulong barriers = 0;
        var syncs = new HeldSyncs(() => ++barriers, static (_, _) => { }, clock);
        syncs.Hold(new Notification { Process = 5, Number = (int)SystemCall.FlushAll });
        syncs.Decide(1, isReplicated: false);

        clock.Now += 2 * clock.TimestampFrequency;
        syncs.Poll(static _ => false);

        Assert.Equal((1UL, false), (barriers, syncs.HasCallOf(5)));
    }
}
