using System.Runtime.Versioning;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Tests <c>graft run --run-as</c>, started as root.</summary>
[SupportedOSPlatform("linux")]
[Trait("Tier", "All")]
public sealed class RunAsTests : IDisposable
{
    private readonly string _root;

    public RunAsTests()
    {
        Prerequisite.RequireLinuxX64();
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Only root can run as another user.");
        _root = Directory.CreateTempSubdirectory("graft-run-as-").FullName;
        new DirectoryInfo(_root).UnixFileMode |= UnixFileMode.OtherRead | UnixFileMode.OtherExecute;
        Directory.CreateDirectory(Path.Join(_root, "volume"));
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task The_node_and_the_application_run_as_the_user_who_gets_the_empty_directories()
    {
        string output = await RunAsync(
            "echo \"is $(id -u):$(id -G) $HOME $(stat -c %u /proc/$PPID data volume . | xargs) end\"; exec sleep 600",
            until: " end"
        );

        Assert.Contains("is 4000:4001 / 4000 4000 4000 0 end", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Existing_data_keeps_its_owner()
    {
        await File.WriteAllTextAsync(Path.Join(_root, "volume", "old"), "", TestContext.Current.CancellationToken);

        string output = await RunAsync("true", until: "chown -R");

        Assert.Contains("chown -R 4000:4001", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_among_the_files_of_another_is_refused_before_it_creates_directories()
    {
        string address = $"{FreePorts.Reserve()}";
        await using var other = new ProgramMachine(
            _root,
            ["run", "-c", address, "--data", "other", "--files", "volume", "--", "sleep", "600"]
        );
        other.Start();
        await Poll.UntilAsync(() => Directory.Exists(Path.Join(_root, "other")), () => other.Said);

        await RunAsync("true", until: "the node failed to start");

        Assert.False(Directory.Exists(Path.Join(_root, "data")));
    }

    private async Task<string> RunAsync(string script, string until)
    {
        string node = $"{FreePorts.Reserve()}";
        await using var machine = new ProgramMachine(
            _root,
            [
                "run",
                "-c",
                node,
                "--run-as",
                "4000:4001",
                "--data",
                "data",
                "--database",
                "volume/a.db",
                "--",
                "sh",
                "-c",
                script,
            ]
        );
        machine.Start();
        await Poll.UntilAsync(() => machine.Said.Contains(until, StringComparison.Ordinal), () => machine.Said);

        return machine.Said;
    }
}
