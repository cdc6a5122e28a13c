using System.IO.Compression;
using System.Runtime.InteropServices;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Opens files that released versions wrote. <c>tests/Releases/README.md</c> describes them.</summary>
public sealed class ReleasedDataTests : IDisposable
{
    private const string People = "SELECT * FROM people";

    private readonly string _root = Directory.CreateTempSubdirectory("graft-released-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    /// <summary>Without its database files, the node restores the snapshot and replays the log after it.</summary>
    [Theory]
    [InlineData("0.2.0", true)]
    [InlineData("0.2.0", false)]
    public async Task A_data_directory_opens_with_its_rows_and_accounts(string release, bool keepsDatabaseFiles)
    {
        await ExtractAsync(release, "server");
        if (!keepsDatabaseFiles)
        {
            Directory.Delete(PathOf("data/sqlite"), recursive: true);
        }

        await using GraftServer server = await StartAsync("data", PathOf("secret"));

        string[] cluster = ["-c", $"{server.Address}"];
        string[] root = [.. cluster, "--token-file", PathOf("root.token")];
        string[] reports = [.. cluster, "--token-file", PathOf("reports.token")];
        string[] ada = [.. cluster, "--user", "ada", "--password-file", PathOf("ada.password")];
        Assert.Equal(await ReadExpectedAsync(release, "server"), await QueryAsync(People, reports));
        Assert.Equal("1,250,1", await QueryAsync("SELECT id, detail ->> 'amount', detail ->> 'paid' FROM orders", ada));
        Assert.Equal("added Barbara", await QueryAsync("SELECT body FROM notes('barbara')", root));
        Assert.NotEqual(0, await new TestTerminal().RunAsync(["query", "SELECT * FROM orders", .. reports]));

        // The only node runs this version, so the cluster moves to the newest SQL rules.
        while (server.Database.Machine.SqlRulesVersion != SqlRules.Newest.Number)
        {
            await Task.Delay(10, Token);
        }

        await new TestTerminal().ExpectAsync(0, ["command", "INSERT INTO people(name) VALUES ('Alan')", .. root]);
        Assert.Equal("5", await QueryAsync("SELECT count(*) FROM notes", root));
        Assert.Equal("ok", await QueryAsync("PRAGMA integrity_check", root));
    }

    [Theory]
    [InlineData("0.2.0")]
    public async Task An_archive_restores_its_base_and_the_writes_after_it(string release)
    {
        string archive = await ExtractAsync(release, "archive");
        await using GraftServer server = await StartAsync("data", secretFile: null);
        string[] cluster = ["-c", $"{server.Address}"];

        await new TestTerminal().ExpectAsync(0, "restore", archive, "--to", PathOf("restored.db"));

        await new TestTerminal().ExpectAsync(
            0,
            ["restore", PathOf("restored.db"), "--yes", "--no-safety-copy", .. cluster]
        );
        Assert.Equal(await ReadExpectedAsync(release, "archive"), await QueryAsync(People, cluster));
        Assert.Equal("added Niklaus", await QueryAsync("SELECT body FROM notes('niklaus')", cluster));
    }

    private static string FixtureOf(string release, string name) =>
        Path.Join(SourceTree.Root, "tests", "Releases", release, name);

    private static async Task<string> ReadExpectedAsync(string release, string name) =>
        (await File.ReadAllTextAsync(FixtureOf(release, $"{name}-people.csv"), Token)).ReplaceLineEndings("\n").Trim();

    private static async Task<string> QueryAsync(string sql, string[] flags)
    {
        TestTerminal query = await new TestTerminal().ExpectAsync(0, ["query", sql, "--csv", "--no-header", .. flags]);
        return query.Out.ReplaceLineEndings("\n").Trim();
    }

    private string PathOf(string name) => Path.Join(_root, name);

    private async Task<string> ExtractAsync(string release, string name)
    {
        Assert.SkipUnless(
            SqliteLibrary.Load(null).Version == "3.53.4"
                && OperatingSystem.IsLinux()
                && RuntimeInformation.ProcessArchitecture == Architecture.X64,
            "Replaying the fixture's log requires the SQLite library that wrote it, which the fixture omits."
        );
        string directory = name == "server" ? _root : PathOf(name);
        await ZipFile.ExtractToDirectoryAsync(FixtureOf(release, $"{name}.zip"), directory, Token);
        return directory;
    }

    private Task<GraftServer> StartAsync(string data, string? secretFile) =>
        GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = PathOf(data),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                SecretFile = secretFile,
            },
            Token
        );
}
