using System.Net;

namespace Graft.Server.Tests;

public sealed class PlaintextClientTrackerTests
{
    [Fact]
    public void A_plaintext_client_is_logged_once_per_interval()
    {
        var clock = new StillClock();
        var told = new List<string>();
        var guests = new PlaintextClientTracker(clock, told.Add);
        var one = new IPEndPoint(IPAddress.Parse("10.0.0.1"), 5000);

        guests.Record(one);
        guests.Record(new IPEndPoint(one.Address, 5001));
        guests.Record(new IPEndPoint(IPAddress.Parse("10.0.0.2"), 5000));
        Assert.Equal(["10.0.0.1", "10.0.0.2"], told.Select(static line => line.Split(' ')[0]));

        clock.Advance(PlaintextClientTracker.Interval);
        guests.Record(one);
        Assert.Equal(3, told.Count);
    }
}
