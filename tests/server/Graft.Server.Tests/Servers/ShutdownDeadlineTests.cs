using Graft.Network;

namespace Graft.Server.Tests;

/// <summary>Tests that waiting for clients leaves time for the rest of a shutdown.</summary>
public sealed class ShutdownDeadlineTests
{
    [Theory]
    [InlineData(0, false, 0, 5, 5)]
    [InlineData(0, false, 18, 2, 3)]
    [InlineData(15, false, 15, 5, 5)]
    [InlineData(15, false, 22, 0, 0)]
    [InlineData(15, true, 15, 2, 3)]
    [InlineData(60, false, 60, 5, 5)]
    public void All_waits_share_one_deadline(int delay, bool hasArchive, int elapsed, int transactions, int requests)
    {
        var clock = new SetClock();
        var options = new ServerOptions
        {
            Listen = new NodeAddress("127.0.0.1", 0),
            StopDelay = TimeSpan.FromSeconds(delay),
        };
        var deadline = new ShutdownDeadline(options, hasArchive, clock);

        clock.Seconds = elapsed;

        Assert.Equal(TimeSpan.FromSeconds(transactions), deadline.LimitTransactions(options.DrainTimeout));
        Assert.Equal(TimeSpan.FromSeconds(requests), deadline.Limit(options.DrainTimeout));
    }

    [Fact]
    public async Task After_the_deadline_a_server_waits_only_for_queued_writes()
    {
        var clock = new SetClock();
        await using TestServer server = await TestServer.StartAsync(
            static options => options.StopDelay = options.DrainTimeout = TimeSpan.FromHours(1),
            time: clock
        );
        var gate = new TaskCompletionSource();
        server.Database.Gate = gate.Task;
        await server.Client.PostAsync("/db/execute?queue", """["INSERT a"]""");
        await server.Database.Entered.Task;
        await server.Client.PostAsync("/db/execute?queue", """["INSERT b"]""");
        server.Server.BeginStopping();
        clock.Seconds = TimeSpan.SecondsPerDay;

        Task stopping = server.Server.DisposeAsync().AsTask();
        gate.SetResult();
        await stopping;

        Assert.Equal(2, server.Machine.Applied.Count);
    }

    private sealed class SetClock : TimeProvider
    {
        internal long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
