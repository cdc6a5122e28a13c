using System.Globalization;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>The benchmark of interactive transactions reports results and cleans up.</summary>
[Trait("Tier", "All")]
public sealed class TransactionsBenchmarkTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();

    private readonly string _root = Directory.CreateTempSubdirectory("graft-bench-test-").FullName;
    private ExampleProcess? _benchmark;

    // All clients update the same row, so some transactions need a retry. That holds only for optimistic ones: after
    // the warm-up's conflicts, a node can give the others the write lock before they read.
    [Fact]
    public async Task Transactions_are_compared_with_those_on_a_local_file()
    {
        double[] figures = await MeasureAsync(
            ["--rows", "1", "--clients", "4", "--optimistic"],
            "perSecond",
            "firstTries",
            "conflictsPerSecond",
            "perSecond"
        );

        Assert.True(figures[1] < 1, "No transaction was retried.");
    }

    [Fact]
    public async Task Plain_writes_are_measured_concurrently_with_inserting_transactions()
    {
        double[] figures = await MeasureAsync(
            ["--insert", "--writers", "1", "--clients", "4", "--pause", "0"],
            "perSecond",
            "firstTries",
            "alone",
            "beside"
        );

        Assert.InRange(figures[1], double.Epsilon, 1);
    }

    public async ValueTask DisposeAsync()
    {
        if (_benchmark is not null)
        {
            await _benchmark.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    // Returns the named figures, all of which must be positive.
    private async Task<double[]> MeasureAsync(string[] options, params string[] properties)
    {
        _benchmark = ExampleProcess.Start(
            "Graft.Bench",
            ["transactions", "--dir", _root, "--commits", "20", "--rounds", "1", "--json", .. options]
        );
        double[] figures = new double[properties.Length];
        for (int i = 0; i < figures.Length; i++)
        {
            figures[i] = await NumberAsync(properties[i]);
            Assert.True(figures[i] > 0, $"{properties[i]} is not positive.");
        }

        await AssertEndedAsync();
        return figures;
    }

    private async Task<double> NumberAsync(string property) =>
        double.Parse(
            (await _benchmark!.ReadAsync($"\"{property}\": ", _bound.Token)).TrimEnd(','),
            CultureInfo.InvariantCulture
        );

    private async Task AssertEndedAsync()
    {
        await _benchmark!.AssertEndedAsync(0, _bound.Token);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_root));
    }
}
