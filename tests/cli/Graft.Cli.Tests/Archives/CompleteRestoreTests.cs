using System.Text.Json;
using Graft.Archive;
using Graft.Consensus;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests which accounts, settings and webhooks a cluster receives from an archive.</summary>
public sealed class CompleteRestoreTests : IDisposable
{
    private readonly ScratchDirectory _scratch = new();
    private readonly string _archive;
    private ClusterId _lost;
    private string _beforeRevocation = "";

    public CompleteRestoreTests()
    {
        _archive = _scratch.CreateDirectory("archive");
        File.WriteAllText(Secret, new string('s', 32));
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Secret => _scratch.PathOf("secret");

    public void Dispose() => _scratch.Dispose();

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_new_cluster_with_the_same_archive_receives_the_newest_metadata()
    {
        await LoseClusterAsync();
        string[] history = ListHistory();
        await using GraftServer server = await StartAsync("new", _archive);
        SqliteStateMachine machine = server.Database.Machine;
        await RunAsync(server, "configuration", "set", "write-lock=9s");
        await RunAsync(server, "archive", "snapshot");

        string plan = await RunAsync(server, "restore", _archive, "--dry-run");
        Assert.Contains("to restore    accounts: 1 user, 1 token", plan, StringComparison.Ordinal);
        Assert.Contains("write-lock=5s (the cluster keeps 9s)", plan, StringComparison.Ordinal);
        Assert.Null(machine.ChangeRetention);
        await RunAsync(server, "restore", _archive, "--before", _beforeRevocation);

        await QueryAsync(server, "kept", 0);
        await QueryAsync(server, "revoked", FailureCode.Auth);
        Assert.Equal(["app"], machine.Accounts.Accounts.Keys);
        Assert.Equal(TimeSpan.FromHours(2), machine.TimeZone!.OffsetAt(DateTimeOffset.UnixEpoch));
        Assert.True(machine.DropTableCascade);
        Assert.Equal(
            "write-time-limit=0 write-lock=9000 optimize-interval=86400000",
            machine.ClusterSettings!.ToText()
        );
        Webhook webhook = Assert.Single(machine.Webhooks.Current);
        Assert.Equal((true, server.Node.Cluster.Value), (webhook.Progress.IsSuspended, webhook.Cluster));
        var resumed = new ChangeStreamOptions { From = webhook.Progress.Position };
        Assert.Equal(
            RowChangeKind.Reset,
            (await server.Database.ReadChangesAsync(resumed, Token).FirstAsync(Token)).Kind
        );
        Assert.Equal(history, ListHistory());

        // The cluster is now in use, so the command no longer guesses which history is meant.
        TestTerminal refused = await ExpectAsync(
            server,
            FailureCode.Usage,
            "restore",
            _archive,
            "--dry-run",
            "--timeout",
            "4m"
        );
        Assert.Contains($"{server.Node.Cluster} (the restore's target)", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("add --cluster-id ID", refused.Talk, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_interrupted_restore_is_finished_but_a_finished_one_revives_no_token()
    {
        await LoseClusterAsync();
        await using GraftServer server = await StartAsync("new", archive: null);
        string[] restore = ["restore", _archive, "--before", _beforeRevocation, "--yes", "--no-safety-copy"];
        await RunAsync(server, [.. restore, "--accounts", "none"]);
        Assert.Empty(server.Database.Machine.Accounts.Accounts);

        // The webhook and the first user exist, but no data and no token.
        await RunAsync(server, "command", "DROP TABLE t");
        string marker = RestoreTarget.MarkerOf(_lost, TimeProvider.System.GetUtcNow());
        await RunAsync(server, "user", "add", marker, "read", "--no-password");
        await RunAsync(server, "user", "add", "app", "read", "--no-password");
        await RunAsync(server, [.. restore, "--accounts", "restore-point"]);
        await QueryAsync(server, "revoked", 0);

        await RevokeAsync(server, "kept");
        Assert.Contains(
            "accounts, webhooks: the cluster keeps its own",
            await RunAsync(server, restore),
            StringComparison.Ordinal
        );
        await QueryAsync(server, "kept", FailureCode.Auth);

        // An expired marker revives no token either.
        marker = RestoreTarget.MarkerOf(_lost, TimeProvider.System.GetUtcNow().AddDays(-2));
        await RunAsync(server, "user", "add", marker, "read", "--no-password");
        Assert.Contains(marker, (await ExpectAsync(server, 0, restore)).Talk, StringComparison.Ordinal);
        await QueryAsync(server, "kept", FailureCode.Auth);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_user_without_the_admin_permission_restores_only_the_data()
    {
        await LoseClusterAsync();
        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync(server, "user", "add", "loader", "read", "write", "--no-password");
        string token = _scratch.PathOf("loader");
        await File.WriteAllTextAsync(token, await RunAsync(server, "token", "create", "loader"), Token);
        await server.Node.Group().WaitAsync(cancellation: Token);

        await new TestTerminal().ExpectAsync(0, "restore", _archive, "-c", $"{server.Address}", "--token-file", token);

        await QueryAsync(server, "loader", 0);
        Assert.Null(server.Database.Machine.ChangeRetention);
        Assert.Empty(server.Database.Machine.Webhooks.Current);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_application_gets_its_accounts_back()
    {
        await using (ApplicationServer lost = await ApplicationServer.StartAsync(Configure, "shop.db"))
        {
            await RunAsync(lost.Server, "restore", lost.WriteDatabase("shop.db", "CREATE TABLE t(a)"), "--yes");
            await AddTokensAsync(lost.Server);
            await RunAsync(lost.Server, "configuration", "set", "time-zone=+02:00");
            await RevokeAsync(lost.Server, "revoked");
            await RunAsync(lost.Server, "archive", "snapshot");
            _lost = lost.Server.Node.Cluster;
        }

        await using ApplicationServer node = await ApplicationServer.StartAsync(Configure, "shop.db");
        await RunAsync(node.Server, "archive", "snapshot");
        string newest = Directory
            .GetFiles(Path.Join(_archive, MetadataName.PrefixOf(_lost)))
            .Max(StringComparer.Ordinal)!;
        File.Move(newest, _scratch.PathOf("intact"));
        await File.WriteAllTextAsync(newest, "corrupt", Token);
        await ExpectAsync(node.Server, FailureCode.Error, "restore", _archive, "--yes", "--timeout", "4m");
        await new TestTerminal().ExpectAsync(1, "archive", "verify", _archive, "--cluster-id", $"{_lost}");
        Assert.Equal(0, node.Stops);
        File.Move(_scratch.PathOf("intact"), newest, overwrite: true);

        await RunAsync(node.Server, "restore", _archive, "--yes");

        await QueryAsync(node.Server, "kept", 0);
        await QueryAsync(node.Server, "revoked", FailureCode.Auth);
        Assert.Equal(TimeSpan.FromHours(2), node.Server.Database.Machine.TimeZone!.OffsetAt(DateTimeOffset.UnixEpoch));

        void Configure(ServerOptions options) => (options.Archive, options.SecretFile) = (_archive, Secret);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(48, false)]
    public async Task Only_a_young_cluster_defaults_to_the_other_history(int hours, bool choosesOther)
    {
        (ClusterId own, ClusterId other) = (new(1), new(2));
        DateTimeOffset written = DateTimeOffset.UnixEpoch.AddYears(50);
        using var archive = new OpenArchive(new FolderStore(_archive, TimeProvider.System), ArchiveKeys.None, _archive);
        foreach (ClusterId cluster in (ClusterId[])[own, other])
        {
            var name = new LogName(cluster, GraftNode.DefaultGroup, Epoch.First, new(1), new(2), written);
            await archive.Store.PutAsync($"{name}", new byte[1], Token);
        }

        var empty = new RestoreTarget(own, new NodeVitals(), AccountList.Empty, HasSecret: false, HasTables: false);
        ClusterId? chosen = await ArchivedMetadata.FindPredecessorAsync(
            archive,
            empty,
            RestorePoint.Newest,
            written.AddHours(hours),
            Token
        );

        Assert.Equal(choosesOther, chosen == other);

        // In a cluster with tables, the marker's age decides.
        var marker = new Account(RestoreTarget.MarkerOf(other, written), AccountRights.None, null);
        RestoreTarget marked = empty with
        {
            Accounts = AccountList.Empty with { Accounts = AccountList.Empty.Accounts.Add(marker.Name, marker) },
            HasTables = true,
            Time = written.AddHours(hours),
        };
        chosen = await ArchivedMetadata.FindPredecessorAsync(archive, marked, RestorePoint.Newest, marked.Time, Token);
        Assert.Equal(choosesOther, chosen == other);
    }

    [Fact]
    public async Task Data_that_exceeds_a_disk_is_refused()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        Invocation run = NewRun(new TestTerminal(), "-c", server.Peer);
        await using var connection = new Connection(run);

        FailureException refused = await Assert.ThrowsAsync<FailureException>(() =>
            RestoreSpace.CheckAsync(run, connection, 1L << 55, applicationBytes: null, Token)
        );

        Assert.StartsWith("not enough disk space", refused.Failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_full_temporary_directory_is_not_blamed_on_the_backup()
    {
        await using GraftServer server = await StartAsync("new", archive: null);
        string dump = _scratch.PathOf("night.sql");

        // At this limit, SQLite fails with SQLITE_FULL, as it does on a full disk.
        await File.WriteAllTextAsync(dump, "PRAGMA max_page_count=2; CREATE TABLE t AS SELECT zeroblob(99999);", Token);

        TestTerminal failed = await ExpectAsync(server, FailureCode.Error, "restore", dump);

        Assert.Contains("TMPDIR=", failed.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_safety_copy_of_an_interrupted_restore_does_not_block_the_next_one()
    {
        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync(server, "command", "CREATE TABLE t(a)");
        string backup = _scratch.PathOf("night.db");
        DatabaseFile.Make(backup, "CREATE TABLE t(a)");
        string leftover = await PlanSafetyCopyAsync();
        await File.WriteAllTextAsync(leftover, "", Token);
        try
        {
            Assert.NotEqual(leftover, await PlanSafetyCopyAsync(), StringComparer.Ordinal);
        }
        finally
        {
            File.Delete(leftover);
        }

        async Task<string> PlanSafetyCopyAsync()
        {
            using var plan = JsonDocument.Parse(await RunAsync(server, "restore", backup, "--dry-run", "--json"));
            return plan.RootElement.GetProperty("safetyCopy").GetString()!;
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_rejected_load_reports_the_settings_that_were_changed()
    {
        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync(server, "configuration", "set", "write-lock=9s");
        ClusterMetadata archived = MetadataOf(ClusterSettings.Initial);

        Failure unchanged = await FailLoadAsync(server, archived);
        Failure changed = await FailLoadAsync(server, archived.With(ReplicatedSettings.DropTableCascade.Parse("on")));

        Assert.Equal((Outcome.NotApplied, Outcome.None), (unchanged.Outcome, changed.Outcome));
        Assert.Equal("already applied: drop-table-cascade=on", changed.Facts[^1]);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_archive_of_an_earlier_release_turns_statistics_off_before_the_load(bool hasSettings)
    {
        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync(server, "configuration", "set", "write-lock=9s");
        ClusterSettings? settings = hasSettings ? ClusterSettings.Initial.ForRuleSet(5) : null;

        Failure failure = await FailLoadAsync(server, MetadataOf(settings));

        Assert.Equal("already applied: optimize-interval=0s", failure.Facts[^1]);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_restore_that_stops_at_the_load_remembers_its_source()
    {
        await LoseClusterAsync();
        await using GraftServer server = await StartAsync("new", _archive);
        var user = new Account("app", AccountRights.None, null);
        AccountList accounts = AccountList.Empty with { Accounts = AccountList.Empty.Accounts.Add("app", user) };
        await FailLoadAsync(server, new ClusterMetadata(accounts));

        // The table stands for a load that was applied, but whose response was lost.
        await RunAsync(server, "command", "CREATE TABLE t(a)");
        await RunAsync(server, "archive", "snapshot");
        await RunAsync(server, "restore", _archive, "--yes", "--no-safety-copy");

        await QueryAsync(server, "kept", 0);
        Assert.Equal(["app"], server.Database.Machine.Accounts.Accounts.Keys);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Older_accounts_cause_a_warning_even_when_quiet()
    {
        await using ArchivedServer lost = await ArchivedServer.StartAsync();
        await lost.WriteAsync("CREATE TABLE t(a)");
        await lost.SealAsync();
        LogIndex last = await lost.KeepBaseAsync();
        await lost.WriteAsync("INSERT INTO t VALUES (1)");
        await lost.SealAsync(isKept: false);
        await lost.WriteAsync("INSERT INTO t VALUES (2)");
        await lost.SealAsync();
        await using GraftServer server = await StartAsync("new", archive: null);
        string[] login = ["-c", $"{server.Address}", "--secret-file", Secret];
        string[] restore = ["restore", lost.Archive, "--allow-older", "--dry-run", "-q", .. login];

        TestTerminal newest = await UploadWaitClock.NewTerminal().ExpectAsync(0, restore);
        TestTerminal earlier = await UploadWaitClock
            .NewTerminal()
            .ExpectAsync(0, [.. restore, "--before", $"{last.Next.Value}"]);

        Assert.Contains("restored an older point than requested", newest.Talk, StringComparison.Ordinal);
        Assert.Contains("tokens revoked since then", newest.Talk, StringComparison.Ordinal);
        Assert.Contains("tokens revoked since then", earlier.Talk, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_setting_that_the_cluster_does_not_support_is_reported_unless_it_was_off()
    {
        await LoseClusterAsync();
        await using GraftServer server = await StartAsync("new", archive: null, ReplicationMode.Statements);

        string plan = await RunAsync(server, "restore", _archive, "--dry-run");

        Assert.Contains("write-lock=5s (the cluster doesn't support it)", plan, StringComparison.Ordinal);
        Assert.DoesNotContain("write-time-limit=0s (", plan, StringComparison.Ordinal);
    }

    [Fact]
    public void A_small_learner_causes_only_a_warning()
    {
        var output = new TestTerminal();

        var space = RestoreSpace.Evaluate(NewRun(output), 100, [("n1", 300, 400, true), ("n2", 300, 200, false)]);

        Assert.Contains("warning: the learner n2 needs", output.Talk, StringComparison.Ordinal);
        Assert.Equal("  disk space is insufficient on 1 learner\n", space.Describe());
    }

    private static Invocation NewRun(TestTerminal output, params string[] flags)
    {
        (Terminal terminal, var globals) = (output.Terminal, new Globals());
        string[] typed = ["restore", "x.db", "--timeout", "4m", .. flags];
        return new Invocation(GraftTree.Build(globals, terminal).Parse(typed), globals, terminal);
    }

    /// <summary>Runs a restore into a new cluster up to the load, which fails.</summary>
    private static ClusterMetadata MetadataOf(ClusterSettings? durations) =>
        new(AccountList.Empty)
        {
            Settings =
            [
                .. from each in durations?.Present ?? []
                select new SettingValue(ReplicatedSettings.Find(each.Key)!, durations![each]),
            ],
        };

    private async Task<Failure> FailLoadAsync(GraftServer server, ClusterMetadata archived)
    {
        Invocation run = NewRun(new TestTerminal(), "-c", $"{server.Address}", "--secret-file", Secret);
        await using var connection = new Connection(run);
        RestoreTarget target = await RestoreTarget.QueryAsync(run, connection, false, false, Token);
        var plan = MetadataRestore.Plan(archived, _lost, target, AccountSource.Newest);
        var rejection = new FailureException(DatabaseUpload.Refused("the database", "the disk is full"));
        FailureException failed = await Assert.ThrowsAsync<FailureException>(() =>
            plan.ApplyAsync(connection, () => Task.FromException<int>(rejection), Token)
        );
        return failed.Failure;
    }

    private string[] ListHistory() =>
        [
            .. new DirectoryInfo(Path.Join(_archive, ObjectName.OfCluster(_lost)))
                .EnumerateFiles("*", SearchOption.AllDirectories)
                .Select(static file => $"{file.FullName} {file.LastWriteTimeUtc.Ticks}")
                .Order(StringComparer.Ordinal),
        ];

    private async Task LoseClusterAsync()
    {
        await using GraftServer server = await StartAsync("lost", _archive);
        _lost = server.Node.Cluster;
        await RunAsync(server, "command", "CREATE TABLE t(a)");
        foreach (
            string setting in (string[])
                ["time-zone=+02:00", "drop-table-cascade=on", "changes=on", "write-time-limit=0"]
        )
        {
            await RunAsync(server, "configuration", "set", setting);
        }

        // No row changes afterwards, so the active webhook sends nothing.
        await RunAsync(server, "webhook", "add", "audit", $"http://{server.Address}/");
        await AddTokensAsync(server);
        await RunAsync(server, "archive", "snapshot");
        using var store = new FolderStore(_archive, TimeProvider.System);
        Inventory inventory = await new InventoryReader(store, _lost, ArchiveKeys.None).ReadAsync(Token);
        _beforeRevocation = $"{inventory.Histories[0].Bases[^1].Last.Next.Value}";
        await RevokeAsync(server, "revoked");
        await RunAsync(server, "archive", "snapshot");
    }

    private async Task AddTokensAsync(GraftServer server)
    {
        await RunAsync(server, "user", "add", "app", "read", "--no-password");
        foreach (string name in (string[])["kept", "revoked"])
        {
            string token = await RunAsync(server, "token", "create", "app", "--note", name);
            await File.WriteAllTextAsync(_scratch.PathOf(name), token, Token);
        }
    }

    private async Task RevokeAsync(GraftServer server, string name)
    {
        await server.Node.Group().WaitAsync(cancellation: Token);
        string id = server.Database.Machine.Accounts.Tokens.Values.Single(each => each.Note == name).Id;
        await RunAsync(server, "token", "revoke", id);
    }

    private async Task QueryAsync(GraftServer server, string token, FailureCode code)
    {
        await server.Node.Group().WaitAsync(cancellation: Token);
        string[] login = ["-c", $"{server.Address}", "--token-file", _scratch.PathOf(token)];
        await new TestTerminal().ExpectAsync((int)code, ["query", "SELECT * FROM t", .. login]);
    }

    private Task<TestTerminal> ExpectAsync(GraftServer server, FailureCode code, params string[] typed) =>
        new TestTerminal().ExpectAsync((int)code, [.. typed, "-c", $"{server.Address}", "--secret-file", Secret]);

    private async Task<string> RunAsync(GraftServer server, params string[] typed) =>
        (await ExpectAsync(server, 0, typed)).Out;

    private Task<GraftServer> StartAsync(
        string name,
        string? archive,
        ReplicationMode mode = ReplicationMode.Effects
    ) =>
        GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = _scratch.PathOf(name),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                SecretFile = Secret,
                Archive = archive,
                StatementRules = mode == ReplicationMode.Statements ? RuleSets.Seventh : null,
                HoldsConversion = true,
                WebhookHosts = { "127.0.0.1" },
                DefaultTimeout = Testing.HangLimit.Duration,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            Token
        );
}
