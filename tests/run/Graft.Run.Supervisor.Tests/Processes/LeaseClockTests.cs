using System.Diagnostics;

namespace Graft.Run.Supervisor.Tests;

public sealed class LeaseClockTests
{
    [Fact]
    public void A_message_that_waited_while_the_machine_slept_does_not_make_the_lease_longer()
    {
        long hour = 3600 * Stopwatch.Frequency;
        long slept = 0;
        long start = Stopwatch.GetTimestamp();
        var clock = new LeaseClock(() => { }, () => slept);
        clock.Extend(start + hour);

        slept = 10 * hour;
        clock.Extend(start + (2 * hour));
        long afterSleep = clock.Until;
        clock.Extend(start + (3 * hour));

        Assert.Equal((start + (2 * hour), start + (13 * hour)), (afterSleep, clock.Until));
    }
}
