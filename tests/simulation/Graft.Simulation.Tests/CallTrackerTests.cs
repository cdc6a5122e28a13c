using Graft.Consensus;
using Graft.Simulation.Nodes;

namespace Graft.Simulation.Tests;

/// <summary>The simulator's check that every call completes by its deadline.</summary>
public sealed class CallTrackerTests
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    private readonly WorldLoop _loop = new(new SeededRandom(1));
    private readonly CallTracker _calls;
    private readonly SimulatedProcess _client;

    public CallTrackerTests()
    {
        _calls = new CallTracker(_loop, new RunLog(_loop, null), new CommandHistory(_loop));
        _client = new SimulatedProcess(_loop, "c1", origin: 0);
    }

    [Fact]
    public void A_call_that_never_completes_fails_the_run()
    {
        _calls.Begin(_client, "write", CallTimeout);

        WatchFor(CallTimeout * 2);

        Assert.Contains("c1 call 1 (write)", _loop.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_pause_of_the_caller_extends_the_deadline()
    {
        Call call = _calls.Begin(_client, "write", CallTimeout);

        _client.Pause();
        WatchFor(CallTimeout * 5);
        _client.Resume();
        _calls.End(call, "committed");

        Assert.Null(_loop.Failure);
    }

    [Fact]
    public void Dropping_the_calls_of_a_process_keeps_those_of_other_processes()
    {
        _calls.Begin(_client, "write", CallTimeout);
        Call other = _calls.Begin(_loop.Root, "read", CallTimeout);

        _calls.DropCalls(_client);

        Assert.Equal(other, Assert.Single(_calls.Open));
    }

    private void WatchFor(TimeSpan time)
    {
        Task run = _loop.DelayAsync(time);
        _loop.Root.Start(() => _calls.WatchCallsAsync(run));
        _loop.RunUntil(run, TimeSpan.FromMinutes(1));
    }
}
