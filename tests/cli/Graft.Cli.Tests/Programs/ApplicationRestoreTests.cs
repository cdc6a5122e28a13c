using System.Diagnostics;
using System.Text;
using Graft.Run;
using Graft.Run.Files;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Backups and restores of an application under <c>graft run</c>.</summary>
public sealed class ApplicationRestoreTests
{
    private const string Shop = "CREATE TABLE t(n); INSERT INTO t VALUES (1), (2);";

    // Lists every entry with its kind, mode, time and link target, and the files with their checksums.
    private const string Listing =
        "find . -mindepth 1 ! -name '*.db' -printf '%p %y %m %T@ %l\\n' | LC_ALL=C sort | cat -v; "
        + "find . -type f ! -name '*.db' -exec cksum {} + | LC_ALL=C sort | cat -v";

    public ApplicationRestoreTests() => Prerequisite.RequireLinuxX64();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_backup_of_everything_equals_the_restored_directory()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db", "data");
        node.WriteDatabase("in/shop.db", Shop);
        await ShellAsync(
            node.PathOf("in"),
            """
            mkdir -p data/empty data/a/b; head -c 2500000 /dev/urandom > data/a/b/large; : > data/zero
            printf x > "data/$(printf 'caf\351')"; ln -s ../shop.db data/link; ln -s /missing data/dangling
            chmod 750 data/a; chmod 400 data/zero; touch -d 1960-01-01T00:00:00.5 data/zero
            """
        );

        await node.RestoreAsync(node.PathOf("in"));
        TestTerminal backup = await node.RunAsync("backup", "--all", node.PathOf("out"));

        Assert.Contains("1 database, 5 files", backup.Out, StringComparison.Ordinal);
        Assert.Equal(await ShellAsync(node.PathOf("in"), Listing), await ShellAsync(node.PathOf("out"), Listing));
        Assert.Equal("1 2", await node.QueryAsync("SELECT n FROM t"));
        Assert.Equal(2, LocalDatabase.Check(node.PathOf("out/shop.db"), library: null).Rows);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Log_inspect_shows_the_log_of_the_application()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db");
        string data = node.PathOf("node");
        await node.Server.DisposeAsync();

        TestTerminal embedded = await new TestTerminal().ExpectAsync(0, "log", "inspect", data);
        Directory.CreateDirectory(ProgramNode.PagesIn(data));
        TestTerminal application = await new TestTerminal().ExpectAsync(0, "log", "inspect", data);
        TestTerminal selected = await new TestTerminal().ExpectAsync(0, "log", "inspect", data, "--group", "2");

        Assert.Contains("covers only g1, and omits: g2", embedded.Talk, StringComparison.Ordinal);
        Assert.Contains("covers only g2, and omits: g1", application.Talk, StringComparison.Ordinal);
        Assert.Contains("INDEX --group g2", application.Talk, StringComparison.Ordinal);
        Assert.Equal(selected.Out, application.Out);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_restore_sends_only_differences_and_deletes_what_the_backup_lacks()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("data", "keys");
        string[] names = ["data/same", "data/changed", "data/gone/file", "data/kind", "keys/key"];
        Array.ForEach(names, name => node.WriteFile($"in/{name}", "old"));
        await node.RestoreAsync(node.PathOf("in"));
        node.Tree.TryFind(TreePath.Of("data/same"), out TreeEntry before);
        node.WriteFile("new/same", "old");
        node.WriteFile("new/changed", "new");
        node.WriteFile("new/kind/file", "new");
        node.WriteFile("new/excluded.log", "new");

        TestTerminal restore = await node.RunAsync([
            "restore",
            node.PathOf("new"),
            "--files",
            "data",
            "--yes",
            "--safety-copy",
            node.PathOf("saved"),
        ]);

        Assert.Equal("data/changed=new data/kind/file=new data/same=old keys/key=old", Files(node));
        Assert.True(
            node.Tree.TryFind(TreePath.Of("data/same"), out TreeEntry after) && after.Version == before.Version
        );
        Assert.EndsWith($" -c {node.Server.Address}\n", restore.Out);
        await node.RestoreAsync(restore.Out.Split("to undo: graft restore ")[1].Trim().Split(' '));
        Assert.Equal("data/changed=old data/gone/file=old data/kind=old data/same=old keys/key=old", Files(node));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_database_is_restored_with_the_commits_in_its_wal()
    {
        Prerequisite.RequireProgram("python3");
        await using ApplicationServer node = await ApplicationServer.StartAsync("data", "data/shop.db");
        node.WriteDatabase("in/data/shop.db", $"{Shop} PRAGMA journal_mode=WAL;");
        await ShellAsync(
            node.PathOf("in/data"),
            "python3 -c \"import os, sqlite3; c = sqlite3.connect('shop.db'); c.execute('INSERT INTO t VALUES (3)'); "
                + "c.commit(); os._exit(0)\""
        );

        await node.RestoreAsync(node.PathOf("in"));
        await node.RunAsync(FailureCode.Incomplete, "backup", node.PathOf("copy.db"));

        Assert.Equal("1 2 3", await node.QueryAsync("SELECT n FROM t"));
        Assert.Equal("", Files(node));
        Assert.Equal(2, (await File.ReadAllBytesAsync(node.PathOf("copy.db"), Token))[18]);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_invalid_backup_does_not_stop_the_application()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db", "data");
        byte[] whole = await File.ReadAllBytesAsync(node.WriteDatabase("shop.db", Shop), Token);
        await File.WriteAllBytesAsync(node.PathOf("short.db"), whole[..4096], Token);
        await File.WriteAllBytesAsync(node.PathOf("bad.db"), [.. whole[..4096], .. new byte[4096]], Token);
        node.WriteFile("other/uploads/file", "");
        node.WriteFile("kind/data", "");
        Directory.CreateDirectory(node.PathOf("empty"));
        (FailureCode, string[])[] cases =
        [
            (FailureCode.Refused, ["short.db"]),
            (FailureCode.Refused, ["bad.db"]),
            (FailureCode.Refused, ["other"]),
            (FailureCode.Error, ["kind"]),
            (FailureCode.Usage, ["missing.db"]),
            (FailureCode.Usage, ["empty", "--files", "data"]),
            (FailureCode.Usage, ["shop.db", "--files", "data"]),
            (FailureCode.Refused, ["shop.db", "--database", "cart.db"]),
            (FailureCode.Error, ["shop.db", "--database", "data/cart.db"]),
        ];

        foreach ((FailureCode code, string[] typed) in cases)
        {
            await node.RunAsync(code, ["restore", node.PathOf(typed[0]), .. typed[1..], "--yes", "--no-safety-copy"]);
        }

        await node.RunAsync(FailureCode.Refused, "restore", node.PathOf("shop.db"));
        await node.RunAsync("restore", node.PathOf("shop.db"), "--dry-run");
        Assert.StartsWith("400", await node.SendAsync("/api/v1/program/restore", "GRAFTFS1"), StringComparison.Ordinal);
        Assert.StartsWith(
            "400",
            await node.SendAsync("/api/v1/program/restore?database=shop.db", "x"),
            StringComparison.Ordinal
        );
        Assert.Equal(0, node.Stops);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_restore_replaces_only_the_database_that_the_variable_selects()
    {
        DirectoryInfo archive = Directory.CreateTempSubdirectory("graft-archive-");
        try
        {
            await using ApplicationServer node = await ApplicationServer.StartAsync(
                options => options.Archive = archive.FullName,
                "shop.db",
                "cart.db"
            );
            node.WriteDatabase("in/shop.db", Shop);
            node.WriteDatabase("in/cart.db", Shop);
            await node.RestoreAsync(node.PathOf("in"));
            await node.RunAsync("archive", "snapshot");
            var terminal = new TestTerminal { Variables = { ["GRAFT_DATABASE"] = "shop.db" } };
            string[] typed = ["restore", archive.FullName, "--yes", "--no-safety-copy", "-c", $"{node.Server.Address}"];

            await terminal.ExpectAsync(0, typed);

            Assert.StartsWith("restored shop.db from", terminal.Out, StringComparison.Ordinal);
        }
        finally
        {
            archive.Delete(recursive: true);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_interrupted_restore_is_no_restore_point_until_it_is_repeated()
    {
        DirectoryInfo archive = Directory.CreateTempSubdirectory("graft-archive-");
        try
        {
            await using ApplicationServer node = await ApplicationServer.StartAsync(
                options => options.Archive = archive.FullName,
                "shop.db",
                "data"
            );
            node.WriteDatabase("in/shop.db", Shop);
            node.WriteFile("in/data/file", "new");
            node.InterruptsAfter = 3;

            await node.RunAsync(FailureCode.UnknownOutcome, "restore", node.PathOf("in"), "--yes");
            await node.RunAsync(FailureCode.Error, "backup", "--all", node.PathOf("out"));
            await node.RunAsync("archive", "snapshot");
            TestTerminal refused = await RestoreAsync(FailureCode.Refused);
            Assert.Contains("a restore had not finished", refused.Talk, StringComparison.Ordinal);
            Assert.Contains(
                "\"restorable\":null",
                await node.SendAsync("/api/v1/archive?brief"),
                StringComparison.Ordinal
            );
            Assert.False(Path.Exists(node.PathOf("out")));

            await node.RunAsync("restore", node.PathOf("in"), "--yes");
            await node.RunAsync("archive", "snapshot");
            await RestoreAsync(0);
            Assert.Equal("new", await File.ReadAllTextAsync(node.PathOf("out/data/file"), Token));

            Task<TestTerminal> RestoreAsync(FailureCode code) =>
                node.RunAsync(code, "restore", archive.FullName, "--to", node.PathOf("out"));
        }
        finally
        {
            archive.Delete(recursive: true);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_interrupted_restore_is_not_finished_by_restoring_another_directory()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("data", "keys");
        node.WriteFile("old/data/gone", "old");
        node.WriteFile("old/keys/key", "old");
        node.WriteFile("new/file", "new");
        await node.RestoreAsync(node.PathOf("old"));
        string[] restoreData = ["restore", node.PathOf("new"), "--files", "data", "--yes", "--no-safety-copy"];
        node.InterruptsAfter = 3;
        await node.RunAsync(FailureCode.UnknownOutcome, restoreData);

        TestTerminal refused = await node.RunAsync(
            FailureCode.Error,
            ["restore", node.PathOf("old/keys"), "--files", "keys", "--yes"]
        );

        Assert.Contains("left data incomplete", refused.Talk, StringComparison.Ordinal);
        Assert.True(node.Tree.IsRestoring);
        await node.RunAsync(restoreData);
        Assert.Null(ProgramData.WhyIncomplete(node.Tree));
        Assert.Equal("data/file=new keys/key=old", Files(node));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(true, 2)]
    [InlineData(false, 2)]
    [InlineData(false, 4)]
    public async Task An_interrupted_restore_is_not_finished_without_its_database(bool isInCluster, int entries)
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db", "data");
        await (isInCluster ? RestoreShopAsync(node) : Task.CompletedTask);
        node.WriteFile("in/data/file", "new");
        node.WriteDatabase("in/shop.db", "CREATE TABLE t AS SELECT 7 n");
        node.InterruptsAfter = entries;
        await node.RunAsync(FailureCode.UnknownOutcome, "restore", node.PathOf("in"), "--yes", "--no-safety-copy");

        TestTerminal refused = await node.RunAsync(
            FailureCode.Error,
            ["restore", node.PathOf("in/data"), "--files", "data", "--yes"]
        );

        Assert.Contains("left shop.db incomplete", refused.Talk, StringComparison.Ordinal);
        await node.RestoreAsync(node.PathOf("in"));
        Assert.Null(ProgramData.WhyIncomplete(node.Tree));
        Assert.Equal("7", await node.QueryAsync("SELECT n FROM t"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_database_does_not_replace_an_ordinary_file()
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("data");
        node.WriteFile("in/data/key", "secret");
        await node.RestoreAsync(node.PathOf("in"));

        await node.RunAsync(
            FailureCode.Error,
            ["restore", node.WriteDatabase("shop.db", Shop), "--database", "data/key", "--yes", "--no-safety-copy"]
        );

        Assert.Equal("data/key=secret", Files(node));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_corrupt_database_fails_a_backup_and_a_restore_of_everything()
    {
        using var scratch = new ScratchDirectory();
        string archive = scratch.CreateDirectory("archive");
        await using ApplicationServer node = await ApplicationServer.StartAsync(
            options => options.Archive = archive,
            "shop.db",
            "data"
        );
        await RestoreShopAsync(node);
        await node.RunAsync("archive", "snapshot");
        await CorruptShopAsync(node);

        // Wait until the corrupt page has reached the archive.
        TestTerminal verify;
        do
        {
            verify = new TestTerminal();
            await verify.RunAsync("archive", "verify", archive);
        } while (!verify.Talk.Contains("'shop.db' is corrupt", StringComparison.Ordinal));

        TestTerminal backup = await node.RunAsync(FailureCode.Refused, "backup", "--all", node.PathOf("out"));
        TestTerminal restore = await node.RunAsync(
            FailureCode.Refused,
            ["restore", archive, "--yes", "--no-safety-copy"]
        );

        Assert.Contains("'shop.db' is corrupt", backup.Talk, StringComparison.Ordinal);
        Assert.Contains("'shop.db' is corrupt", restore.Talk, StringComparison.Ordinal);
        Assert.True(File.Exists(node.PathOf("out/data/file")));

        TestTerminal copy = await node.RunAsync(FailureCode.Refused, "restore", archive, "--to", node.PathOf("copy"));

        Assert.Contains("'shop.db' is corrupt", copy.Talk, StringComparison.Ordinal);
        Assert.Equal("new", await File.ReadAllTextAsync(node.PathOf("copy/data/file"), Token));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("in", "saved/shop.db")]
    [InlineData("in/shop.db", "saved")]
    public async Task A_corrupt_database_is_saved_with_a_warning_and_replaced(string source, string saved)
    {
        await using ApplicationServer node = await ApplicationServer.StartAsync("shop.db", "data");
        await RestoreShopAsync(node);
        await CorruptShopAsync(node);

        TestTerminal restore = await node.RunAsync([
            "restore",
            node.PathOf(source),
            "--yes",
            "--safety-copy",
            node.PathOf("saved"),
        ]);

        Assert.Contains("'shop.db' is corrupt", restore.Talk, StringComparison.Ordinal);
        Assert.Equal(new byte[4096], (await File.ReadAllBytesAsync(node.PathOf(saved), Token))[4096..]);
        Assert.Equal("1 2", await node.QueryAsync("SELECT n FROM t"));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_corrupt_database_fails_the_archive_and_never_replaces_the_last_intact_base()
    {
        using var scratch = new ScratchDirectory();
        string archive = scratch.CreateDirectory("archive");
        await using ApplicationServer node = await ApplicationServer.StartAsync(
            options => options.Archive = archive,
            "shop.db",
            "data"
        );
        await RestoreShopAsync(node);
        await node.RunAsync("archive", "snapshot");
        await CorruptShopAsync(node);

        string refused = await node.SendAsync("/api/v1/archive/snapshots", "");

        Assert.StartsWith("502", refused, StringComparison.Ordinal);
        Assert.Contains("is corrupt", refused, StringComparison.Ordinal);
        Assert.Contains("\"restorable\":null", await WaitForAlertAsync(isActive: true), StringComparison.Ordinal);
        await node.RestoreAsync(node.PathOf("in"));
        await node.RunAsync("archive", "snapshot");
        await WaitForAlertAsync(isActive: false);

        async Task<string> WaitForAlertAsync(bool isActive)
        {
            string state;
            do
            {
                state = await node.SendAsync("/api/v1/archive?brief");
            } while (state.Contains("\"trouble\":\"The database is damaged", StringComparison.Ordinal) != isActive);

            // One response reads the verdict before the trouble, so only the next one is consistent.
            return await node.SendAsync("/api/v1/archive?brief");
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task An_unknown_schema_collation_or_module_is_no_damage()
    {
        using var scratch = new ScratchDirectory();
        string archive = scratch.CreateDirectory("archive");
        string[] changes =
        [
            "UPDATE sqlite_master SET sql='CREATE TABLE t(n) FROM 2040' WHERE name='t'",
            "UPDATE sqlite_master SET sql=replace(sql, 'NOCASE', 'french')",
            "INSERT INTO sqlite_master VALUES ('table', 'v', 'v', 0, 'CREATE VIRTUAL TABLE v USING unknown(a)')",
        ];
        await using ApplicationServer node = await ApplicationServer.StartAsync(
            options => options.Archive = archive,
            "0.db",
            "1.db",
            "2.db"
        );
        foreach ((int number, string change) in changes.Index())
        {
            node.WriteDatabase(
                $"in/{number}.db",
                $"{Shop} CREATE INDEX i ON t(n COLLATE NOCASE); CREATE TABLE w(k TEXT COLLATE NOCASE PRIMARY KEY) "
                    + $"WITHOUT ROWID; INSERT INTO w VALUES ('a'), ('B'); PRAGMA writable_schema=ON; {change};"
            );
        }

        await node.RestoreAsync(node.PathOf("in"));

        Assert.Equal(3, ProgramData.ListDatabases(node.Tree).Length);
        await node.RunAsync("archive", "snapshot");
    }

    [Theory]
    [InlineData("data/", "data/link@", "data/link/file")]
    [InlineData("data/", "data/../file")]
    [InlineData("/etc/file")]
    [InlineData("data/file")]
    [InlineData("data/", "data/file@", "data/file")]
    public async Task A_bundle_cannot_lead_outside_its_directory(params string[] paths)
    {
        using var bundle = new MemoryStream();
        await TreeBundle.WriteAsync(paths.Select(ItemOf), bundle, Token);

        TreeBundle.Verify(bundle);

        Assert.Throws<InvalidDataException>(() => TreeBundle.Read(bundle).Count());
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_truncated_or_changed_bundle_is_rejected()
    {
        using var bundle = new MemoryStream();
        await TreeBundle.WriteAsync([ItemOf("data/"), ItemOf("data/file")], bundle, Token);
        byte[] whole = bundle.ToArray();

        for (int at = 0; at < whole.Length; at++)
        {
            byte[] changed = [.. whole[..at], (byte)(whole[at] ^ 0xFF), .. whole[(at + 1)..]];
            Assert.Throws<InvalidDataException>(() => TreeBundle.Verify(new MemoryStream(changed)));
            Assert.Throws<InvalidDataException>(() => TreeBundle.Verify(new MemoryStream(whole[..at])));
        }
    }

    private static async Task RestoreShopAsync(ApplicationServer node)
    {
        node.WriteDatabase("in/shop.db", Shop);
        node.WriteFile("in/data/file", "new");
        await node.RestoreAsync(node.PathOf("in"));
    }

    // Commits zeros as the table's page.
    private static async Task CorruptShopAsync(ApplicationServer node)
    {
        byte[] whole = await File.ReadAllBytesAsync(node.PathOf("in/shop.db"), Token);
        byte[] page = new byte[4096];
        await node.MaintainAsync(
            async (run, _) =>
                Assert.Equal(
                    PageOutcome.Done,
                    await run.Begin("shop.db", number: 1, page.Length, 2)
                        .SendAsync(new uint[] { 1, 2 }, (byte[])[.. whole[..4096], .. page], true)
                ),
            Token
        );
    }

    // As in the output of ls -F, a directory ends with a slash and a link with an at sign.
    private static TreeItem ItemOf(string path) =>
        new(
            TreePath.Of(path.TrimEnd('/', '@')),
            path[^1] == '/' ? TreeEntryKind.Directory
                : path[^1] == '@' ? TreeEntryKind.Link
                : TreeEntryKind.File,
            default,
            path[^1] == '/' ? 0 : 1,
            static (_, destination) => Encoding.UTF8.GetBytes("/", destination)
        );

    private static string Files(ApplicationServer node) =>
        string.Join(
            ' ',
            TreeItem
                .List(node.Tree, default)
                .Where(static item => item.Kind == TreeEntryKind.File)
                .Select(static item => $"{item.Path}={Encoding.UTF8.GetString(item.Read(0, new byte[100]).Span)}")
        );

    private static async Task<string> ShellAsync(string directory, string script)
    {
        using Process shell = Process.Start(
            new ProcessStartInfo("sh", ["-ec", script])
            {
                WorkingDirectory = directory,
                RedirectStandardOutput = true,
                UseShellExecute = false,
            }
        )!;
        string output = await shell.StandardOutput.ReadToEndAsync(Token);
        await shell.WaitForExitAsync(Token);
        Assert.Equal(0, shell.ExitCode);
        return output;
    }
}
