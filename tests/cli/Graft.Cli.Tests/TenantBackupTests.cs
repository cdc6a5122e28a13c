using Graft.Network;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests that backups and restores cover all tenants and their accounts, and keep them apart.</summary>
[Trait("Tier", "All")]
public sealed class TenantBackupTests : IDisposable
{
    private const string NoAccounts = "the backup has no accounts or tokens";
    private const int LoadBytesMax = 1 << 18;

    private readonly ScratchDirectory _scratch = new();
    private string _address = "";

    public TenantBackupTests() => File.WriteAllText(KeyFile, new string('1', 64));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string KeyFile => _scratch.PathOf("key");

    private string SecretFile => _scratch.PathOf("secret");

    private string Saved => _scratch.PathOf("saved");

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public async Task A_copy_of_only_the_default_database_is_written_but_does_not_succeed()
    {
        await using GraftServer server = await StartAsync("node");
        await RunAsync(0, "command", "CREATE TABLE t AS SELECT 'main' AS owner");
        await RunAsync(0, "backup", _scratch.PathOf("complete"));
        await CreateAsync("acme");

        TestTerminal backup = await RunAsync(FailureCode.Incomplete, "backup", Saved, "--no-encrypt", "-q");
        TestTerminal dump = await RunAsync(FailureCode.Incomplete, "dump", "--no-encrypt");

        Assert.Equal(1, LocalDatabase.Check(Saved, library: null).Rows);
        Assert.Contains("omits: acme", backup.Talk, StringComparison.Ordinal);
        Assert.Contains("--all", backup.Talk, StringComparison.Ordinal);
        Assert.EndsWith("COMMIT;\n", dump.Out, StringComparison.Ordinal);
        await RunAsync(0, "backup", Saved, "--force", "--database", "default");
        await RunAsync(0, "dump", "t", "--no-encrypt");
    }

    [Fact]
    public async Task A_rebuilt_cluster_accepts_the_old_tokens()
    {
        Dictionary<string, string> tokens = [];
        await using (await StartAsync("lost"))
        {
            foreach (string name in (string[])["default", "acme", "globex"])
            {
                tokens[name] = await CreateAsync(name);
            }

            TestTerminal backup = await RunAsync(0, "backup", Saved, "--all");
            Assert.Contains("includes 3 users", backup.Out, StringComparison.Ordinal);
        }

        await using GraftServer server = await StartAsync("new");
        TestTerminal restored = await RunAsync(0, "restore", Saved, "--all", "-q");
        TestTerminal decrypted = await RunAsync(0, "decrypt", Saved, _scratch.PathOf("plain"));

        foreach ((string name, string token) in tokens)
        {
            Assert.Equal(name, await ReadAsync(0, name, token));
        }

        await ReadAsync(FailureCode.Auth, "acme", tokens["globex"]);
        Assert.Contains("revoked since the backup work again", restored.Out, StringComparison.Ordinal);
        Assert.Contains("has no accounts", decrypted.Talk, StringComparison.Ordinal);
        Assert.Equal(
            "SHA256SUMS acme.db databases.txt default.db globex.db settings.txt",
            string.Join(
                ' ',
                Directory.GetFiles(_scratch.PathOf("plain")).Select(Path.GetFileName).Order(StringComparer.Ordinal)
            )
        );
    }

    [Fact]
    public async Task A_backup_without_accounts_saves_the_data_and_says_so()
    {
        await using GraftServer server = await StartAsync("node");
        await CreateAsync("acme");
        await RunAsync(0, "user", "add", "nightly", "backup", "--no-password");
        string token = (await RunAsync(0, "token", "create", "nightly")).Out.Trim();

        TestTerminal plain = await RunAsync(0, "backup", _scratch.PathOf("plain"), "--all", "--no-encrypt", "-q");
        TestTerminal limited = await RunAsAsync(token, 0, "backup", Saved, "--all", "-q");

        Assert.Contains($"{NoAccounts}: only an encrypted backup", plain.Talk, StringComparison.Ordinal);
        Assert.Contains($"{NoAccounts}: reading them requires", limited.Talk, StringComparison.Ordinal);
        await RunAsync(FailureCode.Usage, "restore", Saved, "--database", "acme", "--accounts", "replace", "--yes");
        await RunAsync(0, "restore", Saved, "--database", "acme", "--as", "copy");
        Assert.Equal("acme", await ReadAsync(0, "copy", token));
        Assert.Empty(server.Databases!.Find("copy")!.Machine.Accounts.Accounts);
    }

    [Fact]
    public async Task Existing_accounts_are_replaced_only_on_request()
    {
        await using GraftServer server = await StartAsync("node");
        string old = await CreateAsync("acme");
        await RunAsync(0, "backup", Saved, "--all");
        await RunAsync(0, "user", "remove", "app", "--database", "acme");
        string current = await AddUserAsync("acme");
        string[] restore = ["restore", Saved, "--database", "acme", "--yes", "--no-safety-copy"];

        await RunAsync(0, restore);
        await ReadAsync(FailureCode.Auth, "acme", old);
        await RunAsAsync(current, 0, restore);
        await RunAsAsync(current, FailureCode.Usage, [.. restore, "--accounts", "replace"]);
        await RunAsync(0, [.. restore, "--accounts", "replace"]);

        Assert.Equal("acme", await ReadAsync(0, "acme", old));
        await ReadAsync(FailureCode.Auth, "acme", current);
        Assert.Equal(["app"], server.Databases!.Find("acme")!.Machine.Accounts.Accounts.Keys);
    }

    [Fact]
    public async Task A_failed_replacement_lets_no_ordinary_restore_revive_a_token()
    {
        await using GraftServer server = await StartAsync("node");
        string revoked = await CreateAsync("acme");
        string large = _scratch.PathOf("large");
        await RunAsync(0, "backup", Saved, "--all");
        await RunAsync(0, "command", $"INSERT INTO t VALUES (zeroblob({LoadBytesMax}))", "--database", "acme");
        await RunAsync(0, "backup", large, "--all");
        await RunAsync(0, "user", "remove", "app", "--database", "acme");
        string current = await AddUserAsync("acme");
        string[] flags = ["--database", "acme", "--yes", "--no-safety-copy"];
        string[] replace = [.. flags, "--accounts", "replace"];

        // The node may close the connection before the command reads the refusal, so the exit code varies.
        await new TestTerminal { Variables = { ["GRAFT_ARCHIVE_KEY"] = KeyFile } }.RunAsync([
            "restore",
            large,
            .. replace,
            "--timeout",
            "4m",
            "-c",
            _address,
            "--secret-file",
            SecretFile,
        ]);
        Assert.Single(RestoreTarget.MarkersIn(server.Databases!.Find("acme")!.Machine.Accounts));
        TestTerminal ordinary = await RunAsync(0, ["restore", Saved, .. flags, "-q"]);

        await ReadAsync(FailureCode.Auth, "acme", revoked);
        Assert.Equal("acme", await ReadAsync(0, "acme", current));
        Assert.Contains("without --accounts replace", ordinary.Out, StringComparison.Ordinal);
        await RunAsync(0, ["restore", Saved, .. replace]);
        Assert.Equal("acme", await ReadAsync(0, "acme", revoked));
        Assert.Equal(["app"], server.Databases.Find("acme")!.Machine.Accounts.Accounts.Keys);
    }

    [Fact]
    public async Task A_dropped_database_returns_with_its_accounts()
    {
        await using GraftServer server = await StartAsync("node");
        string token = await CreateAsync("acme");
        await RunAsync(0, "backup", Saved, "--all");
        await RunAsync(0, "database", "drop", "acme", "--yes");

        await RunAsync(0, "restore", Saved, "--database", "acme");

        Assert.Equal("acme", await ReadAsync(0, "acme", token));
    }

    [Fact]
    public async Task A_restore_into_another_database_needs_confirmation_even_if_that_is_empty()
    {
        await using GraftServer server = await StartAsync("node");
        await CreateAsync("acme");
        await RunAsync(0, "backup", Saved, "--database", "acme");
        await RunAsync(0, "command", "DROP TABLE t", "--database", "acme");
        await RunAsync(0, "restore", Saved, "--database", "ACME");
        await RunAsync(0, "database", "drop", "acme", "--yes");
        await RunAsync(0, "database", "create", "acme");

        TestTerminal forgotten = await RunAsync(FailureCode.Refused, "restore", Saved);
        TestTerminal reused = await RunAsync(FailureCode.Refused, "restore", Saved, "--database", "acme");
        TestTerminal confirmed = await RunAsync(0, "restore", Saved, "--yes", "-q");

        Assert.Contains("of the database 'acme'", forgotten.Talk, StringComparison.Ordinal);
        Assert.Contains("an earlier database named 'acme'", reused.Talk, StringComparison.Ordinal);
        Assert.Contains("of the database 'acme'", confirmed.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_undo_of_a_restore_selects_the_default_database()
    {
        await using GraftServer server = await StartAsync("node");
        await CreateAsync("default");
        await CreateAsync("acme");
        await RunAsync(0, "backup", Saved, "--database", "default");
        string copy = _scratch.PathOf("copy.db");

        TestTerminal restored = await RunAsync(0, "restore", Saved, "--yes", "--no-encrypt", "--safety-copy", copy);

        Assert.Contains("copy.db --database default", restored.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("backup", "--encrypt")]
    [InlineData("backup", "--no-encrypt")]
    [InlineData("dump", "--no-encrypt")]
    public async Task A_file_is_restored_under_a_new_name(string command, string flag)
    {
        await using GraftServer server = await StartAsync("node");
        await CreateAsync("acme");
        if (command == "dump")
        {
            await File.WriteAllTextAsync(Saved, (await RunAsync(0, "dump", flag, "--database", "acme")).Out, Token);
        }
        else
        {
            await RunAsync(0, "backup", Saved, flag, "--database", "acme");
        }

        await RunAsync(FailureCode.Usage, "restore", _scratch.PathOf("missing"), "--as", "copy");
        await RunAsync(0, "restore", Saved, "--as", "copy", "--dry-run");
        Assert.Null(server.Databases!.Find("copy"));
        await RunAsync(0, "restore", Saved, "--as", "copy");

        Assert.Equal("acme", await ReadAsync(0, "copy", await AddUserAsync("copy")));
        await RunAsync(FailureCode.Refused, "restore", Saved, "--as", "copy");
        await RunAsync(0, "restore", Saved, "--as", "copy", "--yes", "--no-safety-copy");
    }

    [Fact]
    public async Task An_application_is_saved_and_rebuilt_with_its_files_and_accounts()
    {
        Prerequisite.RequireLinuxX64();
        string token;
        await using (ApplicationServer lost = await StartApplicationAsync())
        {
            lost.WriteDatabase("in/app.db", "CREATE TABLE t AS SELECT 'site' AS owner");
            lost.WriteFile("in/data/file", "upload");
            await RunAsync(0, "restore", lost.PathOf("in"), "--yes", "--no-safety-copy");
            token = await AddUserAsync("default");
            TestTerminal partial = await RunAsync(FailureCode.Incomplete, "backup", lost.PathOf("one"));
            Assert.Contains("other databases and files", partial.Talk, StringComparison.Ordinal);
            Assert.True(BackupInput.IsEncrypted(lost.PathOf("one")));
            await RunAsync(0, "backup", lost.PathOf("one"), "--force", "--database", "app.db");
            await RunAsync(0, "backup", Saved, "--all");
        }

        await using ApplicationServer node = await StartApplicationAsync();
        await RunAsync(0, "restore", Saved, "--yes");

        Assert.Equal("site", await ReadAsync(0, "app.db", token));

        async Task<ApplicationServer> StartApplicationAsync()
        {
            await WriteSecretAsync();
            ApplicationServer started = await ApplicationServer.StartAsync(
                options => options.SecretFile = SecretFile,
                "app.db",
                "data"
            );
            _address = $"{started.Server.Address}";
            return started;
        }
    }

    // Returns the token of the database's user.
    private async Task<string> CreateAsync(string name)
    {
        if (name != "default")
        {
            await RunAsync(0, "database", "create", name);
        }

        await RunAsync(0, "command", $"CREATE TABLE t AS SELECT '{name}' AS owner", "--database", name);
        return await AddUserAsync(name);
    }

    private async Task<string> AddUserAsync(string name)
    {
        await RunAsync(0, "user", "add", "app", "read", "write", "--no-password", "--database", name);
        return (await RunAsync(0, "token", "create", "app", "--database", name)).Out.Trim();
    }

    private async Task<string> ReadAsync(FailureCode code, string name, string token) =>
        (
            await RunAsAsync(token, code, "query", "SELECT * FROM t", "--csv", "--no-header", "--database", name)
        ).Out.Trim();

    private Task<TestTerminal> RunAsync(FailureCode code, params string[] typed) =>
        new TestTerminal { Variables = { ["GRAFT_ARCHIVE_KEY"] = KeyFile } }.ExpectAsync(
            (int)code,
            [.. typed, "-c", _address, "--secret-file", SecretFile]
        );

    private Task<TestTerminal> RunAsAsync(string token, FailureCode code, params string[] typed) =>
        new TestTerminal { Variables = { ["GRAFT_ARCHIVE_KEY"] = KeyFile, ["GRAFT_TOKEN"] = token } }.ExpectAsync(
            (int)code,
            [.. typed, "-c", _address]
        );

    // Each cluster gets another secret.
    private Task WriteSecretAsync() => File.WriteAllTextAsync(SecretFile, $"{Guid.NewGuid()}", Token);

    private async Task<GraftServer> StartAsync(string name)
    {
        await WriteSecretAsync();
        GraftServer server = await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = _scratch.PathOf(name),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                SecretFile = SecretFile,
                LoadBytesMax = LoadBytesMax,
                DefaultTimeout = HangLimit.Duration,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            Token
        );
        _address = $"{server.Address}";
        return server;
    }
}
