using System.Runtime.InteropServices;
using System.Text.Json;
using Graft.Sqlite;
using Graft.Tests;

namespace Graft.Cli.Tests;

[Trait("Tier", "All")]
public sealed class ArchiveVerifyTests
{
    private const string OfTheSystem = "libsqlite3.so.0";

    [Fact]
    public async Task Verify_compares_the_restored_state_with_the_nodes_own()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync(
            compareInterval: TimeSpan.FromMilliseconds(1)
        );
        await server.WriteAsync("CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)");
        await server.SealAsync();
        ulong write = await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada'), ('bob')");
        await server.AwaitReportAsync(write);
        await server.SealAsync();

        TestTerminal shown = await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive);
        TestTerminal scripted = await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive, "--json");

        Assert.Contains("1 table, 2 rows", shown.Out, StringComparison.Ordinal);
        Assert.Contains("matches the digest from 1 node at entry", shown.Out, StringComparison.Ordinal);
        using var trial = JsonDocument.Parse(scripted.Out);
        Assert.Equal(server.Last.Value, trial.RootElement.GetProperty("entry").GetUInt64());
        Assert.InRange(trial.RootElement.GetProperty("comparedEntry").GetUInt64(), write, server.Last.Value);
        Assert.True(write < server.Last.Value);
    }

    [Fact]
    public async Task Verify_fails_if_the_newest_write_and_heartbeat_are_older_than_the_maximum_age()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)");
        await server.SealAsync();
        var later = new SkewedTime(TimeProvider.System, TimeSpan.FromSeconds(1));

        await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive, "--max-age", "200h");
        TestTerminal old = await new TestTerminal { Time = later }.ExpectAsync(
            8,
            "archive",
            "verify",
            server.Archive,
            "--max-age",
            "1ms"
        );
        await new TestTerminal().ExpectAsync(2, "archive", "verify", server.Archive, "--max-age", "soon");

        // The command accepts a heartbeat that is slightly ahead of its own clock.
        await server.KeepHeartbeatAsync(TimeSpan.FromMinutes(5));
        await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive, "--max-age", "1ms");

        Assert.Contains("the latest restorable write is", old.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Snapshot_exits_with_0_only_once_a_restorable_snapshot_is_stored()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync(isArchiving: true);
        await server.WriteAsync("CREATE TABLE orders AS SELECT 'ada' AS buyer");

        await new TestTerminal().ExpectAsync(0, "archive", "snapshot", "-c", server.Peer);
        TestTerminal verified = await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive);
        Assert.Single(Directory.GetDirectories(server.Archive, "base", SearchOption.AllDirectories));
        Directory.Move(server.Archive, server.PathOf("unmounted"));
        TestTerminal failed = await new TestTerminal().ExpectAsync(1, "archive", "snapshot", "-c", server.Peer);
        Directory.CreateDirectory(server.Archive);
        await new TestTerminal().ExpectAsync(0, "archive", "snapshot", "-c", server.Peer);
        await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive);

        Assert.Contains("1 table, 1 row", verified.Out, StringComparison.Ordinal);
        Assert.Contains("the snapshot was not", failed.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_fails_if_the_newest_writes_cannot_be_restored()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)");
        await server.SealAsync();
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada')");
        await server.SealAsync(isKept: false);
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('bob')");
        await server.SealAsync();

        TestTerminal failed = await UploadWaitClock.NewTerminal().ExpectAsync(8, "archive", "verify", server.Archive);

        Assert.Contains("the newest writes can't be restored", failed.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Writes_that_another_SQLite_applied_are_refused_and_the_snapshot_before_them_is_named()
    {
        Assert.SkipUnless(NativeLibrary.TryLoad(OfTheSystem, out _), $"This machine has no {OfTheSystem}.");
        await using ArchivedServer server = await ArchivedServer.StartAsync(
            OfTheSystem,
            replication: ReplicationMode.Statements
        );
        await server.WriteAsync("CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)");
        await server.SealAsync();
        await server.KeepBaseAsync();
        ulong snapshot = server.Last.Value;
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada')");
        await server.SealAsync();
        string file = server.PathOf("restored.db");

        TestTerminal refused = await new TestTerminal().ExpectAsync(10, "restore", server.Archive, "--to", file);
        await new TestTerminal().ExpectAsync(
            0,
            "restore",
            server.Archive,
            "--before",
            $"{snapshot + 1}",
            "--to",
            server.PathOf("snapshot.db")
        );
        var withLibrary = new TestTerminal { Variables = { ["GRAFT_SQLITE"] = OfTheSystem } };
        await withLibrary.ExpectAsync(0, "restore", server.Archive, "--to", file);

        Assert.Contains("the nodes used a different SQLite library", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("uses SQLite 3.", refused.Talk, StringComparison.Ordinal);
        Assert.Contains($"--before {snapshot + 1} --to FILE", refused.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Effects_of_another_SQLite_are_restored_but_an_undo_needs_that_library()
    {
        Assert.SkipUnless(NativeLibrary.TryLoad(OfTheSystem, out _), $"This machine has no {OfTheSystem}.");
        await using ArchivedServer server = await ArchivedServer.StartAsync(
            OfTheSystem,
            replication: ReplicationMode.Effects
        );
        await server.WriteAsync(
            "CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer); INSERT INTO orders VALUES (1, 'ada')"
        );
        ulong mistake = await server.WriteAsync("UPDATE orders SET buyer = NULL");
        await server.SealAsync();
        string[] undo = ["archive", "undo", server.Archive, $"{mistake}", "--yes", "-c", server.Peer];

        await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--to", server.PathOf("restored.db"));
        TestTerminal skipped = await new TestTerminal().ExpectAsync(11, undo);
        await server.SealAsync();
        await new TestTerminal { Variables = { ["GRAFT_SQLITE"] = OfTheSystem } }.ExpectAsync(0, undo);

        Assert.Contains("because it needs the nodes' SQLite library", skipped.Talk, StringComparison.Ordinal);
        Assert.Equal("1,ada", await server.ReadAsync("SELECT * FROM orders"));
    }

    [Fact]
    public async Task The_bundled_SQLite_version_maps_to_a_release()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();

        string version = await server.ReadAsync("SELECT sqlite_version()");

        Assert.NotNull(ReleasedSqlite.FindRelease($"SQLite {version}, SQL rules 4"));
    }
}
