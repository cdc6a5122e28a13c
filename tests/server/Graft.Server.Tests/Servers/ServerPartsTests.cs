using Graft.Network;

namespace Graft.Server.Tests;

public sealed class ServerPartsTests
{
    [Fact]
    public async Task A_server_with_a_custom_state_machine_keeps_its_extensions()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-parts-");
        var options = new ServerOptions
        {
            DataDirectory = directory.FullName,
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            StateMachine = static () => new NoStateMachine(),
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        var parts = new ServerParts { Routes = static _ => [new Route("/extension", RequiredPermission.Nothing)] };
        try
        {
            await using GraftServer server = await GraftServer.StartAsync(
                options,
                parts,
                TestContext.Current.CancellationToken
            );

            Assert.Contains(server.Routes, static route => route.Path == "/extension");
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
