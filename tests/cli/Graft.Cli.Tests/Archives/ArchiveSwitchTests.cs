using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests the archive commands on a cluster that switches from statements to effects.</summary>
[Trait("Tier", "All")]
public sealed class ArchiveSwitchTests
{
    private const string Schema =
        "CREATE TABLE u(id INTEGER PRIMARY KEY, name); CREATE TABLE o(u REFERENCES u ON DELETE CASCADE, item);"
        + "INSERT INTO u VALUES (1, 'ann'), (2, 'bob'); INSERT INTO o VALUES (1, 'a'), (2, 'b')";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_undo_uses_the_writes_on_both_sides_of_the_switch()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync(replication: ReplicationMode.Statements);
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("DELETE FROM o");
        await server.WriteAsync("UPDATE u SET name = 'Ann' WHERE id = 1");
        await server.Server.Database.SwitchToEffectsAsync(Token);

        // The newest rules follow the switch, and the undo needs an archive that has every entry.
        await Testing.Poll.UntilAsync(() => server.Server.Database.Machine.SqlRulesVersion == RuleSets.Newest.Number);
        await server.WriteAsync("DELETE FROM u WHERE id = 2; INSERT INTO u(name) VALUES ('bob')");
        await server.SealAsync();
        await server.KeepBaseAsync();

        TestTerminal undo = await new TestTerminal().ExpectAsync(
            11,
            "archive",
            "undo",
            server.Archive,
            $"{mistake}",
            "--yes",
            "-c",
            server.Peer
        );

        Assert.Contains("rowid=2: its parent row in u was changed or replaced", undo.Talk, StringComparison.Ordinal);
        Assert.Equal("1,a", await server.ReadAsync("SELECT * FROM o"));
    }

    [Fact]
    public async Task A_base_after_the_switch_suffices_to_search_verify_and_restore()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync(replication: ReplicationMode.Statements);
        await server.WriteAsync(Schema);
        await server.Server.Database.SwitchToEffectsAsync(Token);
        await server.SealAsync(isKept: false);
        await server.KeepBaseAsync();
        ulong write = await server.WriteAsync("INSERT INTO o VALUES (1, randomblob(1500000))");
        await server.SealAsync();
        string file = server.PathOf("restored.db");

        TestTerminal found = await new TestTerminal().ExpectAsync(
            0,
            "archive",
            "find",
            server.Archive,
            "randomblob",
            "--json"
        );
        TestTerminal verified = await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive);
        TestTerminal restored = await new TestTerminal().ExpectAsync(
            0,
            "restore",
            server.Archive,
            "--before",
            $"{write}",
            "--to",
            file
        );

        using var json = JsonDocument.Parse(found.Out);
        JsonElement match = Assert.Single(json.RootElement.GetProperty("writes").EnumerateArray());
        Assert.Equal(write, match.GetProperty("index").GetUInt64());
        Assert.False(match.TryGetProperty("uncertain", out _));
        Assert.Contains("2 tables, 5 rows", verified.Out, StringComparison.Ordinal);
        Assert.Contains("matches the leader's page checksum", verified.Out, StringComparison.Ordinal);
        Assert.Contains("2 tables, 4 rows", restored.Out, StringComparison.Ordinal);
        Assert.True((await File.ReadAllBytesAsync(file, Token)).AsSpan().StartsWith("SQLite format 3\0"u8));
    }
}
