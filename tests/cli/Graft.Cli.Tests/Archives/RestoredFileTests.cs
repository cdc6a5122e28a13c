using Graft.Consensus;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Cli.Tests;

/// <summary>Tests that a command writes a file with the requested state, or no file.</summary>
[Trait("Tier", "All")]
public sealed class RestoredFileTests
{
    [Fact]
    public async Task The_writes_that_a_recovery_discarded_can_be_restored()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE t AS SELECT 1");
        await server.SealAsync();
        LogIndex shared = await server.KeepBaseAsync(Epoch.First.Next(1));
        await server.WriteAsync("INSERT INTO t VALUES (2), (3)");
        await server.SealAsync();
        string[] restore = ["restore", server.Archive, "--to"];
        string[] afterwards = ["--at", $"{server.Time.AddTicks(1):O}"];

        TestTerminal refused = await RunAsync(6, [.. restore, server.PathOf("a"), .. afterwards]);
        TestTerminal unknown = await RunAsync(2, [.. restore, server.PathOf("a"), "--epoch", "3"]);
        TestTerminal survivor = await RunAsync(0, [.. restore, server.PathOf("a"), .. afterwards, "--epoch", "2"]);
        TestTerminal[] lost =
        [
            await RunAsync(0, [.. restore, server.PathOf("b"), "--at", $"{server.Time:O}"]),
            await RunAsync(0, [.. restore, server.PathOf("c"), .. afterwards, "--allow-older"]),
            await RunAsync(0, [.. restore, server.PathOf("d"), "--epoch", "1"]),
        ];
        TestTerminal found = await RunAsync(0, "archive", "find", server.Archive, "INSERT");
        TestTerminal undo = await RunAsync(
            6,
            "archive",
            "undo",
            server.Archive,
            $"{shared.Next.Value}",
            "--dry-run",
            "-c",
            server.Peer
        );

        Assert.Contains("--epoch 1-00000000", undo.Talk, StringComparison.Ordinal);
        Assert.Contains("--epoch 2-00000001", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("1-00000000, 2-00000001", unknown.Talk, StringComparison.Ordinal);
        Assert.Contains("1 row,", survivor.Out, StringComparison.Ordinal);
        Assert.All(lost, static each => Assert.Contains("3 rows", each.Out, StringComparison.Ordinal));
        Assert.Contains("may have discarded", found.Talk, StringComparison.Ordinal);

        await RunAsync(6, "archive", "verify", server.Archive);
        TestTerminal verified = await RunAsync(0, "archive", "verify", server.Archive, "--epoch", "1");
        Assert.Contains("3 rows", verified.Out, StringComparison.Ordinal);
        Assert.Empty((await RunAsync(0, "archive", "find", server.Archive, "INSERT", "--epoch", "2")).Out);
        await RunAsync(
            0,
            "archive",
            "undo",
            server.Archive,
            $"{shared.Next.Value}",
            "--epoch=1",
            "--dry-run",
            "-c",
            server.Peer
        );
    }

    [Fact]
    public async Task Only_a_write_that_survived_a_recovery_can_be_undone()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        string survivor = server.PathOf("survivor");
        await server.WriteAsync("CREATE TABLE t AS SELECT 1 AS a UNION SELECT 2");
        ulong kept = await server.WriteAsync("DELETE FROM t WHERE a = 1");
        await server.RestartAsync(data =>
        {
            foreach (string file in Directory.GetFiles(data, "*", SearchOption.AllDirectories))
            {
                string copy = Path.Join(survivor, Path.GetRelativePath(data, file));
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
            }
        });
        ulong lost = await server.WriteAsync("DELETE FROM t");
        await server.SealAsync();
        await server.RestartAsync(data =>
        {
            Directory.Delete(data, recursive: true);
            Directory.Move(survivor, data);
            ClusterRecovery.Recover(new FileDisk(data), []);
        });
        string[] undo = ["archive", "undo", "--dry-run", "-c", server.Peer, server.Archive];

        TestTerminal refused = await RunAsync(6, [.. undo, $"{lost}"]);
        TestTerminal planned = await RunAsync(0, [.. undo, $"{kept}"]);

        Assert.Contains("discarded entry", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("1 deleted row will be restored", planned.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_database_is_written_next_to_the_sidecar_files_of_another()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE t AS SELECT 1");
        await server.SealAsync();
        string path = server.PathOf("app.db");

        foreach (string sidecar in (string[])[path + "-wal", path + "-shm", path + "-journal"])
        {
            await File.WriteAllTextAsync(sidecar, "old", TestContext.Current.CancellationToken);
            await RunAsync(6, "restore", server.Archive, "--to", path);
            await RunAsync(6, "restore", server.Archive, "--safety-copy", path, "--yes", "-c", server.Peer);
            await RunAsync(6, "backup", path, "-c", server.Peer);
            Assert.Equal([sidecar], Directory.GetFileSystemEntries(server.PathOf(""), "app.db*"));
            if (!OperatingSystem.IsMacOS())
            {
                await RunAsync(0, "backup", path, "--force", "-c", server.Peer);
                Assert.Equal([path], Directory.GetFileSystemEntries(server.PathOf(""), "app.db*"));
            }

            SqliteFiles.Delete(path);
        }
    }

    [Fact]
    public void A_sidecar_file_that_appears_during_a_restore_prevents_the_rename()
    {
        using var scratch = new ScratchDirectory();
        (string draft, string path) = (scratch.PathOf("draft"), scratch.PathOf("app.db"));
        File.WriteAllText(draft, "new");
        File.WriteAllText(path + "-wal", "old");

        Assert.Throws<IOException>(() => SqliteFiles.Place(draft, path, replaces: false));

        Assert.False(File.Exists(path));
    }

    private static Task<TestTerminal> RunAsync(int code, params string[] typed) =>
        new TestTerminal().ExpectAsync(code, typed);
}
