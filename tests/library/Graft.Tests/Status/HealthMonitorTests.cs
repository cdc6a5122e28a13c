using System.Diagnostics.Metrics;
using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Graft.Tests;

public sealed class HealthMonitorTests
{
    [Fact]
    [Trait("Tier", "All")]
    public void The_log_is_quiet_until_a_condition_lasts_and_then_records_its_start_and_end() =>
        MemoryCluster.Play(async world =>
        {
            var log = new TestLog();
            world.Configure = (name, options) => options.Logger = name == "a" ? log : null;
            await world.StartThreeAsync();
            GraftNode node = world.Nodes["a"];
            using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(100), world.World.Time);
            Task running = node.Runtime.RunUntilStopAsync(() => node.Health.RunAsync(stop.Token));
            await WaitAsync(world, 25);
            Assert.DoesNotContain(log.Lines, static line => line.Id > 1510);

            await world.StopAsync("c");
            await WaitAsync(world, 40);
            Assert.Equal(3, Measure(node)["graft.health.condition down"]);
            Assert.Equal(0, Measure(node)["graft.health.node_condition down"]);
            await world.StartAsync("c", "a");
            await running;

            Assert.Equal(
                [1511, 1513],
                log.Lines.Where(static line => line.Text.Contains("condition down", StringComparison.Ordinal))
                    .Select(static line => line.Id)
            );
            Assert.Equal(1, Measure(node)["graft.health.tolerance"]);
        });

    [Fact]
    public void An_expiring_certificate_is_logged_daily_under_its_released_ID()
    {
        var lines = new TestLog();
        var log = new HealthLog(write => write(lines));

        for (int hour = 0; hour < 48; hour++)
        {
            log.Record(
                HealthProblem.Track([CertificateRules.Certificate.Warning("it expires")], [], default),
                TimeSpan.FromHours(hour)
            );
        }

        Assert.Equal([1404, 1404], lines.Lines.Select(static line => line.Id));
    }

    [Fact]
    public void An_evaluation_covers_idle_groups_without_waking_them() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await world.StartThreeAsync();
            await world.Leader.CreateGroupAsync(new GroupId(2), default, CancellationToken.None);
            await WaitAsync(world, 15);
            int covered = 0;

            foreach (GraftNode node in world.Nodes.Values)
            {
                HealthReport health = (await node.Health.SampleAsync()).Health;
                covered += health.Facts.Others.Count;

                Assert.Equal(("HEALTHY", 1), (health.Word, health.CanLose));
                Assert.All(
                    (await node.StatusAsync()).Groups.Concat((await world.Leader.StatusAsync()).Groups),
                    static group => Assert.True(group.Raft!.IsResting)
                );
            }

            Assert.Equal(1, covered);
        });

    [Fact]
    public void A_dead_peer_delays_a_scrape_briefly_and_an_old_evaluation_is_unknown() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            GraftNode node = world.Nodes["b"];
            await node.BackupAsync(Stream.Null, allowStale: false, CancellationToken.None);
            await WaitAsync(world, 7);
            await node.Health.SampleAsync();
            Assert.InRange(Measure(node)["graft.backup.age"], 7, 8);
            await WaitAsync(world, 31);
            world.Network.Cut("a", "b");
            TimeSpan before = world.World.Time.Elapsed;

            await node.Health.RefreshAsync();

            Assert.InRange((world.World.Time.Elapsed - before).TotalMilliseconds, 0, 260);
            Assert.Equal(2, Measure(node)["graft.health.condition health-unknown"]);
            Assert.Equal(0, Measure(node)["graft.health.writable"]);
        });

    [Fact]
    public void A_node_with_a_full_disk_is_degraded_but_ready() =>
        MemoryCluster.Play(async world =>
        {
            world.ChangeSeams = static (_, seams) =>
                seams with
                {
                    Vitals = static () => new(new NodeVitals { IsDiskFull = true }),
                };
            await world.StartThreeAsync();
            GraftNode node = world.Leader;
            await WaitAsync(world, 3);

            await node.Health.SampleAsync();
            HealthCheckResult result = await new GraftReadiness([new HostedNode { Node = node }]).CheckHealthAsync(
                new HealthCheckContext(),
                CancellationToken.None
            );

            Assert.Equal(HealthStatus.Degraded, result.Status);
            Assert.Contains($"{node.Id} unwritable", result.Data);
            Assert.Equal(3, Measure(node)["graft.health.node_condition disk"]);
        });

    private static Task WaitAsync(MemoryCluster world, int seconds) =>
        Task.Delay(TimeSpan.FromSeconds(seconds), world.World.Time, CancellationToken.None);

    private static Dictionary<string, double> Measure(GraftNode node)
    {
        Dictionary<string, double> values = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument.IsObservable && instrument.Meter == node.Runtime.Meters.Meter)
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>(
            (gauge, value, tags, _) => values[tags.IsEmpty ? gauge.Name : $"{gauge.Name} {tags[0].Value}"] = value
        );
        listener.SetMeasurementEventCallback<double>((gauge, value, _, _) => values[gauge.Name] = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }
}
