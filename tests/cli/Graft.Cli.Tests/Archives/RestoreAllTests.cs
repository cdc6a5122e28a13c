using System.Globalization;
using System.Text.Json;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Sqlite.Tests;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests that <c>restore --all</c> brings back settings, and fails before it changes anything.</summary>
[Trait("Tier", "All")]
public sealed class RestoreAllTests : IDisposable
{
    private const string Table = "CREATE TABLE t(n, note); INSERT INTO t VALUES (42, 'original')";
    private const string Index = "CREATE INDEX by_bucket ON t(bucket(n))";
    private const string ByBucket = "SELECT n FROM t INDEXED BY by_bucket WHERE bucket(n) = 2";

    private readonly ScratchDirectory _scratch = new();
    private NodeAddress _address = new("127.0.0.1", 0);

    public RestoreAllTests() => _scratch.CreateDirectory("archive");

    private string Saved => _scratch.PathOf("saved");

    private string Archive => _scratch.PathOf("archive");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData("backup")]
    [InlineData("archive")]
    [InlineData("files from the archive")]
    public async Task Every_database_is_restored_with_its_extensions_and_settings(string source)
    {
        string[] settings = ["time-zone=+02:00", "drop-table-cascade=on", "changes=2h,64MiB", "write-lock=0"];
        List<string> before;
        await using (GraftServer lost = await StartAsync("lost", WithArchive))
        {
            await FillAsync("default", "shop");
            foreach (string setting in settings)
            {
                await RunAsync("configuration", "set", setting);
                await RunAsync("configuration", "set", setting, "--database", "shop");
            }

            await SaveAsync();
            before = SettingsOf(lost);
        }

        if (source == "files from the archive")
        {
            Directory.Delete(Saved, recursive: true);
            await RunAsync("restore", Archive, "--all", "--to", Saved);
        }

        await using GraftServer server = await StartAsync("new");
        await RunAsync("restore", source == "archive" ? Archive : Saved, "--all", "--dry-run");
        await RunAsync("restore", source == "archive" ? Archive : Saved, "--all");

        Assert.Equal(("42", "42"), (await ReadAsync("default", ByBucket), await ReadAsync("shop", ByBucket)));
        Assert.Equal(before, SettingsOf(server));
    }

    [Fact]
    public async Task The_extensions_of_a_backup_without_settings_are_inferred_from_the_schemas()
    {
        await LoseClusterAsync("default", "shop");
        KeepFilesOfFirstFormat();
        await using GraftServer server = await StartAsync("new");

        await RunAsync("restore", Saved, "--all");

        Assert.Equal(("42", "42"), (await ReadAsync("default", ByBucket), await ReadAsync("shop", ByBucket)));
        Assert.Empty(server.Databases!.Find("blog")!.Machine.EnabledExtensions!.Labels);
    }

    [Fact]
    public async Task An_earlier_point_is_restored_with_an_extension_that_was_removed_later()
    {
        await using GraftServer server = await StartAsync("node", WithArchive);
        await FillAsync("shop");
        string at = TimeProvider.System.GetUtcNow().UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        await RunAsync("command", "DROP TABLE t", "--database", "shop");
        await RunAsync("configuration", "set", "extensions=none", "--database", "shop");
        await SaveAsync();

        // The snapshot can reach the archive before the log that an earlier point needs.
        await Poll.UntilAsync(async () =>
        {
            var find = new TestTerminal();
            return await find.RunAsync("archive", "find", Archive, "DROP TABLE t", "--database", "shop") == 0
                && find.Out.Length > 0;
        });

        await RunAsync("restore", Archive, "--database", "shop", "--at", at, "--as", "copy");

        Assert.Equal("42", await ReadAsync("copy", ByBucket));
    }

    [Theory]
    [InlineData("missing", "missing: shop")]
    [InlineData("truncated", "database shop: ")]
    [InlineData("emptied", "has changed since the backup")]
    [InlineData("changed value", "has changed since the backup")]
    [InlineData("not loadable", "_graft_own")]
    [InlineData("too large", "too large to load")]
    [InlineData("invalid name", "rename the file")]
    [InlineData("same name", "are both the database default")]
    [InlineData("invalid setting", "correct or delete the line 'shop time-zone=Nowhere'")]
    [InlineData("invalid checksums", "delete the file to restore without checksums")]
    [InlineData("existing", "already has a database 'shop'")]
    [InlineData("database limit", "database shop: the limit is 1 named database")]
    [InlineData("no extension", "--extension bucket@1=FILE")]
    [InlineData("no extension on a follower", "bare lacks bucket@1")]
    [InlineData("no extension to infer", "needs the missing function bucket")]
    [InlineData("statements", "converted:")]
    [InlineData("witness", "has a witness")]
    [InlineData("archive, existing", "already has a database 'shop'")]
    [InlineData("archive, database limit", "database shop: the limit is 1 named database")]
    [InlineData("archive, no extension", "--extension bucket@1=FILE")]
    [InlineData("archive, no extension on a follower", "bare lacks bucket@1")]
    [InlineData("archive, statements", "converted:")]
    public async Task A_problem_with_the_last_database_fails_both_runs_and_changes_nothing(string problem, string text)
    {
        string source = problem.StartsWith("archive", StringComparison.Ordinal) ? Archive : Saved;
        problem = problem.Replace("archive, ", "", StringComparison.Ordinal);
        await LoseClusterAsync("shop");
        await BreakBackupAsync(problem);
        await using GraftServer server = await StartTargetAsync(problem);
        await using GraftServer? other = await JoinAsync(problem);
        List<string> before = SettingsOf(server);

        var dry = new TestTerminal();
        int dryCode = await dry.RunAsync(["restore", source, "--all", "--dry-run", "-q", .. Login()]);
        var real = new TestTerminal();
        int realCode = await real.RunAsync(["restore", source, "--all", "--yes", "-q", .. Login()]);

        Assert.Contains(text, real.Talk, StringComparison.Ordinal);
        Assert.NotEqual(0, realCode);
        Assert.Equal((realCode, real.Talk), (dryCode, dry.Talk));
        Assert.Equal(before, SettingsOf(server));
        Assert.Equal("0", await ReadAsync("default", "SELECT count(*) FROM sqlite_master WHERE name = 't'"));
    }

    [Theory]
    [InlineData("WAL")]
    [InlineData("dump")]
    public async Task A_small_file_with_too_much_data_is_refused_before_its_database_is_created(string form)
    {
        string file = WriteSmallFile(form, blobBytes: 2_000_000);
        await using GraftServer server = await StartTargetAsync("too large");

        TestTerminal refused = await ExpectAsync(FailureCode.Refused, "restore", file, "--as", "copy");

        Assert.Contains("too large to load", refused.Talk, StringComparison.Ordinal);
        Assert.Null(server.Databases!.Find("copy"));
    }

    [Theory]
    [InlineData("WAL")]
    [InlineData("dump")]
    public async Task The_plan_counts_the_data_of_a_file_rather_than_its_length(string form)
    {
        string file = WriteSmallFile(form, blobBytes: 500_000);
        await using GraftServer server = await StartAsync("new");

        TestTerminal dry = await RunAsync("restore", file, "--as", "copy", "--dry-run", "--json");

        using var plan = JsonDocument.Parse(dry.Out);
        long bytes = plan.RootElement.GetProperty("databases")[0].GetProperty("bytes").GetInt64();
        long needed = plan.RootElement.GetProperty("disks")[0].GetProperty("neededBytes").GetInt64();
        Assert.InRange(bytes, 500_000, 520_000);
        Assert.InRange(needed, 3 * bytes, 5 * bytes);
    }

    [Fact]
    public async Task A_copy_is_not_created_if_the_nodes_lack_its_extension()
    {
        await LoseClusterAsync("shop");
        await using GraftServer server = await StartTargetAsync("no extension");

        await ExpectAsync(FailureCode.Refused, "restore", Archive, "--database", "shop", "--as", "copy");

        Assert.Null(server.Databases!.Find("copy"));
    }

    [Fact]
    public async Task The_default_database_keeps_another_version_of_an_extension_that_was_enabled_first()
    {
        await LoseClusterAsync("default");
        await using GraftServer server = await StartAsync("new", static options =>
            options.Extensions.Add(ManagedExtensions.Second)
        );
        await RunAsync("configuration", "set", "extensions=bucket@2");

        TestTerminal restored = await RunAsync("restore", Saved, "--all");

        Assert.Contains("the cluster keeps bucket@2", restored.Out, StringComparison.Ordinal);
        Assert.Equal("42", await ReadAsync("default", "SELECT n FROM t INDEXED BY by_bucket WHERE bucket(n) = 0"));
    }

    [Fact]
    public async Task A_single_file_is_refused_with_the_command_that_enables_its_extension()
    {
        await LoseClusterAsync("shop");
        await using GraftServer server = await StartAsync("new");
        await RunAsync("database", "create", "shop");
        string[] restore = ["restore", Path.Join(Saved, "shop.db"), "--database", "shop"];

        TestTerminal refused = await ExpectAsync(FailureCode.Refused, restore);
        await RunAsync("configuration", "set", "extensions=bucket@1", "--database", "shop");
        await RunAsync(restore);

        Assert.Contains("set extensions=NAME@VERSION", refused.Talk, StringComparison.Ordinal);
        Assert.Equal("42", await ReadAsync("shop", ByBucket));
    }

    [Fact]
    public async Task A_dry_run_warns_about_a_file_that_it_cannot_check_without_an_extension()
    {
        await LoseClusterAsync("shop");
        await using GraftServer server = await StartAsync("new");

        TestTerminal dry = await RunAsync("restore", Saved, "--all", "--dry-run");

        Assert.Contains(
            "database shop: the file can't be fully checked without --extension bucket@1=FILE",
            dry.Talk,
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("database blog: the file", dry.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("backup")]
    [InlineData("archive")]
    public async Task A_missing_extension_that_only_a_view_uses_causes_a_warning(string source)
    {
        await using (await StartAsync("lost", WithArchive))
        {
            await FillAsync();
            await RunAsync("configuration", "set", "extensions=bucket@1", "--database", "shop");
            await RunAsync("command", "CREATE VIEW v AS SELECT bucket(n) FROM t", "--database", "shop");
            await SaveAsync();
        }

        await using GraftServer server = await StartTargetAsync("no extension");

        TestTerminal restored = await RunAsync("restore", source == "archive" ? Archive : Saved, "--all");

        Assert.Contains("the view v needs the missing function bucket", restored.Talk, StringComparison.Ordinal);
        Assert.Equal("42", await ReadAsync("shop", "SELECT n FROM t"));
    }

    [Theory]
    [InlineData("shop  time-zone=+02:00", "")]
    [InlineData("shop time-zone = +02:00", "")]
    [InlineData("shop time_zone=+02:00", "ignoring the unknown setting 'time_zone' of shop")]
    [InlineData("store time-zone=+02:00", "the backup has no file store.db")]
    public void An_edited_setting_is_either_read_or_reported(string line, string warning)
    {
        DatabaseFile.Make(Path.Join(_scratch.CreateDirectory("saved"), "shop.db"), Table);
        File.WriteAllText(Path.Join(Saved, "settings.txt"), line);
        List<string> warnings = [];

        RestoreItem item = Assert.Single(RestoreItem.ReadDirectory(Saved, null, warnings.Add));

        Assert.Equal(warning.Length == 0 ? "time-zone" : "", string.Join(' ', item.Settings.Keys));
        Assert.Equal(warning.Length > 0, warnings.Count > 0);
        Assert.Contains(warning, string.Join(' ', warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_source_without_an_optimize_interval_is_saved_with_zero()
    {
        string[] lines = SavedSettings.Format(SavedSettings.None.Values);

        Assert.Contains("optimize-interval=0s", lines, StringComparer.Ordinal);
    }

    [Fact]
    public void The_checksum_of_another_file_with_the_same_base_name_is_ignored()
    {
        string file = Path.Join(_scratch.CreateDirectory("saved"), "shop.db");
        DatabaseFile.Make(file, Table);
        File.WriteAllText(Path.Join(Saved, "SHA256SUMS"), $"{DatabaseDirectory.HashOf(file)}  shop.db\n00  shop.sql");

        List<RestoreItem> items = RestoreItem.ReadDirectory(Saved, null);

        Assert.Equal("shop", Assert.Single(items).Name);
    }

    [Fact]
    public async Task A_backup_that_cannot_read_the_settings_keeps_the_data_and_is_incomplete()
    {
        await using GraftServer server = await StartAsync("node");
        await RunAsync("database", "create", "shop");
        await RunAsync("command", Table, "--database", "shop");
        var backup = new TestTerminal();

        // Only the request for the node's report uses a cached connection to a named database.
        Terminal failing = backup.Terminal with
        {
            Opened = static opened =>
            {
                if (opened is CallConnection { Server.Group: { } group } && GroupNames.IsAssigned(group))
                {
                    throw new IOException("The connection was reset.");
                }
            },
        };

        int code = await GraftProgram.RunAsync(["backup", Saved, "--all", .. Login()], failing);

        Assert.Equal((int)FailureCode.Incomplete, code);
        Assert.Contains("shop has its data, but no settings", backup.Talk, StringComparison.Ordinal);
        Assert.Equal(["shop", "default"], RestoreItem.ReadDirectory(Saved, null).Select(static each => each.Name));
    }

    [Fact]
    public async Task A_backup_keeps_its_files_if_the_cluster_is_lost_halfway()
    {
        await using GraftServer server = await StartAsync("node");
        await RunAsync("database", "create", "shop");
        await RunAsync("database", "create", "zoo");
        var clock = new AcceleratingClock();
        var backup = new TestTerminal
        {
            Time = clock,
            Simulated = new(Client.ClientSeams.OfMachine() with { Time = clock }, static () =>
                new SocketsHttpHandler()
            ),
        };

        // The command asks for the settings of shop after it has downloaded that database.
        Terminal failing = backup.Terminal with
        {
            Opened = opened =>
            {
                if (opened is CallConnection { Server.Group: { } group } && GroupNames.IsAssigned(group))
                {
#pragma warning disable VSTHRD002 // The callback is synchronous, and the command must not continue yet.
                    server.DisposeAsync().AsTask().GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
                    clock.Accelerate();
                }
            },
        };

        int code = await GraftProgram.RunAsync(["backup", Saved, "--all", .. Login()], failing);

        Assert.True(code == (int)FailureCode.Incomplete, backup.Error);
        Assert.Equal(
            ["default.db", "shop.db"],
            Directory.GetFiles(Saved, "*.db").Select(Path.GetFileName).Order(StringComparer.Ordinal)
        );
    }

    private static List<string> SettingsOf(GraftServer server) =>
        [
            .. server
                .Databases!.All.Select(static each =>
                    $"{each.Name} {each.Machine.EnabledExtensions} {each.Machine.TimeZone} "
                    + $"{each.Machine.DropTableCascade} {each.Machine.ChangeRetention} "
                    + $"{each.Machine.ClusterSettings?.ToText()}"
                )
                .Order(StringComparer.Ordinal),
        ];

    private string WriteSmallFile(string form, int blobBytes)
    {
        string file = _scratch.PathOf("small");
        string sql = string.Create(CultureInfo.InvariantCulture, $"CREATE TABLE t AS SELECT randomblob({blobBytes});");
        if (form == "dump")
        {
            File.WriteAllText(file, sql);
            return file;
        }

        using SqliteConnection program = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            file,
            OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
            vfs: null
        );
        program.DisableCheckpointOnClose();

        // Writing the same pages twice makes the WAL larger than the database.
        program.Execute($"PRAGMA journal_mode=WAL; PRAGMA wal_autocheckpoint=0; {sql} DROP TABLE t; {sql}");
        return file;
    }

    private async Task BreakBackupAsync(string problem)
    {
        string file = Path.Join(Saved, "shop.db");
        byte[] bytes = await File.ReadAllBytesAsync(file, Token);
        switch (problem)
        {
            case "missing":
                File.Delete(file);
                break;
            case "truncated" or "emptied":
                await File.WriteAllBytesAsync(file, bytes.AsMemory(0, problem == "emptied" ? 0 : 5000), Token);
                break;
            case "changed value":
                bytes[bytes.AsSpan().LastIndexOf("original"u8)] = (byte)'O';
                await File.WriteAllBytesAsync(file, bytes, Token);
                break;
            case "not loadable":
                DatabaseFile.Make(Path.Join(Saved, "zoo.db"), "CREATE TABLE _graft_own(x)");
                break;
            case "too large":
                DatabaseFile.Make(Path.Join(Saved, "zoo.db"), "CREATE TABLE t AS SELECT zeroblob(2000000)");
                break;
            case "invalid name" or "same name":
                File.Copy(file, Path.Join(Saved, problem == "same name" ? "main.db" : "v2.db"));
                break;
            case "invalid setting":
                await File.AppendAllTextAsync(Path.Join(Saved, "settings.txt"), "shop time-zone=Nowhere\n", Token);
                break;
            case "invalid checksums":
                await File.AppendAllTextAsync(Path.Join(Saved, "SHA256SUMS"), "shop.db\n", Token);
                break;
            case "no extension to infer":
                KeepFilesOfFirstFormat();
                break;
        }
    }

    private async Task<GraftServer> StartTargetAsync(string problem)
    {
        GraftServer server = await StartAsync("new", options =>
        {
            options.LoadBytesMax = 1 << 20;
            (options.StatementRules, options.HoldsConversion) = (
                problem == "statements" ? RuleSets.Seventh : null,
                true
            );
            if (problem is "no extension" or "no extension to infer")
            {
                options.Extensions.Clear();
            }
        });
        if (problem == "database limit")
        {
            server.Databases!.Lifecycle.DescriptorCapacity = 1;
        }
        else if (problem == "existing")
        {
            await RunAsync("database", "create", "shop");
        }

        return server;
    }

    private async Task<GraftServer?> JoinAsync(string problem)
    {
        if (problem is not ("no extension on a follower" or "witness"))
        {
            return null;
        }

        ServerOptions options = OptionsOf("bare");
        options.Join.Add(_address);
        options.JoinAs = problem == "witness" ? MemberKind.Witness : options.JoinAs;
        return await GraftServer.StartAsync(options, Token);
    }

    // Version 0.5.0 wrote only the databases and their list.
    private void KeepFilesOfFirstFormat()
    {
        File.Delete(Path.Join(Saved, "settings.txt"));
        File.Delete(Path.Join(Saved, "SHA256SUMS"));
    }

    private async Task LoseClusterAsync(params string[] extended)
    {
        await using GraftServer lost = await StartAsync("lost", WithArchive);
        await FillAsync(extended);
        await SaveAsync();
    }

    private async Task FillAsync(params string[] extended)
    {
        await RunAsync("database", "create", "blog");
        await RunAsync("database", "create", "shop");
        foreach (string name in (string[])["default", "blog", "shop"])
        {
            await RunAsync("command", Table, "--database", name);
        }

        foreach (string name in extended)
        {
            await RunAsync("configuration", "set", "extensions=bucket@1", "--database", name);
            await RunAsync("command", Index, "--database", name);
        }
    }

    private async Task SaveAsync()
    {
        await RunAsync("backup", Saved, "--all");
        await Task.WhenAll(
            ((string[])["default", "blog", "shop"]).Select(name => RunAsync("archive", "snapshot", "--database", name))
        );
        await Poll.UntilAsync(() =>
            Directory.GetFiles(Archive, "*-created-*", SearchOption.AllDirectories).Length >= 2
        );
    }

    private void WithArchive(ServerOptions options) => options.Archive = Archive;

    private async Task<string> ReadAsync(string name, string sql) =>
        (await RunAsync("query", sql, "--csv", "--no-header", "--database", name)).Out.Trim();

    private string[] Login() => ["-c", $"{_address}", "--timeout", "4m"];

    private Task<TestTerminal> ExpectAsync(FailureCode code, params string[] typed) =>
        new TestTerminal().ExpectAsync((int)code, [.. typed, "-c", $"{_address}"]);

    private Task<TestTerminal> RunAsync(params string[] typed) => ExpectAsync(0, typed);

    private ServerOptions OptionsOf(string name) =>
        new()
        {
            Name = name,
            DataDirectory = _scratch.PathOf(name),
            Listen = new NodeAddress("127.0.0.1", 0),
            DefaultTimeout = HangLimit.Duration,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };

    private async Task<GraftServer> StartAsync(string name, Action<ServerOptions>? configure = null)
    {
        ServerOptions options = OptionsOf(name);
        options.Found = true;
        options.Extensions.Add(ManagedExtensions.First);
        configure?.Invoke(options);
        GraftServer server = await GraftServer.StartAsync(options, Token);
        _address = server.Address;
        return server;
    }
}
