using System.Globalization;

namespace Graft.EndToEnd.Tests;

/// <summary>The benchmark of open transactions gives figures, and leaves nothing behind.</summary>
public sealed class TransactionsBenchmarkTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound =
        CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);

    private readonly string _root = Directory.CreateTempSubdirectory("graft-bench-test-").FullName;
    private ExampleProcess? _benchmark;

    public TransactionsBenchmarkTests() => _bound.CancelAfter(TimeSpan.FromMinutes(2));

    [Fact]
    public async Task Transactions_are_measured_beside_those_of_a_local_file()
    {
        Start("--rows", "1", "--clients", "4");

        double commits = await NumberAsync("perSecond");
        double firstTries = await NumberAsync("firstTries");
        double conflicts = await NumberAsync("conflictsPerSecond");
        double local = await NumberAsync("perSecond");

        // All choose the same row.
        Assert.True(commits > 0 && conflicts > 0 && firstTries < 1 && local > 0, _benchmark!.Said);
        await AssertEndedAsync();
    }

    [Fact]
    public async Task Plain_writes_are_measured_beside_transactions_that_insert()
    {
        Start("--insert", "--writers", "1", "--clients", "4", "--pause", "0");

        double commits = await NumberAsync("perSecond");
        double firstTries = await NumberAsync("firstTries");
        double alone = await NumberAsync("alone");
        double beside = await NumberAsync("beside");

        Assert.True(commits > 0 && firstTries > 0 && alone > 0 && beside > 0, _benchmark!.Said);
        await AssertEndedAsync();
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

    // On a busy machine a shorter time can pass without a commit.
    private void Start(params string[] options) => _benchmark = ExampleProcess.Start(
        "Graft.Bench", ["transactions", "--dir", _root, "--seconds", "1.5", "--rounds", "1", "--json", .. options]);

    private async Task<double> NumberAsync(string property) => double.Parse(
        (await _benchmark!.ReadAsync($"\"{property}\": ", _bound.Token)).TrimEnd(','), CultureInfo.InvariantCulture);

    private async Task AssertEndedAsync()
    {
        await _benchmark!.AssertEndedAsync(0, _bound.Token);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_root));
    }
}
