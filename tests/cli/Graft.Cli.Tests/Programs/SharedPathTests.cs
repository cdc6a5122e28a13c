using System.Diagnostics;
using Graft.Network;
using Graft.Run;
using Graft.Run.Supervisor;
using Graft.Server;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests nodes of <c>graft run</c> that name the same database file, directory or data directory.</summary>
[Trait("Tier", "All")]
public sealed class SharedPathTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-shared-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("database")]
    [InlineData("directory")]
    public async Task The_second_node_is_refused_before_it_creates_anything(string kind)
    {
        Prerequisite.RequireLinuxX64();
        string path = PathOf("shared");
        await using (await StartAsync("first"))
        {
            IOException refusal = await Assert.ThrowsAsync<IOException>(() => StartAsync("second"));

            Assert.StartsWith(
                $"Another Graft node is using the {kind} {path}.",
                refusal.Message,
                StringComparison.Ordinal
            );
            Assert.False(Directory.Exists(PathOf("second")));
        }

        await using ProgramNode successor = await StartAsync("second");

        Task<ProgramNode> StartAsync(string name) => StartNodeAsync(name, kind, path);
    }

    [Fact]
    public async Task A_node_on_a_data_directory_in_use_is_refused_before_it_kills_the_application()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("prlimit");
        await using ProgramNode first = await StartNodeAsync("data", "database", PathOf("first.db"));
        var start = new ProcessStartInfo("prlimit", [$"--rss={new RunMark(PathOf("data")).Value}", "cat"])
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        using Process application = Process.Start(start)!;
        Assert.Equal("started", await EchoAsync("started"));

        StorageRefusedException refusal = await Assert.ThrowsAsync<StorageRefusedException>(() =>
            StartNodeAsync("data", "database", PathOf("second.db"))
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

    private Task<ProgramNode> StartNodeAsync(string name, string kind, string path) =>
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
                Databases = kind is "database" ? [new ProgramDatabase("shared", path)] : [],
                Roots = kind is "directory" ? [new ProgramRoot("shared", path)] : [],
                Machines = [],
                Supervisor = ["false"],
                Home = PathOf(name),
            },
            TestContext.Current.CancellationToken
        );

    private string PathOf(string name) => Path.Join(_folder.FullName, name);
}
