using System.Diagnostics;
using System.Diagnostics.Metrics;
using Graft.Consensus;
using Microsoft.Extensions.Logging;

namespace Graft.Tests;

/// <summary>An application callback that throws aborts neither the actor's turn nor the process.</summary>
/// <remarks>One test listens to the telemetry of every node in the process, so no other test may run with it.</remarks>
[CollectionDefinition(nameof(CallbackTests), DisableParallelization = true)]
[Collection(nameof(CallbackTests))]
public sealed class CallbackTests
{
    [Fact]
    public void A_throwing_leadership_callback_is_only_logged() => TestCluster.Play(3, async cluster =>
        {
            var log = new TestLog();
            cluster.Nodes.ForEach(node => node.Logger = log);
            await cluster.StartAllAsync();
            TestNode leader = cluster.Leader;
            leader.Actor.LeadershipToken.UnsafeRegister(
                static _ => throw new InvalidOperationException("The job is gone."),
                null
            );
            leader.Actor.TouchToken.UnsafeRegister(
                static _ => throw new InvalidOperationException("The other job, too."),
                null
            );

            cluster.Isolate(leader);
            await cluster.UntilAsync(() =>
                leader.Actor.View.Role != Role.Leader && leader.Actor.TouchToken.IsCancellationRequested
            );
            cluster.Isolate(leader, isCut: false);
            await cluster.UntilLeaderAsync();

            Assert.Equal("1:x", await leader.WriteAsync("x") is var answer ? answer[..3] : "");
            Assert.False(leader.Runtime.Failed.IsCompleted);
            Assert.True(log.Count(1215) > 0);
        });

    [Fact]
    public void A_throwing_alarm_handler_does_not_stop_the_node() =>
        MemoryCluster.Play(async world =>
        {
            int alarms = 0;
            world.Configure = (_, options) =>
                options.OnAlarm = _ =>
                {
                    alarms++;
                    throw new InvalidOperationException("The pager is down.");
                };
            await world.StartThreeAsync();
            foreach (TestMachine machine in world.Machines.Values)
            {
                machine.Poison = "poison";
            }

            await Assert.ThrowsAnyAsync<GraftException>(() => MemoryCluster.WriteAsync(world.Leader, "poison"));
            await world.World.UntilAsync(() => alarms == 3, "all have raised the alarm");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));

            Assert.All(world.Nodes.Values, static node => Assert.False(node.Failed.IsCompleted));
        });

    [Fact]
    public void A_throwing_logger_does_not_stop_the_node() => TestCluster.Play(3, async cluster =>
        {
            cluster.Nodes.ForEach(static node => node.Logger = new ThrowingLog());
            await cluster.StartAllAsync();

            Assert.Equal("1:x", await cluster.Leader.WriteAsync("x"));
            Assert.All(cluster.Nodes, static node => Assert.False(node.Runtime.Failed.IsCompleted));
        });

    [Fact]
    public void Throwing_telemetry_listeners_do_not_stop_the_node() => TestCluster.Play(3, async cluster =>
        {
            int world = Environment.CurrentManagedThreadId;
            using var meters = new MeterListener
            {
                InstrumentPublished = static (instrument, listener) =>
                {
                    if (instrument.Meter.Name == NodeMeters.MeterName)
                    {
                        listener.EnableMeasurementEvents(instrument);
                    }
                },
            };
            int thrown = 0;
            meters.SetMeasurementEventCallback<double>((_, _, _, _) => ThrowIn(world, ref thrown));
            meters.SetMeasurementEventCallback<long>((_, _, _, _) => ThrowIn(world, ref thrown));
            meters.Start();
            using var traces = new ActivityListener
            {
                ShouldListenTo = static source => source.Name == GroupMeters.SourceName,
                Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
                ActivityStarted = _ => ThrowIn(world),
                ActivityStopped = _ => ThrowIn(world),
            };
            ActivitySource.AddActivityListener(traces);

            await cluster.StartAllAsync();
            Assert.Equal("1:x", await cluster.Leader.WriteAsync("x"));
            Assert.Equal("x", await cluster.Leader.ReadAsync(default));
            await cluster.Leader.Actor.TakeSnapshotAsync();
            TestNode deposed = cluster.Leader;
            cluster.Isolate(deposed);
            await cluster.UntilAsync(() =>
                cluster.Nodes.Exists(node => node != deposed && node.Actor.View.Role == Role.Leader)
            );

            Assert.True(thrown > 10, $"{thrown}");
            Assert.All(cluster.Nodes, static node => Assert.False(node.Runtime.Failed.IsCompleted));
        });

    // An exception on another test's thread would keep the measurement from reaching that test's listener.
    private static void ThrowIn(int thread, ref int thrown)
    {
        if (Environment.CurrentManagedThreadId == thread)
        {
            thrown++;
            throw new InvalidOperationException("The exporter is gone.");
        }
    }

    // Activity sources are process-wide, so throw only on this test's thread.
    private static void ThrowIn(int thread)
    {
        if (Environment.CurrentManagedThreadId == thread)
        {
            throw new InvalidOperationException("The tracer is gone.");
        }
    }

    private sealed class ThrowingLog : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => throw new FormatException("No line today.");
    }
}
