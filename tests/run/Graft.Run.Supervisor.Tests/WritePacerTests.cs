namespace Graft.Run.Supervisor.Tests;

public sealed class WritePacerTests
{
    [Theory]
    [InlineData(1 << 20, WritePacer.WindowMin)]
    [InlineData(10 << 20, 2 << 20)]
    [InlineData(1 << 30, WritePacer.WindowMax)]
    public void The_window_follows_the_throughput(int bytesPerSecond, int window)
    {
        var clock = new ManualClock();
        var pacer = new WritePacer(static () => 7, clock);
        var upload = new WrittenFile(default);

        for (int round = 0; round < 10; round++)
        {
            Assert.True(pacer.TryAdmit(1, upload, pacer.Window));
            Assert.False(pacer.TryAdmit(1, new WrittenFile(default), 1));
            Assert.False(pacer.TryAdmit(2, upload, 1));
            Assert.True(pacer.TryAdmit(2, new WrittenFile(default), 1));
            clock.Now += pacer.Window * clock.TimestampFrequency / bytesPerSecond;
            Assert.False(pacer.Decide(6));
            Assert.True(pacer.Decide(7));
        }

        Assert.InRange(pacer.Window, window - 100, window + 100);
    }
}
