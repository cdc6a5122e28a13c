using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Archive;
using Graft.Consensus;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests backups, restores and the undo with named databases.</summary>
[Trait("Tier", "All")]
public sealed class NamedRestoreTests : IDisposable
{
    private readonly ScratchDirectory _scratch = new();
    private readonly string _archive;
    private string _address = "";
    private Func<string, HostedDatabase?> _databases = static _ => null;

    public NamedRestoreTests()
    {
        _archive = _scratch.CreateDirectory("archive");
        File.WriteAllText(_scratch.PathOf("secret"), new string('s', 32));
    }

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public async Task Three_creations_of_a_name_are_each_restored_with_their_own_accounts()
    {
        await using GraftServer server = await StartAsync("node", _archive);
        List<(GroupId Id, DateTimeOffset Time)> creations = [];
        foreach (string owner in (string[])["ann", "bob", "eve"])
        {
            await CreateAsync("shop", owner);
            creations.Add((Find("shop").Id, TimeProvider.System.GetUtcNow()));
            await RunAsync("database", "drop", "shop", "--yes");
        }

        await RunAsync("configuration", "set", "time-zone=+02:00");
        string[] first = ["restore", _archive, "--database-id", $"{creations[0].Id.Value}"];
        string at = creations[1].Time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

        await RunAsync("restore", _archive, "--database", "shop", "--dry-run");
        Assert.Null(server.Databases!.Find("shop"));
        TestTerminal newest = await RunAsync("restore", _archive, "--database", "Shop");
        await RunAsync([.. first, "--as", "first"]);
        await RunAsync("restore", _archive, "--database", "shop", "--at", at, "--as", "second");

        await ExpectOwnerAsync("shop", "eve");
        await ExpectOwnerAsync("first", "ann");
        await ExpectOwnerAsync("second", "bob");
        Assert.Equal(SqlTimeZone.Utc.Name, Find("shop").Machine.TimeZone!.Name);
        Assert.Contains($"--database-id {creations[0].Id.Value}", newest.Talk, StringComparison.Ordinal);
        await RunAsync("command", "DROP TABLE t", "--database", "shop");
        Assert.Contains(
            "another owner",
            (await ExpectAsync(FailureCode.Refused, first)).Talk,
            StringComparison.Ordinal
        );
        await ExpectAsync(FailureCode.Refused, "restore", _archive, "--database", "shoq", "--yes");
    }

    [Fact]
    public async Task An_interrupted_restore_of_all_databases_continues_when_it_is_repeated()
    {
        string[] names = [.. Enumerable.Range(10, TestTier.Size(3, 3, 20)).Select(static number => $"d{number}")];
        string lostObjects;
        await using (GraftServer lost = await StartAsync("lost", _archive))
        {
            await FillAsync("default", "root");
            foreach (string name in names.Append("gone"))
            {
                await CreateAsync(name, name);
            }

            await RunAsync("database", "drop", "gone", "--yes");
            await Task.WhenAll(
                names.Append("default").Select(name => RunAsync("archive", "snapshot", "--database", name))
            );
            lostObjects = Path.Join(_archive, ObjectName.OfCluster(lost.Node.Cluster));
        }

        await using GraftServer server = await StartAsync("new", _archive);
        string[] restore = ["restore", _archive, "--all", "--no-safety-copy"];

        // The second database gets a table from an application before its load, which then needs a confirmation.
        TestTerminal files = await RunAsync(
            "restore",
            _archive,
            "--database",
            names[1],
            "--to",
            _scratch.PathOf("one.db"),
            "--json"
        );
        await InterruptAtAsync(names[1], restore);
        await RunAsync("command", "UPDATE t SET owner = upper(owner)", "--database", names[0]);
        await RunAsync([.. restore, "--yes"]);

        Assert.Equal(1, (int)JsonNode.Parse(files.Out)!["rows"]!);
        Assert.Equal(
            ["default", .. names],
            server
                .Databases!.All.Select(static each => each.Name)
                .OrderBy(static name => name != "default")
                .ThenBy(static name => name, StringComparer.Ordinal)
        );
        Assert.Equal("D10", await ReadAsync(names[0]));
        foreach (string name in names[1..])
        {
            await ExpectOwnerAsync(name, name);
        }

        Assert.Equal("root", await ReadAsync("default"));
        Assert.Equal(["root"], server.Database.Machine.Accounts.Accounts.Keys);

        // Once the restore is finished, applications write to the default database too.
        await RunAsync("command", "UPDATE t SET owner = 'live'");
        await ExpectAsync(
            FailureCode.Incomplete,
            [.. restore, "--yes", "--cluster-id", new DirectoryInfo(lostObjects).Name]
        );
        Assert.Equal(("live", "D10"), (await ReadAsync("default"), await ReadAsync(names[0])));

        // A registered database without data must not be left out silently.
        Directory.Delete(Path.Join(lostObjects, Graft.Archive.NameText.Tail), recursive: true);
        Directory.Delete(Path.Join(lostObjects, Graft.Archive.NameText.Databases), recursive: true);
        Directory.Delete(Directory.GetDirectories(lostObjects, "001*").Min(StringComparer.Ordinal)!, recursive: true);
        string[] export =
        [
            "restore",
            _archive,
            "--all",
            "--cluster-id",
            new DirectoryInfo(lostObjects).Name,
            "--to",
            _scratch.PathOf("out"),
        ];
        Assert.Contains(
            "database d10",
            (await ExpectAsync(FailureCode.Refused, export)).Talk,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "omitting the database d10",
            (await RunAsync([.. export, "--allow-older"])).Talk,
            StringComparison.Ordinal
        );
        Assert.Equal(names.Length, Directory.GetFiles(_scratch.PathOf("out"), "*.db").Length);
        await ExpectTextAsync(FailureCode.Findings, "d10: ", ["archive", "verify", .. export[1..^2]]);
    }

    [Fact]
    public async Task A_backup_names_what_it_omits_and_a_complete_one_rebuilds_the_cluster()
    {
        (string all, string one) = (_scratch.PathOf("all"), _scratch.PathOf("one.db"));
        await using (await StartAsync("old", archive: null))
        {
            await CreateAsync("shop", "ann");
            TestTerminal partial = await ExpectAsync(FailureCode.Incomplete, "backup", one, "-q");
            Assert.Contains("omits: shop", partial.Talk, StringComparison.Ordinal);
            await RunAsync("backup", one, "--force", "--database-id", $"{Find("shop").Id.Value}");
            TestTerminal complete = await RunAsync("backup", all, "--all", "-q");
            Assert.Matches("^warning: the backup has no accounts [^\n]+\n$", complete.Error);
            await ExpectAsync(FailureCode.Refused, "restore", all, "--all", "--yes");
        }

        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync("restore", all, "--all");
        Assert.Equal("ann", await ReadAsync("shop"));
        await RunAsync("command", "DELETE FROM t", "--database", "shop");
        TestTerminal restored = await RunAsync(
            "restore",
            one,
            "--database",
            "shop",
            "--yes",
            "--safety-copy",
            _scratch.PathOf("copy.db")
        );

        Assert.Equal("ann", await ReadAsync("shop"));
        Assert.Equal(64 << 20, Find("shop").Machine.State!.MaxBytes);
        Assert.Contains("copy.db --database shop", restored.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restore_from_an_archive_does_not_succeed_without_the_named_databases()
    {
        string file = _scratch.PathOf("default.db");
        await using (await StartAsync("lost", _archive))
        {
            await FillAsync("default", "root");
            await CreateAsync("shop", "ann");
            await ArchiveAsync("shop");
        }

        await using GraftServer server = await StartAsync("new", archive: null);

        await ExpectTextAsync(FailureCode.Usage, "it has: shop", "restore", _archive, "--yes");
        await ExpectTextAsync(FailureCode.Usage, "it has: shop", "restore", _archive, "--as", "shop");
        await ExpectTextAsync(FailureCode.Incomplete, "omits: shop", "restore", _archive, "--to", file);
        await RunAsync("restore", _archive, "--to", $"{file}2", "--database", "default");
        await RunAsync("restore", _archive, "--all");

        Assert.Equal(1, LocalDatabase.Check(file, library: null).Rows);
        Assert.Equal(("root", "ann"), (await ReadAsync("default"), await ReadAsync("shop")));
    }

    [Fact]
    public async Task One_listing_makes_suggested_restores_select_the_cluster_and_the_default_database()
    {
        ClusterId lost;
        await using (GraftServer first = await StartAsync("lost", _archive))
        {
            lost = first.Node.Cluster;
            await FillAsync("default", "root");
            await CreateAsync("shop", "ann");
            await ArchiveAsync("shop");
        }

        await using GraftServer server = await StartAsync("new", _archive);
        await RunAsync("archive", "snapshot");
        Invocation run = GraftProgram.Read(["archive", "verify", _archive], new TestTerminal().Terminal);
        CancellationToken token = TestContext.Current.CancellationToken;
        var input = new ArchiveInput();
        using OpenArchive opened = input.Open(run, _archive);
        using var store = new ListingRecorder(opened.Store);
        using OpenArchive archive = opened with { Store = store };

        await input.FindSqlAsync(run, archive, token, lost);

        Assert.EndsWith($" --cluster-id {lost} --database default", archive.Arguments, StringComparison.Ordinal);
        Assert.Single(store.Prefixes, DatabaseMarkerName.PrefixOf(lost, null));
    }

    [Fact]
    public async Task A_plaintext_file_needs_a_target_if_the_cluster_has_named_databases()
    {
        string file = _scratch.PathOf("shop.db");
        await using GraftServer server = await StartAsync("node", archive: null);
        await CreateAsync("shop", "ann");
        await RunAsync("backup", file, "--database", "shop");

        await ExpectTextAsync(FailureCode.Usage, "it has: shop", "restore", file);
        await ExpectTextAsync(FailureCode.Usage, "--database NAME", "restore", file, "--yes");

        // This would need a confirmation if the database had a table.
        await RunAsync("restore", file, "--database", "default");
        Assert.Equal("ann", await ReadAsync("default"));
    }

    [Fact]
    public async Task A_backup_that_lacks_a_database_is_not_restored_as_a_complete_one()
    {
        string path = _scratch.PathOf("partial");
        Invocation run = GraftProgram.Read(["sql"], new TestTerminal().Terminal);
        using var directory = new DatabaseDirectory(run, path);

        directory.Expect("shop", 0);
        await directory.CompleteAsync(run, TestContext.Current.CancellationToken);

        FailureException refused = Assert.Throws<FailureException>(() => RestoreItem.ReadDirectory(path, null));
        Assert.Equal("missing: shop", Assert.Single(refused.Failure.Facts));
    }

    [Fact]
    public async Task A_repeated_restore_keeps_a_database_that_was_completed_from_a_file()
    {
        string all = _scratch.PathOf("all");
        await using GraftServer server = await StartAsync("node", archive: null);
        await CreateAsync("shop", "ann");
        await RunAsync("backup", all, "--all");
        await RunAsync("database", "drop", "shop", "--yes");
        RestoreItem item = RestoreItem.ReadDirectory(all, null)[0];
        Invocation run = GraftProgram.Read(["sql", "--timeout", "4m", .. Login()], new TestTerminal().Terminal);
        Assert.Equal(DatabasePhase.Restoring, (await BeginAsync()).Phase);

        await RunAsync("restore", item.Path, "--database", "shop");
        await RunAsync("command", "UPDATE t SET owner = 'live'", "--database", "shop");
        await RunAsync("restore", all, "--all", "--yes", "--no-safety-copy");

        Assert.Equal("live", await ReadAsync("shop"));
        Assert.Equal(DatabasePhase.Open, (await BeginAsync()).Phase);

        Task<DatabaseInfo> BeginAsync() =>
            DatabaseCalls.CreateAsync(run, "shop", null, TestContext.Current.CancellationToken, item.Request);
    }

    [Fact]
    public async Task A_database_that_is_dropped_while_the_archive_is_read_is_not_skipped()
    {
        await using (await StartAsync("lost", _archive))
        {
            await CreateAsync("shop", "ann");
            await ArchiveAsync("shop");
        }

        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync("database", "create", "shop");
        await using var error = new ReadObserver(() => RunAsync("database", "drop", "shop", "--yes"));

        int code = await GraftProgram.RunAsync(
            ["restore", _archive, "--all", .. Login()],
            new TestTerminal().ForRealCluster with
            {
                Error = error,
            }
        );

        Assert.True(code == 0, error.ToString());
        await ExpectOwnerAsync("shop", "ann");
    }

    [Fact]
    public async Task A_restore_of_all_databases_to_a_time_has_those_that_existed_then()
    {
        string at;
        await using (await StartAsync("lost", _archive))
        {
            await CreateAsync("shop", "ann");
            at = TimeProvider.System.GetUtcNow().UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
            await RunAsync("command", "DELETE FROM t", "--database", "shop");
            await CreateAsync("later", "eve");
            await RunAsync("database", "drop", "shop", "--yes");
            await CreateAsync("shop", "bob");
            await RunAsync("archive", "snapshot", "--database", "shop");
            await Poll.UntilAsync(async () => await new TestTerminal().RunAsync("archive", _archive) == 0);
        }

        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync("restore", _archive, "--all", "--at", at);

        Assert.Equal(["default", "shop"], server.Databases!.All.Select(static each => each.Name));
        await ExpectOwnerAsync("shop", "ann");
    }

    [Fact]
    public async Task An_unfinished_restore_is_listed_and_can_be_completed_from_another_point()
    {
        await using GraftServer server = await StartAsync("node", _archive);
        await CreateAsync("shop", "ann");
        await RunAsync("database", "drop", "shop", "--yes");
        CancellationToken token = TestContext.Current.CancellationToken;
        await server.Databases!.Lifecycle.CreateAsync(
            "copy",
            64 << 20,
            Guid.Empty,
            HangLimit.Duration,
            token,
            isRestoring: true
        );
        string[] restore = ["restore", _archive, "--database", "shop", "--as", "copy"];

        Assert.Contains("restoring", (await RunAsync("database", "list")).Out, StringComparison.Ordinal);
        await ExpectAsync(FailureCode.Refused, restore);
        await RunAsync([.. restore, "--yes"]);

        await ExpectOwnerAsync("copy", "ann");
    }

    [Fact]
    public async Task The_target_of_an_unfinished_restore_is_not_mistaken_for_the_data()
    {
        await using GraftServer server = await StartAsync("node", _archive);
        await CreateAsync("shop", "ann");
        string original = $"an earlier shop has --database-id {Find("shop").Id.Value}";
        await DropAndBeginRestoreAsync();
        string[] one = ["restore", _archive, "--database", "shop"];
        string[] all = ["restore", _archive, "--all", "--to", _scratch.PathOf("all")];

        await ExpectTextAsync(FailureCode.Refused, original, [.. one, "--to", _scratch.PathOf("one.db")]);
        Assert.False(File.Exists(_scratch.PathOf("one.db")));
        await ExpectTextAsync(FailureCode.Refused, original, all);
        await ExpectTextAsync(0, original, [.. all, "--allow-older"]);
        await ExpectTextAsync(0, original, "archive", "verify", _archive, "--all", "-q");
        await RunAsync("backup", _scratch.PathOf("backup"), "--all");
        await ExpectTextAsync(FailureCode.Refused, "may lack data", "restore", _scratch.PathOf("backup"), "--all");
        await ExpectTextAsync(FailureCode.Refused, "may lack data", "restore", _scratch.PathOf("all"), "--all");
        await RunAsync([.. one, "--yes"]);
        await ExpectOwnerAsync("shop", "ann");

        // An operator may clean up before trying again.
        await DropAndBeginRestoreAsync();
        await RunAsync("database", "drop", "shop", "--yes");
        await ExpectTextAsync(FailureCode.Refused, original, one);

        async Task DropAndBeginRestoreAsync()
        {
            await RunAsync("database", "drop", "shop", "--yes");
            Invocation run = GraftProgram.Read(["sql", "--timeout", "4m", .. Login()], new TestTerminal().Terminal);
            await DatabaseCalls.CreateAsync(run, "shop", 64 << 20, TestContext.Current.CancellationToken, "restore");
            await ArchiveAsync("shop");
        }
    }

    [Fact]
    public async Task A_database_is_copied_during_its_restore_only_on_request()
    {
        await using GraftServer server = await StartAsync("node", archive: null);
        Invocation run = GraftProgram.Read(["sql", "--timeout", "4m", .. Login()], new TestTerminal().Terminal);
        CancellationToken token = TestContext.Current.CancellationToken;
        await DatabaseCalls.CreateAsync(run, "shop", 64 << 20, token, "restore");
        await FillAsync("shop", "ann");
        string file = _scratch.PathOf("shop.db");
        string[] backup = ["backup", file, "--database", "shop"];
        using var http = new NodeHttp(run.ForDatabase("shop"), run.Seeds.Addresses);

        await ExpectTextAsync(FailureCode.Error, "--partial", backup);
        await ExpectTextAsync(FailureCode.Error, "--partial", [.. backup, "--stale-ok"]);
        await ExpectTextAsync(FailureCode.Error, "--partial", "dump", "--database", "shop");
        foreach (string route in (string[])["dump", "db/backup?fmt=sql"])
        {
            FailureException refused = await Assert.ThrowsAsync<FailureException>(() =>
                http.SendAsync(HttpMethod.Get, route, null, token)
            );
            Assert.Contains("--partial", refused.Failure.Message, StringComparison.Ordinal);
        }

        Assert.False(File.Exists(file));
        await ExpectTextAsync(0, "may lack data", [.. backup, "--partial", "-q"]);

        await RunAsync("restore", file, "--database", "shop", "--yes", "--safety-copy", _scratch.PathOf("safety.db"));
        Assert.True(File.Exists(_scratch.PathOf("safety.db")));
        await RunAsync([.. backup, "--force"]);
    }

    [Fact]
    public async Task A_creation_that_a_recovery_has_lost_is_neither_selected_nor_verified()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        Epoch recovered = Epoch.First.Next(7);
        GroupId revived = GroupNames.FirstIdOf(Epoch.First);
        var lost = new GroupId(revived.Value + 1);
        var terminal = new TestTerminal();
        Invocation run = GraftProgram.Read(["sql"], terminal.Terminal);
        using OpenArchive archive = new ArchiveInput().Open(run, _archive);
        var first = new DatabaseMarkerName(
            new(1),
            DatabaseMarkerName.HashOf("shop"),
            revived,
            Epoch.First,
            IsDrop: false,
            DateTimeOffset.UnixEpoch,
            0
        );
        DatabaseMarkerName[] markers =
        [
            first,
            first with
            {
                IsDrop = true,
            },
            first with
            {
                Group = lost,
            },
            first with
            {
                Epoch = recovered,
            },
        ];
        foreach (DatabaseMarkerName marker in markers)
        {
            using var writer = new ObjectWriter(marker, archive.Keys);
            await archive.Store.PutAsync($"{marker}", writer.Complete(), token);
        }

        var catalog = new ArchivedDatabases(archive, first.Cluster);

        Assert.Equal(revived, (await catalog.SelectAsync(run, "shop", null, null, hasEpoch: false, token)).Group);
        await Assert.ThrowsAsync<FailureException>(() =>
            catalog.SelectAsync(run, "shop", null, first.Time, hasEpoch: false, token)
        );

        // This registry has lost both creations.
        var main = new RestoredDatabase(null!, catalog.SourceOf(GraftNode.DefaultGroup, null), default, default, false)
        {
            Groups = new(),
            Epoch = recovered,
        };
        Assert.Empty(await catalog.ListExistingAsync(run, main, token));
        Assert.Contains($"select it with --database-id {lost.Value}", terminal.Talk, StringComparison.Ordinal);
        Assert.Equal(2, (await catalog.ListExistingAsync(run, main with { Epoch = Epoch.First }, token)).Count);
    }

    [Fact]
    public async Task A_restore_of_all_databases_adds_none_to_a_cluster_in_use_without_confirmation()
    {
        string all = _scratch.PathOf("all");
        await using GraftServer server = await StartAsync("node", archive: null);
        await CreateAsync("shop", "ann");
        await RunAsync("backup", all, "--all");
        await RunAsync("database", "drop", "shop", "--yes");
        await FillAsync("default", "live");

        await RunAsync("restore", all, "--all", "--dry-run");
        await ExpectTextAsync(FailureCode.Refused, "NOT applied", "restore", all, "--all");
        Assert.Null(server.Databases!.Find("shop"));
        await ExpectTextAsync(FailureCode.Incomplete, "ignores settings.txt", "restore", all, "--all", "--yes");

        Assert.Equal(("live", "ann"), (await ReadAsync("default"), await ReadAsync("shop")));
    }

    [Fact]
    public async Task The_status_of_one_database_asks_an_ordinary_account_for_an_administrator()
    {
        await using GraftServer server = await StartAsync("node", archive: null);
        await RunAsync("database", "create", "shop");
        await FillAsync("default", "monitor");
        string file = _scratch.PathOf("token");
        await File.WriteAllTextAsync(
            file,
            (await RunAsync("token", "create", "monitor")).Out,
            TestContext.Current.CancellationToken
        );

        TestTerminal denied = await new TestTerminal().ExpectAsync(
            (int)FailureCode.Auth,
            ["status", "--database", "shop", "-c", _address, "--token-file", file]
        );

        Assert.Contains("needs an administrator", denied.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("needs an account", denied.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_archive_commands_act_on_the_selected_database()
    {
        await using GraftServer server = await StartAsync("node", _archive);
        await CreateAsync("shop", "ann");
        await RunAsync("command", "DELETE FROM t", "--database", "shop");
        JsonArray writes = [];
        await Poll.UntilAsync(async () =>
        {
            var find = new TestTerminal();
            return await find.RunAsync("archive", "find", _archive, "DELETE", "--database", "shop", "--json") == 0
                && (writes = JsonNode.Parse(find.Out)!["writes"]!.AsArray()).Count > 0;
        });
        string[] undo = ["archive", "undo", _archive, $"{writes[0]!["index"]}", "--yes"];

        await ExpectAsync(FailureCode.Usage, [.. undo, "--database-id", $"{Find("shop").Id.Value}"]);
        await RunAsync([.. undo, "--database", "shop"]);

        Assert.Equal("ann", await ReadAsync("shop"));
        Assert.Contains("shop", (await RunAsync("archive", _archive)).Out, StringComparison.Ordinal);
        await ExpectTextAsync(FailureCode.Incomplete, "not verified: shop", "archive", "verify", _archive);
        await RunAsync("archive", "verify", _archive, "--database", "default");
        Assert.Contains(
            "shop: restored",
            (await RunAsync("archive", "verify", _archive, "--all")).Out,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Only_a_dropped_database_is_erased_and_only_by_its_ID()
    {
        await using GraftServer server = await StartAsync("node", _archive);
        await FillAsync("default", "root");
        await CreateAsync("shop", "ann");
        await ArchiveAsync("shop");
        string dropped = $"{Find("shop").Id.Value}";
        string before = TimeProvider.System.GetUtcNow().UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        await RunAsync("database", "drop", "shop", "--yes");
        await CreateAsync("shop", "bob");
        await ArchiveAsync("shop");
        await Poll.UntilAsync(() => Directory.GetFiles(_archive, "*-dropped-*", SearchOption.AllDirectories) is [_]);
        string[] erase = ["archive", "erase", _archive, "--database-id"];

        await ExpectTextAsync(FailureCode.Usage, dropped, "archive", "erase", _archive, "--database", "shop", "--yes");
        await UploadWaitClock.NewTerminal().ExpectAsync(6, [.. erase, $"{Find("shop").Id.Value}", "--yes"]);
        await ExpectTextAsync(FailureCode.Refused, "not confirmed", [.. erase, dropped]);
        await RunAsync([.. erase, dropped, "--dry-run", "--yes"]);
        await RunAsync("archive", "verify", _archive, "--database-id", dropped);
        TestTerminal erased = await UploadWaitClock.NewTerminal().ExpectAsync(0, [.. erase, dropped, "--yes"]);
        await RunAsync([.. erase, dropped, "--yes"]);

        Assert.Contains("soft-deleted", erased.Out, StringComparison.Ordinal);
        await ExpectTextAsync(
            FailureCode.Refused,
            "was erased",
            "archive",
            "verify",
            _archive,
            "--database-id",
            dropped
        );
        Assert.DoesNotContain(dropped, (await RunAsync("archive", _archive)).Out, StringComparison.Ordinal);
        await ExpectTextAsync(
            0,
            "erased",
            "restore",
            _archive,
            "--all",
            "--at",
            before,
            "--to",
            _scratch.PathOf("all")
        );
        await RunAsync("restore", _archive, "--database", "shop", "--as", "copy");
        await ExpectOwnerAsync("copy", "bob");
    }

    [Fact]
    public async Task A_recovery_names_the_databases_that_would_lose_writes_even_if_another_is_not_archived()
    {
        GroupId shop;
        await using (await StartAsync("node", _archive))
        {
            await CreateAsync("blog", "bob");
            await CreateAsync("shop", "ann");
            shop = Find("shop").Id;
            await Poll.UntilAsync(() =>
                Directory.GetFiles(_archive, "*-created-*", SearchOption.AllDirectories).Length >= 2
            );
            await ArchiveAsync("shop");
        }

        SurvivorState[] kept = [.. ClusterRecovery.Plan([new Graft.Storage.FileDisk(_scratch.PathOf("node"))]).Sources];
        kept[0] = kept[0] with { Last = default, Commit = default };
        kept[1] = kept[1] with { Epoch = new Epoch(9UL << 32) };
        kept[2] = kept[2] with { Last = default, Commit = default };

        RecoveryArchiveCheck? check = await RecoveryArchiveCheck.RunAsync(
            GraftProgram.Read(["sql", "--timeout", "4m"], new TestTerminal().Terminal),
            new ArchiveInput(),
            _archive,
            kept[0],
            kept,
            [],
            TestContext.Current.CancellationToken
        );

        string text = check!.Describe("graft");
        Assert.Contains("database blog: ", text, StringComparison.Ordinal);
        Assert.Contains("the archive has writes to shop", text, StringComparison.Ordinal);
        Assert.Contains($"--database-id {shop.Value}", text, StringComparison.Ordinal);
        Assert.Contains(" --database default\n", text, StringComparison.Ordinal);
    }

    private HostedDatabase Find(string name) => _databases(name)!;

    // Creates the database as an earlier run would have, and lets the restore fail there.
    private async Task InterruptAtAsync(string name, string[] restore)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        (Terminal terminal, var globals) = (new TestTerminal().Terminal, new Globals());
        var run = new Invocation(
            GraftTree.Build(globals, terminal).Parse([.. restore, "--database", name, "--timeout", "4m", .. Login()]),
            globals,
            terminal
        );
        var reader = new ArchiveRestore(new RestoreRequest(_archive, RestoreSource.Archive), new ArchiveInput());
        using OpenArchive archive = reader.Open(run);
        RestoreItem item = await reader.ReadOneAsync(run, archive, _scratch.PathOf("item.db"), token);
        await DatabaseCalls.CreateAsync(run, name, item.MaxBytes, token, item.Request);
        await RunAsync("configuration", "set", "max-size=64MiB", "--database", name);
        await RunAsync("command", "CREATE TABLE t(owner)", "--database", name);

        Assert.Contains(
            $"database {name}: ",
            (await ExpectAsync(FailureCode.Refused, restore)).Talk,
            StringComparison.Ordinal
        );
    }

    private async Task CreateAsync(string name, string owner)
    {
        await RunAsync("database", "create", name, "--max-size", "64MiB");
        await FillAsync(name, owner);
    }

    private async Task FillAsync(string name, string owner)
    {
        await RunAsync("command", $"CREATE TABLE t AS SELECT '{owner}' AS owner", "--database", name);
        await RunAsync("user", "add", owner, "read", "--no-password", "--database", name);
    }

    // Waits until the archive has a database's marker and data, and the registry.
    private async Task ArchiveAsync(string name)
    {
        string marker = $"{Find(name).Id.Value:x16}-*-created-*";
        await RunAsync("archive", "snapshot", "--database", name);
        await RunAsync("archive", "snapshot", "--database", "default");
        await Poll.UntilAsync(() => Directory.GetFiles(_archive, marker, SearchOption.AllDirectories).Length > 0);
    }

    private async Task ExpectTextAsync(FailureCode code, string text, params string[] typed) =>
        Assert.Contains(text, (await ExpectAsync(code, typed)).Talk, StringComparison.Ordinal);

    private async Task<string> ReadAsync(string name) =>
        (await RunAsync("query", "SELECT owner FROM t", "--csv", "--no-header", "--database", name)).Out.Trim();

    private async Task ExpectOwnerAsync(string name, string owner)
    {
        Assert.Equal(owner, await ReadAsync(name));
        Assert.Equal([owner], Find(name).Machine.Accounts.Accounts.Keys);
        Assert.Equal(new DatabaseState(name, IsRetired: false, 64 << 20), Find(name).Machine.State);
    }

    private string[] Login() => ["-c", _address, "--secret-file", _scratch.PathOf("secret")];

    private Task<TestTerminal> ExpectAsync(FailureCode code, params string[] typed) =>
        new TestTerminal().ExpectAsync((int)code, [.. typed, .. Login()]);

    private Task<TestTerminal> RunAsync(params string[] typed) => ExpectAsync(0, typed);

    private async Task<GraftServer> StartAsync(string name, string? archive)
    {
        var options = new ServerOptions
        {
            Found = true,
            Archive = archive,
            DataDirectory = _scratch.PathOf(name),
            SecretFile = _scratch.PathOf("secret"),
            Listen = new NodeAddress("127.0.0.1", 0),
            DefaultTimeout = HangLimit.Duration,
            ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
        };
        GraftServer server = await GraftServer.StartAsync(options, TestContext.Current.CancellationToken);
        (_address, _databases) = ($"{server.Address}", server.Databases!.Find);
        return server;
    }

    private sealed class ListingRecorder(IArchiveStore inner) : IArchiveStore
    {
        public string Location => inner.Location;

        internal List<string> Prefixes { get; } = [];

        public Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
            inner.PutAsync(name, content, cancellation);

        public Task<ReadOnlyMemory<byte>> ReadAsync(
            string name,
            long offset,
            int count,
            CancellationToken cancellation
        ) => inner.ReadAsync(name, offset, count, cancellation);

        public Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation)
        {
            Prefixes.Add(prefix);
            return inner.ListAsync(prefix, after, cancellation);
        }

        public Task DeleteAsync(string name, CancellationToken cancellation) => inner.DeleteAsync(name, cancellation);

        public void Dispose()
        {
            // The test owns the inner store.
        }
    }

    // Blocks a command at its first report of a read from the archive, until an action has finished.
    private sealed class ReadObserver(Func<Task> action) : StringWriter(CultureInfo.InvariantCulture)
    {
        private Task? _started;

        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            if (value?.StartsWith("read ", StringComparison.Ordinal) == true)
            {
                _started ??= Task.Run(action, TestContext.Current.CancellationToken);
#pragma warning disable VSTHRD002 // The command writes synchronously, and must not continue yet.
                _started.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
            }
        }
    }
}
