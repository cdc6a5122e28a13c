using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Run.Files;
using Graft.Server;
using Graft.Sqlite;
using Graft.Sqlite.Tests;
using Graft.Storage;
using Graft.Testing;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Opens files that released versions wrote. <c>tests/Releases/README.md</c> describes them.</summary>
[Trait("Tier", "All")]
public sealed class ReleasedDataTests : IDisposable
{
    private const string People = "SELECT * FROM people";

    private readonly string _root = Directory.CreateTempSubdirectory("graft-released-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    /// <summary>Without its database files, the node restores the snapshot and replays the log after it.</summary>
    [Theory]
    [InlineData("first", true)]
    [InlineData("first", false)]
    [InlineData("0.1.0", true)]
    [InlineData("0.1.0", false)]
    [InlineData("0.2.0", true)]
    [InlineData("0.2.0", false)]
    [InlineData("0.3.0/effects", true)]
    [InlineData("0.3.0/effects", false)]
    [InlineData("0.3.0/statements", true)]
    [InlineData("0.3.0/statements", false)]
    [InlineData("0.3.0/switched", true)]
    [InlineData("0.3.0/switched", false)]
    [InlineData("0.4.0/effects", true)]
    [InlineData("0.4.0/effects", false)]
    [InlineData("0.4.0/statements", true)]
    [InlineData("0.4.0/statements", false)]
    [InlineData("0.4.0/switched", true)]
    [InlineData("0.4.0/switched", false)]
    [InlineData("0.5.0/effects", true)]
    [InlineData("0.5.0/effects", false)]
    [InlineData("0.5.0/statements", true)]
    [InlineData("0.5.0/statements", false)]
    [InlineData("0.5.0/switched", true)]
    [InlineData("0.5.0/switched", false)]
    [InlineData("0.6.0/effects", true)]
    [InlineData("0.6.0/effects", false)]
    [InlineData("0.6.0/statements", true)]
    [InlineData("0.6.0/statements", false)]
    [InlineData("0.6.0/switched", true)]
    [InlineData("0.6.0/switched", false)]
    public async Task A_data_directory_opens_with_its_rows_and_accounts_and_converts(
        string release,
        bool keepsDatabaseFiles
    )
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

        await ReleasedFixtures.AssertConvertsAsync(server);

        Assert.Equal(await ReadExpectedAsync(release, "server"), await QueryAsync(People, reports));
        await new TestTerminal().ExpectAsync(0, ["command", "INSERT INTO people(name) VALUES ('Alan')", .. root]);
        Assert.Equal("5", await QueryAsync("SELECT count(*) FROM notes", root));
        Assert.Equal("ok", await QueryAsync("PRAGMA integrity_check", root));
    }

    [Theory]
    [InlineData("0.2.0")]
    [InlineData("0.3.0/effects")]
    [InlineData("0.3.0/statements")]
    [InlineData("0.3.0/switched")]
    [InlineData("0.4.0/effects")]
    [InlineData("0.4.0/statements")]
    [InlineData("0.4.0/switched")]
    [InlineData("0.5.0/effects")]
    [InlineData("0.5.0/statements")]
    [InlineData("0.5.0/switched")]
    [InlineData("0.6.0/effects")]
    [InlineData("0.6.0/statements")]
    [InlineData("0.6.0/switched")]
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
        await ReleasedFixtures.AssertConvertsAsync(server);
    }

    [Theory]
    [InlineData("first")]
    [InlineData("0.1.0")]
    [InlineData("0.2.0")]
    [InlineData("0.3.0/effects")]
    [InlineData("0.3.0/statements")]
    [InlineData("0.4.0/effects")]
    [InlineData("0.4.0/statements")]
    [InlineData("0.5.0/effects")]
    [InlineData("0.5.0/statements")]
    [InlineData("0.6.0/effects")]
    [InlineData("0.6.0/statements")]
    public async Task A_backup_and_a_dump_restore_their_rows_into_a_new_cluster(string release)
    {
        string backups = await ExtractAsync(release, "backup");
        foreach (string name in (string[])["backup.db", "dump.sql"])
        {
            await using GraftServer server = await StartAsync($"from-{name}", secretFile: null);
            string[] cluster = ["-c", $"{server.Address}"];

            await new TestTerminal().ExpectAsync(
                0,
                ["restore", Path.Join(backups, name), "--yes", "--no-safety-copy", .. cluster]
            );

            Assert.Equal(await ReadExpectedAsync(release, "server"), await QueryAsync(People, cluster));
            Assert.Equal("added Barbara", await QueryAsync("SELECT body FROM notes('barbara')", cluster));
            Assert.Equal("ok", await QueryAsync("PRAGMA integrity_check", cluster));
            await ReleasedFixtures.AssertConvertsAsync(server);
        }
    }

    [Theory]
    [InlineData("0.3.0/effects", 1)]
    [InlineData("0.3.0/statements", 0)]
    [InlineData("0.4.0/effects", 1)]
    [InlineData("0.4.0/statements", 0)]
    [InlineData("0.5.0/effects", 1)]
    [InlineData("0.5.0/statements", 0)]
    [InlineData("0.6.0/effects", 1)]
    [InlineData("0.6.0/statements", 0)]
    public async Task An_archive_restores_its_accounts_and_webhooks_into_a_new_cluster(string release, int webhooks)
    {
        await ExtractAsync(release, "server");
        string archive = await ExtractAsync(release, "archive");
        await using GraftServer server = await StartAsync("new", PathOf("secret"));
        string[] cluster = ["-c", $"{server.Address}"];

        await new TestTerminal().ExpectAsync(0, ["restore", archive, "--secret-file", PathOf("secret"), .. cluster]);

        string[] reports = [.. cluster, "--token-file", PathOf("reports.token")];
        string[] ada = [.. cluster, "--user", "ada", "--password-file", PathOf("ada.password")];
        Assert.Equal(await ReadExpectedAsync(release, "archive"), await QueryAsync(People, reports));
        Assert.Equal("1", await QueryAsync("SELECT id FROM orders", ada));
        Assert.NotEqual(0, await new TestTerminal().RunAsync(["query", "SELECT * FROM orders", .. reports]));
        Assert.Equal(webhooks, server.Database.Machine.Webhooks.Current.Count);
        await ReleasedFixtures.AssertConvertsAsync(server);
    }

    [Theory]
    [InlineData("0.3.0/effects")]
    [InlineData("0.3.0/switched")]
    [InlineData("0.4.0/effects")]
    [InlineData("0.4.0/switched")]
    [InlineData("0.5.0/effects")]
    [InlineData("0.5.0/switched")]
    [InlineData("0.6.0/effects")]
    [InlineData("0.6.0/switched")]
    public async Task A_data_directory_keeps_its_webhook_and_vector_index(string release)
    {
        const string Nearest = "SELECT id FROM vector_top_k('places_embedding', vector32('[0.1, 0.9]'), 1)";
        await ExtractAsync(release, "server");

        await using GraftServer server = await StartAsync("data", PathOf("secret"));

        string[] root = ["-c", $"{server.Address}", "--token-file", PathOf("root.token")];
        Assert.Equal("2", await QueryAsync(Nearest, root));
        using var http = new HttpClient { Timeout = HangLimit.Duration };
        string token = await File.ReadAllTextAsync(PathOf("root.token"), Token);
        http.DefaultRequestHeaders.Authorization = new("Bearer", token.Trim());
        string list = await http.GetStringAsync(new Uri($"http://{server.Address}/api/v1/webhooks"), Token);
        JsonNode webhook = Assert.Single(JsonNode.Parse(list)!["webhooks"]!.AsArray())!;
        Assert.Equal("audit people paused", $"{webhook["name"]} {webhook["tables"]![0]} {webhook["state"]}");
    }

    [Theory]
    [InlineData("0.4.0/effects")]
    [InlineData("0.4.0/switched")]
    [InlineData("0.5.0/effects")]
    [InlineData("0.5.0/switched")]
    [InlineData("0.6.0/effects")]
    [InlineData("0.6.0/switched")]
    public async Task A_data_directory_keeps_its_cluster_settings(string release)
    {
        await ExtractAsync(release, "server");

        await using GraftServer server = await StartAsync("data", PathOf("secret"));
        await ReleasedFixtures.UntilConvertedAsync(server.Database.Machine);

        Assert.Equal(TimeSpan.FromSeconds(90), server.Database.Machine.ClusterSettings?[ClusterSetting.WriteTimeLimit]);
    }

    [Theory]
    [InlineData("0.4.0/effects")]
    [InlineData("0.4.0/statements")]
    [InlineData("0.5.0/effects")]
    [InlineData("0.5.0/statements")]
    [InlineData("0.6.0/effects")]
    [InlineData("0.6.0/statements")]
    public async Task A_session_survives_the_upgrade_and_is_valid_in_no_other_cluster(string release)
    {
        await ExtractAsync(release, "server");
        string session = (await File.ReadAllTextAsync(PathOf("session"), Token)).Trim();
        string token = (await File.ReadAllTextAsync(PathOf("root.token"), Token)).Trim();
        await using GraftServer server = await StartAsync("data", PathOf("secret"));
        await using GraftServer other = await StartAsync("other", secretFile: null);
        string[] root = ["-c", $"{server.Address}", "--token-file", PathOf("root.token")];
        string id = await QueryAsync("SELECT rowid FROM people WHERE name = 'Barbara'", root);
        using var http = new HttpClient { Timeout = HangLimit.Duration };

        Assert.Matches("^409", await InsertAsync(other, 1));
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        Assert.Matches($"^200 .*\"last_insert_id\":{id},", await InsertAsync(server, 1));
        Assert.True(await server.Node.Group().OpenSessionAsync(TimeSpan.FromHours(1)) > uint.MaxValue);
        var outcome = new Uri($"http://{server.Address}/api/v1/outcome?session={session}&sequence=1");
        Assert.Contains("\"applied\"", await http.GetStringAsync(outcome, Token), StringComparison.Ordinal);
        Assert.Matches("^200", await InsertAsync(server, 2));

        Assert.Equal("key 2", await QueryAsync("SELECT name FROM people WHERE name LIKE 'key %'", root));

        async Task<string> InsertAsync(GraftServer target, int number)
        {
            using var body = new StringContent($"INSERT INTO people(name) VALUES ('key {number}')");
            body.Headers.Add("Idempotency-Key", $"{session}/{number}");
            var url = new Uri($"http://{target.Address}/db/execute");
            using HttpResponseMessage response = await http.PostAsync(url, body, Token);
            return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(Token)}";
        }
    }

    /// <summary>The node's clock is set to the time of the recording, because changes expire.</summary>
    [Theory]
    [InlineData("0.3.0/effects")]
    [InlineData("0.3.0/switched")]
    [InlineData("0.4.0/effects")]
    [InlineData("0.4.0/switched")]
    [InlineData("0.5.0/effects")]
    [InlineData("0.5.0/switched")]
    [InlineData("0.6.0/effects")]
    [InlineData("0.6.0/switched")]
    public async Task Row_changes_keep_their_positions_and_values(string release)
    {
        await ExtractAsync(release, "server");
        string[] lines = await File.ReadAllLinesAsync(ReleasedFixtures.PathOf(release, "server-changes.jsonl"), Token);
        JsonNode[] expected = [.. lines.Select(static line => JsonNode.Parse(line)!)];
        var recorded = (DateTimeOffset)expected[^1]["time"]!;
        var seams = new NodeSeams
        {
            Disk = new FileDisk(PathOf("data")),
            Time = new SkewedTime(TimeProvider.System, recorded - TimeProvider.System.GetUtcNow()),
            Seed = 1,
            Network = new SocketNetwork(),
        };
        await using var machine = new SqliteStateMachine(new SqliteOptions { Directory = PathOf("data/sqlite") });
        var options = new NodeOptions { DefaultTimeout = HangLimit.Duration };
        await using GraftNode node = await GraftNode.StartAsync(options, seams, _ => machine, Token);
        await node.Group().WaitAsync(cancellation: Token);

        RowChange[] changes = await new SqliteDatabase(node.Group(), machine)
            .ReadChangesAsync(new ChangeStreamOptions { From = 0, Tables = ["people"] }, Token)
            .Take(expected.Length)
            .ToArrayAsync(Token);

        Assert.Equal(
            expected.Select(static item =>
                $"{item["op"]} {item["position"]} {item["before"]?["drawn"]} {item["after"]?["drawn"]}"
            ),
            changes.Select(static item => $"{item.Kind} {item.Position} {item.Before?[2]} {item.After?[2]}"),
            StringComparer.OrdinalIgnoreCase
        );
    }

    [Theory]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    public async Task An_archive_of_graft_run_restores_its_databases_and_files(string release)
    {
        string archive = await ExtractAsync(release, "run-archive");

        await new TestTerminal().ExpectAsync(0, "restore", archive, "--to", PathOf("site"));

        Assert.Equal(
            string.Concat(Enumerable.Repeat("photo", 2000)),
            await File.ReadAllTextAsync(PathOf("site/media/photos/first.txt"), Token)
        );
        Assert.All(["site/shop.db", "site/blog.db"], name =>
        {
            using SqliteConnection database = SqliteConnection.Open(
                SqliteLibrary.Load(null),
                PathOf(name),
                OpenFlags.ReadWrite | OpenFlags.NoMutex,
                vfs: null
            );
            Assert.Equal("16 160", database.Scalar("SELECT count(*) || ' ' || sum(id) FROM visits"));
        });
    }

    [Theory]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    public async Task A_backup_of_graft_run_restores_its_databases_and_files(string release)
    {
        string backup = await ExtractAsync(release, "run-backup");
        string[] databases = ["shop.db", "blog.db"];
        bool hasFiles = Directory.Exists(Path.Join(backup, "media"));
        await using ApplicationServer node = await ApplicationServer.StartAsync(
            hasFiles ? [.. databases, "media"] : databases
        );

        await node.RestoreAsync(backup);

        foreach (string name in databases)
        {
            Assert.Equal("16,160", await node.QueryAsync("SELECT count(*), sum(id) FROM visits", "--database", name));
        }

        bool hasUpload = node.Tree.TryFind(TreePath.Of("media/photos/first.txt"), out TreeEntry upload);
        Assert.Equal(release is "0.2.0" ? 0 : 10_000, hasUpload ? upload.Size : 0);
    }

    /// <summary>Without its database files, the node restores each snapshot and replays the logs.</summary>
    [Theory]
    [InlineData("0.5.0/databases", true)]
    [InlineData("0.5.0/databases", false)]
    [InlineData("0.6.0/databases", true)]
    [InlineData("0.6.0/databases", false)]
    public async Task A_data_directory_keeps_its_named_databases(string release, bool keepsDatabaseFiles)
    {
        await ExtractAsync(release, "server");
        if (!keepsDatabaseFiles)
        {
            Directory.Delete(PathOf("data/sqlite"), recursive: true);
        }

        await using GraftServer server = await StartAsync("data", PathOf("secret"), ManagedExtensions.First);

        await AssertDatabasesAsync(server);
        await AssertAccountsOfDatabasesAsync(server);
    }

    [Theory]
    [InlineData("0.5.0/databases")]
    [InlineData("0.6.0/databases")]
    public async Task An_archive_restores_its_named_databases_into_a_new_cluster(string release)
    {
        await ExtractAsync(release, "server");
        string archive = await ExtractAsync(release, "archive");
        await using GraftServer server = await StartAsync("new", PathOf("secret"), ManagedExtensions.First);

        await new TestTerminal().ExpectAsync(0, ["restore", archive, "--all", "--yes", .. AsOperator(server)]);

        await AssertDatabasesAsync(server);
        await AssertAccountsOfDatabasesAsync(server);
    }

    [Theory]
    [InlineData("0.5.0/databases")]
    [InlineData("0.6.0/databases")]
    public async Task An_archive_restores_a_dropped_database(string release)
    {
        await ExtractAsync(release, "server");
        string archive = await ExtractAsync(release, "archive");
        await using GraftServer server = await StartAsync("new", PathOf("secret"));
        string[] dropped = ["--database", "dropped", .. AsOperator(server)];

        await new TestTerminal().ExpectAsync(0, ["restore", archive, "--yes", .. dropped]);

        Assert.Equal("first", await QueryAsync("SELECT body FROM drafts", dropped));
    }

    [Theory]
    [InlineData("0.5.0/databases")]
    [InlineData("0.6.0/databases")]
    public async Task A_backup_directory_restores_its_named_databases_into_a_new_cluster(string release)
    {
        await ExtractAsync(release, "server");
        string backup = await ExtractAsync(release, "backup");
        await using GraftServer server = await StartAsync("new", PathOf("secret"), ManagedExtensions.First);

        await new TestTerminal().ExpectAsync(0, ["restore", backup, "--all", "--yes", .. AsOperator(server)]);

        await AssertDatabasesAsync(server);
    }

    [Theory]
    [InlineData("0.6.0/copies", true)]
    [InlineData("0.6.0/copies", false)]
    public async Task A_data_directory_keeps_its_copied_database_and_backup_account(
        string release,
        bool keepsDatabaseFiles
    )
    {
        await ExtractAsync(release, "server");
        if (!keepsDatabaseFiles)
        {
            Directory.Delete(PathOf("data/sqlite"), recursive: true);
        }

        await using GraftServer server = await StartAsync("data", PathOf("secret"));

        await AssertCopiesAsync(server);
        string[] nightly = ["-c", $"{server.Address}", "--token-file", PathOf("nightly.token")];
        await new TestTerminal().ExpectAsync(0, ["backup", PathOf("all"), "--all", .. nightly]);
        await new TestTerminal().ExpectAsync((int)FailureCode.Auth, ["command", "CREATE TABLE t(a)", .. nightly]);
    }

    [Theory]
    [InlineData("0.6.0/copies")]
    public async Task An_encrypted_backup_restores_its_databases_and_settings_into_a_new_cluster(string release)
    {
        await ExtractAsync(release, "server");
        await using GraftServer server = await StartAsync("new", PathOf("secret"));
        string[] backup = [ReleasedFixtures.PathOf(release, "backup.enc"), "--archive-key", PathOf("backup.key")];

        await new TestTerminal().ExpectAsync(0, ["restore", .. backup, "--all", "--yes", .. AsOperator(server)]);

        await AssertCopiesAsync(server);
    }

    private static Task<string> ReadExpectedAsync(string release, string name) =>
        ReleasedFixtures.ReadAsync(release, $"{name}-people.csv");

    private static async Task<string> QueryAsync(string sql, string[] flags)
    {
        TestTerminal query = await new TestTerminal().ExpectAsync(0, ["query", sql, "--csv", "--no-header", .. flags]);
        return query.Out.ReplaceLineEndings("\n").Trim();
    }

    private string PathOf(string name) => Path.Join(_root, name);

    private string[] AsOperator(GraftServer server) => ["-c", $"{server.Address}", "--secret-file", PathOf("secret")];

    // The rows, the size limit and the extension of record_databases in eng/release-fixtures.sh.
    private async Task AssertDatabasesAsync(GraftServer server)
    {
        const string Indexed = "SELECT value FROM samples INDEXED BY by_bucket WHERE bucket(value) = 3";
        string[] all = AsOperator(server);
        string[] metrics = [.. all, "--database", "metrics"];
        await new TestTerminal().ExpectAsync(0, ["command", "INSERT INTO samples VALUES (43)", .. metrics]);

        Assert.Equal("home\ncheckout", await QueryAsync("SELECT page FROM visits", all));
        Assert.Equal("lamp\ndesk", await QueryAsync("SELECT item FROM orders", [.. all, "--database", "shop"]));
        Assert.Equal("13\n33\n43", await QueryAsync(Indexed, metrics));
        Assert.Equal("ok", await QueryAsync("PRAGMA integrity_check", metrics));
        await AssertSizeLimitsAsync(server, "default 0", "metrics 0", $"shop {8 << 20}");
        await ReleasedFixtures.AssertConvertsAsync(server);
    }

    // The rows and the setting of record_copies in eng/release-fixtures.sh.
    private async Task AssertCopiesAsync(GraftServer server)
    {
        string[] all = AsOperator(server);
        await new TestTerminal().ExpectAsync(0, ["database", "create", "later", .. all]);

        Assert.Equal("lamp", await QueryAsync("SELECT item FROM orders", [.. all, "--database", "template"]));
        Assert.Equal("lamp\ndesk", await QueryAsync("SELECT item FROM orders", [.. all, "--database", "tenant"]));
        await AssertSizeLimitsAsync(server, "default 0", $"later {16 << 20}", "template 0", $"tenant {16 << 20}");
        await ReleasedFixtures.AssertConvertsAsync(server);
    }

    private async Task AssertSizeLimitsAsync(GraftServer server, params string[] expected)
    {
        TestTerminal list = await new TestTerminal().ExpectAsync(
            0,
            ["database", "list", "--json", .. AsOperator(server)]
        );
        Assert.Equal(
            expected,
            JsonNode.Parse(list.Out)!["databases"]!
                .AsArray()
                .Select(static each => $"{each!["name"]} {(long?)each["maxBytes"] ?? 0}")
                .Order(StringComparer.Ordinal),
            StringComparer.Ordinal
        );
    }

    private async Task AssertAccountsOfDatabasesAsync(GraftServer server)
    {
        const int Denied = (int)FailureCode.Auth;
        string[] app = ["-c", $"{server.Address}", "--token-file", PathOf("shop.token"), "--database"];
        string[] viewer = ["-c", $"{server.Address}", "--token-file", PathOf("metrics.token"), "--database"];

        await new TestTerminal().ExpectAsync(0, ["command", "INSERT INTO orders VALUES ('mat')", .. app, "shop"]);
        Assert.Equal(
            "24",
            await QueryAsync("SELECT value FROM samples WHERE bucket(value) = 4", [.. viewer, "metrics"])
        );
        await new TestTerminal().ExpectAsync(Denied, ["query", "SELECT * FROM samples", .. app, "metrics"]);
        await new TestTerminal().ExpectAsync(Denied, ["query", "SELECT * FROM orders", .. viewer, "shop"]);
    }

    private async Task<string> ExtractAsync(string release, string name)
    {
        string directory = name == "server" ? _root : PathOf(name);
        await ReleasedFixtures.ExtractAsync(release, name, directory);
        return directory;
    }

    private Task<GraftServer> StartAsync(string data, string? secretFile, SqliteExtension? extension = null)
    {
        var options = new ServerOptions
        {
            DataDirectory = PathOf(data),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            SecretFile = secretFile,
        };
        if (extension is not null)
        {
            options.Extensions.Add(extension);
        }

        return GraftServer.StartAsync(options, Token);
    }
}
