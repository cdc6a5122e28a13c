namespace Graft.Cli.Tests;

/// <summary>
/// Tests undos in which only the replay of the log shows whether two rows, tables or columns are the same.
/// </summary>
public sealed class ArchiveUndoEvidenceTests
{
    private const string Users = "CREATE TABLE u(id INTEGER PRIMARY KEY, name, kind);";

    private const string Schema =
        Users
        + "CREATE TABLE o(u REFERENCES u ON DELETE CASCADE, item);"
        + "CREATE TABLE k(id TEXT PRIMARY KEY, v); CREATE TABLE w(id PRIMARY KEY, v) WITHOUT ROWID;"
        + "INSERT INTO u VALUES (1, 'ann', 0), (2, 'bob', 0); INSERT INTO o VALUES (1, 'a'), (2, 'b');"
        + "INSERT INTO k VALUES ('a', 1); INSERT INTO w VALUES ('a', 1)";

    private const string Twin = "DELETE FROM u WHERE id = 2; INSERT INTO u(name, kind) VALUES ('bob', 0)";

    [Theory]
    // A later write inserts a row with the rowid and the values of a parent, or of a changed row.
    [InlineData("DELETE FROM o", Twin, "o", "1,a", "rowid=2: its parent row in u was changed or replaced")]
    [InlineData("UPDATE k SET v = 0", "REPLACE INTO k VALUES ('a', 0)", "k", "a,0", "it was replaced by a later")]
    [InlineData(
        "UPDATE u SET kind = 1",
        "DELETE FROM u WHERE id = 2; INSERT INTO u(name, kind) VALUES ('bob', 1)",
        "u",
        "1,ann,0 2,bob,1",
        "id=2: it was replaced by a later write"
    )]
    // The write replaces a row in a way that looks like an update.
    [InlineData(
        "DELETE FROM u WHERE id = 2; INSERT INTO u(name, kind) VALUES ('eve', 0)",
        "",
        "u",
        "1,ann,0 2,eve,0",
        "id=2: the write replaced it with another row"
    )]
    // The write changes a key along with other values.
    [InlineData("UPDATE o SET rowid = 9, item = 'x' WHERE u = 2", "", "o", "1,a 2,x", "may have changed its key")]
    [InlineData("UPDATE k SET id = 'b', v = 2", "", "k", "b,2", "may have changed its key")]
    [InlineData("UPDATE w SET id = 'b', v = 2", "", "w", "b,2", "may have changed its key")]
    // A later write gives the name of a column or table to a new one.
    [InlineData(
        "DELETE FROM k",
        "ALTER TABLE k DROP COLUMN v; ALTER TABLE k ADD COLUMN v",
        "k",
        "",
        "the column v may have been dropped or renamed"
    )]
    [InlineData("DELETE FROM k", "DROP TABLE k; CREATE TABLE k(id TEXT PRIMARY KEY, v)", "k", "", "and created again")]
    [InlineData(
        "DELETE FROM o",
        "DROP TABLE u;" + Users + "INSERT INTO u VALUES (1, 'ann', 0), (2, 'bob', 0)",
        "o",
        "",
        "its parent row in u was changed or replaced"
    )]
    public async Task A_row_is_skipped_if_the_log_shows_a_replacement(
        string write,
        string later,
        string table,
        string rows,
        string reason
    )
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync(write);
        await server.WriteAsync(later.Length > 0 ? later : "DELETE FROM w WHERE 0");
        await server.SealAsync();

        string plan = await UndoAsync(server, mistake, 11);

        Assert.Contains(reason, plan, StringComparison.Ordinal);
        Assert.Equal(rows, await server.ReadAsync($"SELECT * FROM {table} ORDER BY 1"));
    }

    [Fact]
    public async Task Updated_parents_are_the_same_rows_even_if_a_batch_is_rebuilt()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("DELETE FROM o");
        await server.WriteAsync("UPDATE u SET name = upper(name), kind = 7; ALTER TABLE u ADD COLUMN age");
        await new TestTerminal().ExpectAsync(
            7,
            "command",
            "INSERT OR ROLLBACK INTO u(id) VALUES (1)",
            "-c",
            server.Peer
        );
        await server.SealAsync();

        string plan = await UndoAsync(server, mistake, 0);

        Assert.DoesNotContain("assumption", plan, StringComparison.Ordinal);
        Assert.Equal("1,a 2,b", await server.ReadAsync("SELECT * FROM o ORDER BY 1"));
    }

    [Fact]
    public async Task A_removed_constraint_is_reported()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE t(a NOT NULL UNIQUE, b, CHECK (b > 0)); INSERT INTO t VALUES (1, 1)");
        ulong mistake = await server.WriteAsync(
            "CREATE TABLE n(\"A\" unique, b); INSERT INTO n SELECT * FROM t; DROP TABLE t; ALTER TABLE n RENAME TO t"
        );
        await server.SealAsync();

        string plan = await UndoAsync(server, mistake, 11);

        Assert.Contains("the constraint NOT NULL of the column a", plan, StringComparison.Ordinal);
        Assert.Contains("the constraint CHECK (b > 0)", plan, StringComparison.Ordinal);
        Assert.DoesNotContain("constraint UNIQUE", plan, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_row_is_restored_into_a_database_that_was_loaded_later()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("DELETE FROM o");
        await new TestTerminal().ExpectAsync(0, "backup", server.PathOf("copy.db"), "-c", server.Peer);
        await new TestTerminal().ExpectAsync(0, "restore", server.PathOf("copy.db"), "--yes", "-c", server.Peer);
        await server.SealAsync();

        string plan = await UndoAsync(server, mistake, 11);

        Assert.Contains("the database was replaced", plan, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_plan_states_its_assumption_if_later_writes_are_missing(bool isGap)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("DELETE FROM o");
        await server.SealAsync();
        await server.WriteAsync(Twin);
        if (isGap)
        {
            await server.SealAsync(isKept: false);
            await server.KeepBaseAsync();
        }

        string plan = await UndoAsync(server, mistake, 0);

        Assert.Contains("some later writes are not in the archive", plan, StringComparison.Ordinal);
    }

    private static async Task<string> UndoAsync(ArchivedServer server, ulong entry, int exitCode)
    {
        string[] undo = ["archive", "undo", server.Archive, $"{entry}", "--yes", "-c", server.Peer];
        TestTerminal terminal = await new TestTerminal().ExpectAsync(exitCode, undo);
        return terminal.Talk + terminal.Out;
    }
}
