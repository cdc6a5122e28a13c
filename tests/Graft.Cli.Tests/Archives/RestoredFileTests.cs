using Graft.Consensus;
using Graft.Pages;

namespace Graft.Cli.Tests;

/// <summary>Tests that a command writes a file with the requested state, or no file.</summary>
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
