using System.Diagnostics;
using Graft.Network;
using Graft.Run;
using Graft.Run.Supervisor;
using Graft.Server;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests nodes of <c>graft run</c> whose databases, directories or data directories overlap.</summary>
[Trait("Tier", "All")]
public sealed class SharedPathTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-shared-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("--database", "app.db", "--database", "app.db")]
    [InlineData("--files", "site", "--files", "site")]
    [InlineData("--files", "site", "--database", "site/db/app.db")]
    [InlineData("--database", "site/db/app.db", "--files", "site")]
    [InlineData("--files", "site", "--data", "site/node")]
    [InlineData("--data", "site/node", "--files", "site")]
    public async Task The_second_node_is_refused_before_it_creates_anything(
        string firstOption,
        string firstPath,
        string option,
        string path
    )
    {
        Prerequisite.RequireLinuxX64();
        await using (await StartAsync("first", firstOption, firstPath))
        {
            IOException refusal = await Assert.ThrowsAsync<IOException>(() => StartAsync("second", option, path));

            Assert.StartsWith($"The {option} path {PathOf(path)} ", refusal.Message, StringComparison.Ordinal);
            Assert.Contains(PathOf(firstPath), refusal.Message, StringComparison.Ordinal);
            Assert.False(Directory.Exists(PathOf(option is "--data" ? path : "second")));
        }

        await using ProgramNode successor = await StartAsync("second", option, path);

        Task<ProgramNode> StartAsync(string name, string flag, string value) =>
            flag is "--data"
                ? StartNodeAsync(value, "--database", PathOf($"{name}.db"))
                : StartNodeAsync(name, flag, PathOf(value));
    }

    [Fact]
    public async Task A_node_of_graft_start_creates_no_data_directory_in_a_replicated_directory()
    {
        Prerequisite.RequireLinuxX64();
        await using ProgramNode first = await StartNodeAsync("first", "--files", PathOf("site"));
        ServerOptions server = NodeStart.NewServer(PathOf("site/node"), new NodeAddress("127.0.0.1", 0));
        server.Found = true;

        IOException refusal = await Assert.ThrowsAsync<IOException>(async () =>
        {
            await using NodeHost second = await NodeHost.StartAsync(
                new NodeStart(server, Program: null),
                TestContext.Current.CancellationToken
            );
        });

        Assert.Contains($"is in {PathOf("site")}, which another", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(PathOf("site")));
    }

    [Fact]
    public async Task A_node_on_a_data_directory_in_use_is_refused_before_it_kills_the_application()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("prlimit");

        // A node of graft run would kill the stand-in for its application whenever it starts a run.
        ServerOptions server = NodeStart.NewServer(PathOf("data"), new NodeAddress("127.0.0.1", 0));
        server.Found = true;
        await using NodeHost first = await NodeHost.StartAsync(
            new NodeStart(server, Program: null),
            TestContext.Current.CancellationToken
        );
        var start = new ProcessStartInfo("prlimit", [$"--rss={new RunMark(PathOf("data")).Value}", "cat"])
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        using Process application = Process.Start(start)!;
        Assert.Equal("started", await EchoAsync("started"));

        StorageRefusedException refusal = await Assert.ThrowsAsync<StorageRefusedException>(() =>
            StartNodeAsync("data", "--database", PathOf("second.db"))
        );

        Assert.StartsWith("The data directory is in use", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("alive", await EchoAsync("alive"));
        application.Kill();

        async Task<string?> EchoAsync(string line)
        {
            await application.StandardInput.WriteLineAsync(line.AsMemory(), TestContext.Current.CancellationToken);
            return await application.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken);
        }
    }

    private Task<ProgramNode> StartNodeAsync(string name, string option, string path) =>
        ProgramNode.StartAsync(
            new ServerOptions
            {
                DataDirectory = PathOf(name),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            new ProgramOptions
            {
                Command = ["site"],
                Databases = option is "--database" ? [new ProgramDatabase("shared", path)] : [],
                Roots = option is "--files" ? [new ProgramRoot("shared", path)] : [],
                Machines = [],
                Supervisor = ["false"],
                Home = PathOf(name),
            },
            TestContext.Current.CancellationToken
        );

    private string PathOf(string name) => Path.Join(_folder.FullName, name);
}
