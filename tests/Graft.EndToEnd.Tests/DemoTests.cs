using System.Text.Json;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests the demo: its cluster is broken interactively, recovers, and leaves no files behind.</summary>
public sealed class DemoTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly string _root = Directory.CreateTempSubdirectory("graft-demo-test-").FullName;
    private ExampleProcess? _demo;

    private CancellationToken Bound => _bound.Token;

    [Fact]
    public async Task A_crashed_leader_is_replaced_and_rejoins_and_the_demo_cleans_up()
    {
        _demo = Start("demo", "--port", "0");
        await _demo.ReadAsync("Loaded sample data: ", Bound);
        await _demo.ReadAsync("q to quit", Bound);

        await _demo.TypeAsync("k", Bound);
        string crashed = await _demo.ReadAsync("you crashed ", Bound);
        await _demo.ReadAsync(" is the leader (term ", Bound);
        await _demo.TypeAsync("h", Bound);
        await _demo.ReadAsync($"{crashed} is back and has caught up", Bound);
        await _demo.TypeAsync("q", Bound);

        Assert.Contains("Data deleted", await _demo.AssertEndedAsync(0, Bound), StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_root));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_scripted_demo_prints_working_addresses_and_exits_on_interrupt()
    {
        _demo = Start("demo", "--port", "0", "--nodes", "1", "--no-input", "--seconds", "30", "--json");
        using JsonDocument ready = JsonDocument.Parse("{" + await _demo.ReadAsync("{", Bound));
        string address = ready.RootElement.GetProperty("nodes")[0].GetProperty("address").GetString()!;

        GraftCommand found = await GraftCommand.RunAsync(
            "",
            ["query", "--csv", "--no-header", "SELECT count(*) FROM orders", "-c", address],
            Bound
        );
        GraftCommand status = await GraftCommand.RunAsync("", ["status", "--json", "-c", address], Bound);
        GraftCommand misplaced = await GraftCommand.RunAsync("", ["command", "schema.sql", "-c", address], Bound);
        await _demo.InterruptAsync(0, Bound);

        Assert.Equal("1000\r\n", found.Out);
        Assert.Contains("\"changes\":\"24h,1GiB\"", status.Out, StringComparison.Ordinal);
        Assert.Contains("archiveState", status.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("archiveTrouble", status.Out, StringComparison.Ordinal);
        Assert.Contains($"graft command -f schema.sql -c {address}", misplaced.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_root));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_data_directory_persists_across_runs()
    {
        string data = Path.Join(_root, "kept");
        _demo = Start("demo", "--port", "0", "--nodes", "1", "--no-input", "--seconds", "0.5", "--data", data);
        await _demo.ReadAsync("Loaded sample data: ", Bound);
        await _demo.AssertEndedAsync(0, Bound);
        await _demo.DisposeAsync();

        _demo = Start("demo", "--port", "0", "--nodes", "1", "--no-input", "--seconds", "0.5", "--data", data);
        await _demo.ReadAsync("Using the data from the previous run", Bound);
        await _demo.AssertEndedAsync(0, Bound);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Loading_the_sample_data_may_take_longer_than_the_request_timeout()
    {
        _demo = Start("demo", "--port", "0", "--nodes", "1", "--no-input", "--seconds", "0.1", "--timeout", "1ms");

        await _demo.ReadAsync("Loaded sample data: ", Bound);
        await _demo.AssertEndedAsync(0, Bound);
    }

    public async ValueTask DisposeAsync()
    {
        if (_demo is not null)
        {
            await _demo.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    // Disable diagnostics, because a killed runtime leaves its debugger pipes in TMPDIR.
    private ExampleProcess Start(params string[] typed) =>
        ExampleProcess.Start(
            GraftCommand.Project,
            typed is [.., "--timeout", _] ? typed : [.. typed, "--timeout", HangLimit.Argument],
            ("TMPDIR", _root),
            ("DOTNET_EnableDiagnostics", "0")
        );
}
