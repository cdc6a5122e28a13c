using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Server;

namespace Graft.Cli.Tests;

/// <summary>Undoes writes in an archive that a release wrote. <c>tests/Releases/README.md</c> describes it.</summary>
[Trait("Tier", "All")]
public sealed class ReleasedUndoTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-released-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("0.5.0", "plain")]
    [InlineData("0.5.0", "inside")]
    [InlineData("0.6.0", "plain")]
    [InlineData("0.6.0", "inside")]
    public async Task A_write_in_or_before_a_transaction_of_a_release_is_undone(string release, string table)
    {
        await ReleasedFixtures.ExtractAsync(release, "undo", _root);
        string archive = Path.Join(_root, "archive");
        await using GraftServer server = await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = Path.Join(_root, "server", "data"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                SecretFile = Path.Join(_root, "server", "secret"),
                Archive = archive,
            },
            Token
        );
        await ReleasedFixtures.UntilConvertedAsync(server.Database.Machine);
        string[] root = ["-c", $"{server.Address}", "--token-file", Path.Join(_root, "server", "root.token")];
        string found = await RunAsync("archive", "find", archive, $"DELETE FROM {table}", "--json");
        string entry = $"{JsonNode.Parse(found)!["writes"]![0]!["index"]}";

        await RunAsync(["archive", "undo", archive, entry, "--yes", .. root]);

        string items = await RunAsync(["query", $"SELECT * FROM {table}", "--csv", "--no-header", .. root]);
        Assert.Equal("1,lamp 2,desk 3,mat", items.ReplaceLineEndings(" ").Trim());
    }

    private static async Task<string> RunAsync(params string[] words) =>
        (await new TestTerminal().ExpectAsync(0, words)).Out;
}
