using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests undos and restores with the features that require effects replication.</summary>
public sealed class ArchiveUndoEffectsTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("DELETE FROM v WHERE id < 3")]
    [InlineData("UPDATE v SET e = vector32('[0,-1]')")]
    [InlineData("DROP TABLE v")]
    public async Task Vectors_are_restored_while_row_changes_are_captured(string write)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync(replication: ReplicationMode.Effects);
        await server.WriteAsync(
            "CREATE TABLE v(id INTEGER PRIMARY KEY, e F32_BLOB(2)); CREATE INDEX near ON v(libsql_vector_idx(e));"
                + "CREATE TABLE later(e); INSERT INTO v(e) VALUES (vector32('[1,0]')), (vector32('[0,1]'))"
        );
        await server.Server.Database.SetChangeRetentionAsync(
            ChangeRetention.Default,
            cancellation: TestContext.Current.CancellationToken
        );
        ulong mistake = await server.WriteAsync(write);
        await server.WriteAsync("INSERT INTO later VALUES (vector_distance_cos(vector32('[1,2]'), vector32('[2,1]')))");
        await server.SealAsync();

        string[] undo = ["archive", "undo", server.Archive, $"{mistake}", "--yes", "-c", server.Peer];
        TestTerminal undone = await new TestTerminal().ExpectAsync(0, undo);
        await server.SealAsync();
        TestTerminal verified = await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive);

        Assert.DoesNotContain("not in the archive", undone.Talk, StringComparison.Ordinal);
        Assert.Equal("2 1", await server.ReadAsync("SELECT id FROM vector_top_k('near', vector32('[0,1]'), 2)"));
        Assert.Contains("3 tables", verified.Out, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_commit_that_exceeds_a_log_entry_is_found_and_undone()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES (1, 'right')");
        await using SqlTransaction transaction = await server.Server.Database.BeginAsync(cancellation: token);
        var padding = new SqlStatement("SELECT length(?)", [new(null, SqlValue.FromBlob(new byte[1 << 20]))]);
        await transaction.ExecuteAsync(new SqlRequest([padding, new("UPDATE t SET a = 'wrong'")]), token);
        ulong mistake = (await transaction.CommitAsync(default, token)).Value;
        await server.SealAsync();

        TestTerminal found = await new TestTerminal().ExpectAsync(
            0,
            "archive",
            "find",
            server.Archive,
            "'wrong'",
            "--json"
        );
        string[] undo = ["archive", "undo", server.Archive, $"{mistake}", "--yes", "-c", server.Peer];
        await new TestTerminal().ExpectAsync(0, undo);

        Assert.Matches($"\"index\": ?{mistake}\\b", found.Out);
        Assert.Equal("right", await server.ReadAsync("SELECT a FROM t"));
    }
}
