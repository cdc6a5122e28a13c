using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Graft.Testing;

namespace Graft.Data.Tests;

/// <summary>Tests on which threads the calls of a real socket continue.</summary>
public sealed class SharedSocketTests(SharedServer server)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_synchronous_command_processes_its_response_on_the_calling_thread(bool hasScheduler)
    {
        var caller = new AsyncLocal<int>();
        var isOnCaller = new ConcurrentQueue<bool>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Meter.Name is "Graft.Data")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>(
            (_, _, _, _) =>
            {
                if (caller.Value != 0)
                {
                    isOnCaller.Enqueue(caller.Value == Environment.CurrentManagedThreadId);
                }
            }
        );
        listener.Start();
        await using GraftConnection connection = server.Open();

        // The second write opens the session that all connections share.
        connection.Run("CREATE TABLE IF NOT EXISTS on_caller(n)");
        connection.Run("INSERT INTO on_caller VALUES (1)");

        await Task.Factory.StartNew(
            () =>
            {
                caller.Value = Environment.CurrentManagedThreadId;
                connection.Ask("SELECT n FROM on_caller");
                connection.Run("UPDATE on_caller SET n = 2");
            },
            Cancellation,
            TaskCreationOptions.None,
            hasScheduler ? new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler : TaskScheduler.Default
        );

        Assert.Equal([true, true], isOnCaller);
    }

    [Fact]
    public void A_listener_of_a_synchronous_command_may_block_on_an_asynchronous_one()
    {
        using GraftConnection other = server.Open();
        using GraftConnection connection = server.Open();
        var isObserved = new AsyncLocal<bool> { Value = true };
        int handled = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name is "Graft.Data",
            Sample = (ref _) => isObserved.Value ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStarted = _ => Block(),
            ActivityStopped = _ => Block(),
        };
        ActivitySource.AddActivityListener(listener);

        connection.Ask("SELECT 1");

        Assert.Equal(2, handled);

        void Block()
        {
            if (isObserved.Value)
            {
                isObserved.Value = false;
                Task<object?> query = other.FetchAsync("SELECT 2", Cancellation);
                Poll.Until(() => query.IsCompletedSuccessfully);
                isObserved.Value = true;
                handled++;
            }
        }
    }

    [Fact]
    public void An_event_handler_of_a_synchronous_call_may_block_on_an_asynchronous_one()
    {
        using GraftConnection other = server.Open();
        using GraftConnection connection = server.Open();
        int handled = 0;
        connection.StateChange += (_, _) =>
        {
            Task<object?> query = other.FetchAsync("SELECT 1", Cancellation);
            Poll.Until(() => query.IsCompletedSuccessfully);
            handled++;
        };

        connection.Close();
        connection.Open();

        Assert.Equal(2, handled);
    }
}
