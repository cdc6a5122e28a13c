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

    // All clients update the same row, so some transactions need a retry.
    [Fact]
    public Task Transactions_are_compared_with_those_on_a_local_file() =>
        MeasureAsync(
            ["--rows", "1", "--clients", "4"],
            static figures => figures[1] < 1,
            "perSecond",
            "firstTries",
            "conflictsPerSecond",
            "perSecond"
        );

    [Fact]
    public async Task Plain_writes_are_measured_concurrently_with_inserting_transactions()
    {
        double[] figures = await MeasureAsync(
            ["--insert", "--writers", "1", "--clients", "4", "--pause", "0"],
            static _ => true,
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

    // Returns the named figures once all are positive and meet the condition. On a busy machine a short run can end
    // without a commit or a retry, so the duration doubles until then, or until the hang limit fails the test.
    private async Task<double[]> MeasureAsync(
        string[] options,
        Func<double[], bool> condition,
        params string[] properties
    )
    {
        for (double seconds = 0.5; ; seconds *= 2)
        {
            string duration = seconds.ToString(CultureInfo.InvariantCulture);
            _benchmark = ExampleProcess.Start(
                "Graft.Bench",
                ["transactions", "--dir", _root, "--seconds", duration, "--rounds", "1", "--json", .. options]
            );
            if (
                await TryReadFiguresAsync(properties) is { } figures
                && Array.TrueForAll(figures, static figure => figure > 0)
                && condition(figures)
            )
            {
                return figures;
            }

            await _benchmark.DisposeAsync();
            _benchmark = null;
        }
    }

    // Returns null if the run ended without a commit, which the benchmark reports as an error.
    private async Task<double[]?> TryReadFiguresAsync(string[] properties)
    {
        double[] figures = new double[properties.Length];
        try
        {
            for (int i = 0; i < figures.Length; i++)
            {
                figures[i] = await NumberAsync(properties[i]);
            }
        }
        catch (InvalidOperationException ended)
            when (ended.Message.Contains("No transaction committed", StringComparison.Ordinal))
        {
            return null;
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
