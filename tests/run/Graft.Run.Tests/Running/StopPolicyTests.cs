using System.Net;
using System.Net.Sockets;

namespace Graft.Run.Tests;

public sealed class StopPolicyTests
{
    [Theory]
    [InlineData("TERM", 15, "SIGTERM")]
    [InlineData("SIGINT", 2, "SIGINT")]
    [InlineData("sigwinch", 28, "SIGWINCH")]
    [InlineData("sys", 31, "SIGSYS")]
    [InlineData("3", 3, "SIGQUIT")]
    [InlineData("64", 64, "signal 64")]
    public void A_signal_is_a_name_or_a_number(string text, int number, string name)
    {
        StopPolicy policy = StopPolicy.Default with { Signal = StopPolicy.ParseSignal(text) };

        Assert.Equal((number, name), (policy.Signal, policy.SignalName));
    }

    [Theory]
    [InlineData("")]
    [InlineData("SIG")]
    [InlineData("0")]
    [InlineData("-9")]
    [InlineData("65")]
    [InlineData("99999999999")]
    [InlineData("STOP")]
    [InlineData("19")]
    public void A_signal_that_cannot_end_a_process_is_rejected(string text) =>
        Assert.Throws<FormatException>(() => StopPolicy.ParseSignal(text));

    [Theory]
    [InlineData(0, 0, 0, 10)]
    [InlineData(1, 60_000, 6_000, 70)]
    [InlineData(1, 10, 10, 20)]
    [InlineData(4, 10, 10, 20)]
    [InlineData(1, int.MaxValue / 2, 0, 310)]
    [InlineData(1, int.MaxValue / 2, 0, 20, true)]
    public async Task Waits_for_replication_extend_the_timeout_by_up_to_five_minutes(
        int threads,
        int waitMilliseconds,
        int workMilliseconds,
        int expectedSeconds,
        bool isUnhealthy = false
    )
    {
        var clock = new SkippingClock();
        var delays = new ApplicationDelays(clock);
        using (delays.Begin())
        {
            // This wait precedes the signal.
            clock.Milliseconds += 3_000;
        }

        // The application's threads work and wait in turns.
        long signaled = clock.Milliseconds;
        List<ApplicationDelays.Wait> waits = [];
        clock.Ticked = () =>
        {
            long elapsed = clock.Milliseconds - signaled;
            if (threads == 0 || elapsed % (workMilliseconds + waitMilliseconds) < workMilliseconds)
            {
                waits.ForEach(static wait => wait.Dispose());
                waits.Clear();
            }
            else if (waits.Count == 0)
            {
                waits.AddRange(Enumerable.Range(0, threads).Select(_ => delays.Begin()));
            }
        };

        StopPolicy policy = isUnhealthy ? StopPolicy.Default.ForUnhealthy : StopPolicy.Default;
        await policy.WaitForTimeoutAsync(delays, clock, TestContext.Current.CancellationToken);

        Assert.Equal(expectedSeconds, (clock.Milliseconds - signaled) / 1000.0, tolerance: 0.05);
    }

    [Fact]
    public async Task A_pause_for_a_capture_counts_as_a_wait()
    {
        var clock = new SteppedClock();
        var delays = new ApplicationDelays(clock);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var supervisor = new TcpClient();
        await supervisor.ConnectAsync((IPEndPoint)listener.LocalEndpoint, TestContext.Current.CancellationToken);
        using var link = new SupervisorLink(await listener.AcceptSocketAsync(TestContext.Current.CancellationToken));
        ValueTask paused;
        using (var control = new ApplicationControl(link, delays))
        {
            paused = control.PauseAsync(TestContext.Current.CancellationToken);
            clock.Advance(3);
            control.Resume();
            clock.Advance(5);
        }

        await paused;
        Assert.Equal(TimeSpan.FromSeconds(3), delays.Total);
    }

    /// <summary>A clock that skips to the due time of each new timer, one millisecond at a time.</summary>
    private sealed class SkippingClock : TimeProvider
    {
        public override long TimestampFrequency => 1000;

        internal long Milliseconds { get; set; }

        internal Action? Ticked { get; set; }

        public override long GetTimestamp() => Milliseconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            for (long end = Milliseconds + (long)dueTime.TotalMilliseconds; Milliseconds < end; Milliseconds++)
            {
                Ticked?.Invoke();
            }

            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
