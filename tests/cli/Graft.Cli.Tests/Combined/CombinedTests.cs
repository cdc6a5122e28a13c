using System.Collections.Concurrent;
using System.Globalization;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>
/// Whatever a cluster has done, every way of getting its data back returns that data. Each seed runs a random subset of
/// the <see cref="Feature"/>s on an in-process cluster, and then audits the cluster.
/// </summary>
/// <remarks>A seed determines the operations, but not their timing, because the nodes use real sockets.</remarks>
[Trait("Tier", "All")]
[Trait("Needs", "VecJs")]
[Trait("Needs", "spatialite")]
public sealed class CombinedTests(ITestOutputHelper output)
{
    // With fewer seeds, chance could leave a pair uncovered.
    private const int SeedsForAllPairs = 100;

    [Fact]
    public async Task Every_way_of_getting_the_data_back_returns_that_data()
    {
        Prerequisite.RequireLinuxX64();
        (int first, int count) = (Read("GRAFT_COMBINED_SEED", 1), Read("GRAFT_COMBINED_SEEDS", TestTier.Size(2, 6)));
        var coverage = new FeatureCoverage();
        var failures = new ConcurrentBag<int>();

        await Parallel.ForAsync(first, first + count, TestContext.Current.CancellationToken, async (seed, _) =>
        {
            var run = new CombinedRun(seed);
            if (await Record.ExceptionAsync(() => RunAsync(run, coverage)) is { } failure)
            {
                failures.Add(seed);
                output.WriteLine(
                    $"Seed {seed} failed. Repeat it with GRAFT_COMBINED_SEED={seed} GRAFT_COMBINED_SEEDS=1.\n"
                        + $"{run.Describe()}\n{failure}\n"
                );
            }
        });

        output.WriteLine($"{count} seeds, {failures.Count} failed. {coverage.Describe()}");
        Assert.True(
            failures.IsEmpty,
            $"These seeds failed, as the output describes: {string.Join(' ', failures.Order())}"
        );
        Assert.True(count < SeedsForAllPairs || coverage.FindMissing().Count == 0, coverage.Describe());
    }

    private static async Task RunAsync(CombinedRun run, FeatureCoverage coverage)
    {
        using (run)
        {
            int nodes = Array.Exists(FeatureCoverage.Faults, run.Has) ? 3 : 1;
            await using var cluster = new CombinedCluster(run, "original", run.Archive);
            await cluster.StartAsync(nodes);
            List<AuditedDatabase> databases = await new CombinedWorkload(run, cluster).RunAsync();
            await new CombinedAudit(run, cluster).RunAsync(databases);
            databases = databases.FindAll(database => run.Has(database.Kind));
            foreach (AuditedDatabase database in databases)
            {
                coverage.Add([.. database.Succeeded, .. run.ClusterFeatures.Select(static each => new[] { each })]);
            }

            coverage.Add([.. databases.Select(static each => new[] { each.Kind })]);
        }
    }

    private static int Read(string variable, int fallback) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : fallback;
}
