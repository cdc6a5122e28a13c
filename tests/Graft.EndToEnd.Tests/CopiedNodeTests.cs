using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>A second machine starts from a volume snapshot of a running node.</summary>
[Trait("Tier", "All")]
public sealed class CopiedNodeTests
{
    private const int Refused = 6;
    private const string Started = "application-started";

    [Theory]
    [InlineData("start", "NodeReady")]
    [InlineData("run", Started)]
    public async Task A_copy_is_refused_and_stays_refused_after_the_original_stops(string verb, string ready)
    {
        Prerequisite.RequireLinuxX64();
        await using var nodes = new GraftNodes();
        string address = FreePorts.Reserve().ToString();
        string copyAddress = FreePorts.Reserve().ToString();
        string originalPath = Directory.CreateDirectory(nodes.PathOf("original")).FullName;
        string copyPath = nodes.PathOf("copy");
        await using ExampleProcess original = Start(verb, address, originalPath);
        await original.ReadAsync(ready, nodes.Bound);

        // Pause the node, because cp fails if a file is renamed during the copy.
        original.Send(ProcessSignal.Stop);
        await ExternalCommand.AssertSucceedsAsync("cp", ["-a", originalPath, copyPath], nodes.Bound);
        original.Send(ProcessSignal.Continue);
        await nodes.UntilAsync(0, "status", "-c", address);

        await AssertCopyIsRefusedAsync();
        await nodes.UntilAsync(0, "status", "-c", address);

        await original.KillAsync();
        await AssertCopyIsRefusedAsync();

        async Task AssertCopyIsRefusedAsync()
        {
            await using ExampleProcess copy = Start(verb, copyAddress, copyPath);
            string output = await copy.AssertEndedAsync(Refused, nodes.Bound);
            Assert.Contains($"was already running at {address}", output, StringComparison.Ordinal);
            Assert.Contains("graft backup", output, StringComparison.Ordinal);
            Assert.DoesNotContain(ready, output, StringComparison.Ordinal);
        }
    }

    private static ExampleProcess Start(string verb, string address, string directory)
    {
        string[] node = [verb, address, "-c", address, "--data", Path.Join(directory, "data"), "--json"];
        string database = Path.Join(directory, "a.db");
        string[] run = [.. node, "--database", database, "--", "sh", "-c", $"echo {Started}; exec sleep 600"];
        return ExampleProcess.Start(GraftCommand.Project, verb is "run" ? run : node);
    }
}
