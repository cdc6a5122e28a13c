namespace Graft.Tests;

public sealed class PauseDetectorTests
{
    [Fact]
    public void A_long_delay_is_reported_with_the_garbage_collections_since_the_previous_timer()
    {
        TimeSpan collections = TimeSpan.FromSeconds(7);
        List<(double Pause, double Collecting)> pauses = [];
        var detector = new PauseDetector(
            () => collections,
            (pause, collecting) => pauses.Add((pause.TotalMilliseconds, collecting.TotalMilliseconds))
        );

        foreach ((int delay, int collecting) in new[] { (300, 0), (199, 150), (600, 400), (250, 290) })
        {
            collections += TimeSpan.FromMilliseconds(collecting);
            detector.OnTimer(TimeSpan.FromMilliseconds(delay));
        }

        Assert.Equal([(300, 0), (600, 400), (250, 250)], pauses);
    }
}
