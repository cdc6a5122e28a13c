using Graft.Network;
using Graft.Run;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests nodes of <c>graft run</c> that name the same database file or directory.</summary>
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

        Task<ProgramNode> StartAsync(string name) =>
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
    }

    private string PathOf(string name) => Path.Join(_folder.FullName, name);
}
