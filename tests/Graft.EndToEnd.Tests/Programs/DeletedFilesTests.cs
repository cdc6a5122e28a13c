using System.Runtime.Versioning;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Deletions on three machines with real processes, within this release and across an upgrade.</summary>
[Trait("Tier", "All")]
[SupportedOSPlatform("linux")]
public sealed class DeletedFilesTests : IAsyncDisposable
{
    private const string Upload = """
        mkdir -p data/uploads/albums data/uploads/empty && cd data/uploads
        for n in $(seq 200); do head -c $((n * 97)) /dev/urandom > $n; done
        head -c 3000000 /dev/urandom > albums/video && chmod 640 albums/video && ln -sfn ../1 albums/cover
        """;

    private const string Listing = """
        find data -mindepth 1 -printf '%p %y %m %l\n' | LC_ALL=C sort
        find data -type f -exec sha256sum {} + | LC_ALL=C sort
        """;

    private const string Names = "find data -mindepth 1 | LC_ALL=C sort | xargs";

    private readonly GraftNodes _directory = new();
    private readonly string[] _nodes = [.. Enumerable.Range(0, 3).Select(static _ => $"{FreePorts.Reserve()}")];
    private readonly ProgramMachine?[] _machines = new ProgramMachine?[3];

    public DeletedFilesTests() => Prerequisite.RequireLinuxX64();

    private string Said => string.Join("\n---\n", _machines.Select(static machine => machine?.Said));

    public async ValueTask DisposeAsync()
    {
        await KillAsync(0, 1, 2);
        await _directory.DisposeAsync();
    }

    [Fact]
    public async Task One_command_returns_every_byte_after_a_deletion_a_failover_and_a_restart_of_all_nodes()
    {
        await StartClusterAsync(GraftCommand.Program);
        (int active, string before) = await ExecuteAsync($"({Upload}); {Listing}");

        Directory.Delete(PathOn(active, "data/uploads"), recursive: true);
        await ExecuteAsync("sync data");
        await KillAsync(active);
        string afterFailover = (await ExecuteAsync(Names)).Output;
        await KillAsync(0, 1, 2);
        await StartClusterAsync(GraftCommand.Program);
        await RunAsync("restore", "--deleted", "1h", "--yes");

        Assert.Equal("", afterFailover);
        Assert.Equal(before, (await ExecuteAsync(Listing)).Output);
    }

    [Fact]
    [Trait("Job", "Packages")]
    [Trait("Needs", "released-cli")]
    public async Task An_old_node_with_the_new_supervisor_takes_over_and_no_deletion_of_the_application_returns()
    {
        string installed = Install(Prepared.PathOf($"released-cli-{Settings.ReleasedCommit}"));
        await StartClusterAsync(installed);
        await UpgradePackageAsync(installed);
        await RestartAsync(0);
        await RestartAsync(2);
        await MoveApplicationAsync(0);
        await ExecuteAsync("cd data; mkdir -p a b; touch earlier own outside a/1 a/2 b/1 b/2; sync .; rm earlier");

        await KillAsync(0);
        await MoveApplicationAsync(1);
        await RestartAsync(0);
        Assert.True(File.Exists(PathOn(1, "has-new-supervisor")), Said);
        File.Delete(PathOn(1, "data/outside"));
        await ExecuteAsync("cd data; rm own; mv a old; rm -r old; mv b c; mv c/1 c/3; rm c/3");
        await KillAsync(1);
        string names = (await ExecuteAsync(Names)).Output;

        // On a slow machine, the old node has made the outside deletion final.
        bool wasRestored = Said.Contains("under release 0.6.0", StringComparison.Ordinal);
        Assert.Equal($"data/c data/c/2{(wasRestored ? " data/outside" : "")}", names);
        TestContext.Current.TestOutputHelper!.WriteLine($"The outside deletion was restored: {wasRestored}");
    }

    // A running node starts its supervisor from the path of its own executable.
    private static async Task UpgradePackageAsync(string executable)
    {
        string script = $"#!/bin/sh\ntouch has-new-supervisor\nexec {GraftCommand.InShell} \"$@\"\n";
        await File.WriteAllTextAsync($"{executable}.new", script, TestContext.Current.CancellationToken);
        File.SetUnixFileMode($"{executable}.new", File.GetUnixFileMode(executable));
        File.Move($"{executable}.new", executable, overwrite: true);
    }

    // Returns the executable of a private copy of a release.
    private string Install(string assembly)
    {
        string directory = Directory.CreateDirectory(_directory.PathOf("installed")).FullName;
        foreach (string file in Directory.GetFiles(Path.GetDirectoryName(assembly)!))
        {
            File.Copy(file, Path.Join(directory, Path.GetFileName(file)));
        }

        return Path.Join(directory, GraftCommand.Project);
    }

    private string PathOn(int at, string path) => _directory.PathOf($"machine{at}/{path}");

    private void Start(int at, string program)
    {
        string[] options = ["-c", string.Join(',', _nodes), "--data", "node", "--files", "data"];
        _machines[at] = new ProgramMachine(
            Directory.CreateDirectory(PathOn(at, "")).FullName,
            ["run", _nodes[at], .. options, "--", "sleep", "6000"]
        )
        {
            Program = program,
        };
        _machines[at]!.Start();
    }

    private async Task StartClusterAsync(string program)
    {
        Array.ForEach([0, 1, 2], at => Start(at, program));
        await UntilRedundantAsync();
    }

    private async Task RestartAsync(int at)
    {
        await KillAsync(at);
        Start(at, GraftCommand.Program);
        await UntilRedundantAsync();
    }

    private async Task KillAsync(params int[] machines)
    {
        foreach (int at in machines)
        {
            await (_machines[at]?.DisposeAsync() ?? default);
            _machines[at] = null;
        }
    }

    private Task<GraftCommand> UntilRedundantAsync() => RunAsync("status", "--check");

    private Task MoveApplicationAsync(int at) =>
        Poll.UntilAsync(async () =>
        {
            // The command fails if that machine has already won the election.
            await GraftCommand.RunAsync("", ["leader", _nodes[at], "-c", string.Join(',', _nodes)], _directory.Bound);
            return (await ExecuteAsync("true")).Machine == at;
        });

    // Repeats a command until it succeeds.
    private Task<GraftCommand> RunAsync(params string[] typed) =>
        Poll.UntilAsync(
            () => GraftCommand.RunAsync("", [.. typed, "-c", string.Join(',', _nodes)], _directory.Bound),
            static ended => ended.Code == 0
        );

    // Runs a script on the machine that runs the application, and waits until its changes are replicated.
    private Task<(int Machine, string Output)> ExecuteAsync(string script)
    {
        const string Marker = "executed";
        int attempts = 0;
        return Poll.UntilAsync(RunOnNextAsync, static ran => ran.Machine >= 0);

        async Task<(int Machine, string Output)> RunOnNextAsync()
        {
            int at = attempts++ % _machines.Length;
            string[] command = ["exec", "-q", "--data", "node", "--", "sh", "-c", $"{script}\necho {Marker}"];
            GraftCommand? ended = _machines[at] is { } machine
                ? await GraftCommand.RunAsync("", command, _directory.Bound, machine.Directory)
                : null;
            return
                ended?.Code == 0 && ended.Out.Trim() is var output && output.EndsWith(Marker, StringComparison.Ordinal)
                ? (at, output[..^Marker.Length].Trim())
                : (-1, $"{ended}\n{Said}");
        }
    }
}
