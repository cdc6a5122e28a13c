using System.Text.Json.Nodes;
using Graft.Server.Tests;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests that the reported health predicts what happens, on every surface.</summary>
/// <remarks>
/// A slow machine causes transient conditions and timeouts, so the test waits for each report and repeats an experiment
/// that must succeed. An experiment that must fail gets one attempt.
/// </remarks>
public sealed class HealthPredictionTests
{
    public static TheoryData<string> Names =>
        [.. from each in Faults.All where !Faults.IsSlow(each.Key) || TestTier.IsAll select each.Key];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Names))]
    public async Task Every_surface_predicts_the_result_of_a_fault(string name)
    {
        Prerequisite.RequireLinuxX64();
        Fault fault = Faults.All[name];
        await using var cluster = new FaultCluster();
        await fault.Form(cluster);
        await cluster.SucceedAsync("status", "--check");

        await fault.Inject(cluster);

        await cluster.UntilAsync(() => ReportsAsync(cluster, fault, "status", "--check"));
        await cluster.UntilAsync(() => ReportsAsync(cluster, fault, "doctor"));
        await cluster.UntilAsync(() => NodeReportsAsync(cluster, fault));
        await cluster.UntilAsync(() => ProbesAgreeAsync(cluster, fault));
        if (fault.Works)
        {
            await cluster.UntilAsync(() => fault.Experiment.Predict(cluster));
            await cluster.UntilAsync(() => fault.Experiment.Try(cluster));
        }
        else
        {
            Assert.False(await fault.Experiment.Predict(cluster), cluster.Transcript);
            Assert.False(await fault.Experiment.Try(cluster), cluster.Transcript);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task The_record_of_a_backup_outlives_the_node_that_served_it()
    {
        Prerequisite.RequireLinuxX64();
        await using var cluster = new FaultCluster();
        await cluster.FormAsync(3);
        await cluster.SucceedAsync("status", "--check");

        await cluster[2].Node.BackupAsync(Stream.Null, allowStale: true, TestContext.Current.CancellationToken);
        await Poll.UntilAsync(() => File.Exists(cluster.PathOf("n0/last-backup")));
        await cluster.StopAsync(2);

        await cluster.UntilAsync(async () =>
            (await cluster.RunAsync("doctor")).Output.Contains("ok    last backup", StringComparison.Ordinal)
        );
    }

    private static async Task<bool> ReportsAsync(FaultCluster cluster, Fault fault, params string[] command)
    {
        (int code, JsonNode[]? conditions) = await Experiment.ListAsync(cluster, command);
        return code != 0 == fault.Finding.EndsWith("failing", StringComparison.Ordinal)
            && conditions is not null
            && (fault.Finding.Length == 0 || conditions.Any(each => $"{each["id"]} {each["state"]}" == fault.Finding));
    }

    // Checks the console's data, the metrics on which the alert rules are based, and the log.
    private static async Task<bool> NodeReportsAsync(FaultCluster cluster, Fault fault)
    {
        HealthSample sample = await cluster[0].Node.Health.SampleAsync();
        string[] metrics = (await cluster.GetAsync("/metrics", cluster.Token) ?? "").Split('\n');
        JsonNode console = JsonNode.Parse(await cluster.GetAsync("/api/v1/cluster", cluster.Token) ?? "{}")!;
        bool isHealthy = "healthy".Equals($"{console["health"]}", StringComparison.OrdinalIgnoreCase);
        if (fault.Finding.Split(' ') is not [var id, var state])
        {
            return isHealthy && sample.Health.Passes;
        }

        // A node asks for a first backup only after two days.
        if (id == BackupRules.Backup.Id)
        {
            return isHealthy
                && !metrics.Any(static line => line.StartsWith("graft_backup_age", StringComparison.Ordinal));
        }

        // The node's own timer would need two periods to log the condition.
        using var kept = new KeptLog();
        var log = new HealthLog(write => write(kept));
        log.Record(sample.Problems, TimeSpan.Zero);
        log.Record(sample.Problems, HealthMonitor.Interval);
        return isHealthy == (state == "warning")
            && console["conditions"]?.AsArray().Any(each => $"{each!["id"]} {each["state"]}" == fault.Finding) == true
            && kept.Lines.Any(line => line.Text.Contains($" {id} ({state})", StringComparison.Ordinal))
            && metrics.Any(line =>
                line.StartsWith("graft_health_condition{", StringComparison.Ordinal)
                && line.Contains($"graft_condition=\"{id}\"", StringComparison.Ordinal)
                && line.EndsWith(state == "warning" ? " 1" : " 3", StringComparison.Ordinal)
            );
    }

    private static async Task<bool> ProbesAgreeAsync(FaultCluster cluster, Fault fault)
    {
        bool isReady = await cluster.GetAsync("/readyz", null) is not null;
        return isReady == (fault.Finding != "no-quorum failing" && !fault.StallsFirstNode)
            && isReady == await cluster.IsServingGrpcAsync()
            && (
                fault.Experiment != Experiment.Write
                || fault.Works == await cluster.GetAsync("/readyz?write", null) is not null
            );
    }
}
