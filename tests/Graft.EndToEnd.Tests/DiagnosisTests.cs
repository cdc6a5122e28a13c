using System.Text.Json;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests the operator's diagnostic commands and recovery from quorum loss.</summary>
[Trait("Tier", "All")]
public sealed class DiagnosisTests : IAsyncDisposable
{
    private readonly GraftNodes _nodes = new();

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task Doctor_reports_problems_in_a_cluster_and_in_a_data_directory()
    {
        await _nodes.StartAsync(3);
        string[] peer = ["-c", _nodes.Addresses[0]];
        await _nodes.ExpectAsync(0, ["command", "CREATE TABLE t(x); INSERT INTO t VALUES ('looked for')", .. peer]);
        GraftCommand well = await _nodes.UntilAsync(0, ["doctor", "--strict", "--backup-age", "off", .. peer]);
        Assert.Contains("3 of 3 voters up; the cluster tolerates 1 failure", well.Out, StringComparison.Ordinal);
        Assert.EndsWith("0 warnings, 0 failures\n", well.Out, StringComparison.Ordinal);

        await _nodes[2].KillAsync();
        using (JsonDocument ill = JsonDocument.Parse((await _nodes.UntilAsync(8, ["doctor", "--json", .. peer])).Out))
        {
            Assert.Equal(1, ill.RootElement.GetProperty("failures").GetInt32());
        }

        Assert.Contains(
            _nodes.Addresses[2],
            (await _nodes.ExpectAsync(3, ["ping", .. peer])).Out,
            StringComparison.Ordinal
        );
        await _nodes[1].StopAsync(_nodes.Bound);
        await _nodes.ExpectAsync(0, "log", "verify", "n2");
        GraftCommand found = await _nodes.ExpectAsync(0, "log", "inspect", "n2", "--grep", "looked for");
        string index = found.Out.TrimEnd().Split('\n')[^1].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0];
        Assert.Contains(
            "INSERT INTO t VALUES ('looked for')",
            (await _nodes.ExpectAsync(0, "log", "show", "n2", index)).Out,
            StringComparison.Ordinal
        );

        // A record followed by later records must have been durable, so a bad checksum there is corruption.
        string segment = Directory.GetFiles(_nodes.PathOf("n2/log"), "*.log").Order(StringComparer.Ordinal).First();
        byte[] bytes = await File.ReadAllBytesAsync(segment, _nodes.Bound);
        bytes[bytes.AsSpan().IndexOf("looked for"u8)] ^= 1;
        await File.WriteAllBytesAsync(segment, bytes, _nodes.Bound);
        Assert.Contains("FAIL", (await _nodes.ExpectAsync(8, "log", "verify", "n2")).Out, StringComparison.Ordinal);
        await _nodes.ExpectAsync(8, "doctor", "--data", "n2");
    }

    [Fact]
    public async Task Events_and_watching_end_with_130_when_they_are_interrupted()
    {
        await _nodes.StartAsync(1);
        foreach (
            (string[] typed, string mark) in new (string[], string)[]
            {
                (["events"], "leads in term"),
                (["status", "--watch"], "HEALTHY"),
            }
        )
        {
            await using ExampleProcess follower = ExampleProcess.Start(
                GraftCommand.Project,
                [.. typed, "-c", _nodes.Addresses[0]]
            );
            await follower.ReadAsync(mark, _nodes.Bound);
            await follower.InterruptAsync(130, _nodes.Bound);
        }
    }

    [Fact]
    public async Task Short_lived_clients_cause_no_warnings()
    {
        await _nodes.StartAsync(1);
        for (int i = 0; i < 2; i++)
        {
            await _nodes.ExpectAsync(0, "command", "CREATE TABLE IF NOT EXISTS t(x)", "-c", _nodes.Addresses[0]);
            await _nodes.ExpectAsync(0, "query", "SELECT 1", "-c", _nodes.Addresses[0]);
        }

        await _nodes[0].StopAsync(_nodes.Bound);

        // A busy machine may cause a slow fsync warning.
        Assert.DoesNotContain(_nodes.Said.Split('\n'), static line =>
            line.Contains(" warn ", StringComparison.Ordinal) && !line.Contains("slow fsync", StringComparison.Ordinal)
        );
    }
}
