namespace Graft.Cli.Tests;

/// <summary>
/// Tests undos in which only the replay of the log shows whether two rows, tables or columns are the same.
/// </summary>
[Trait("Tier", "All")]
public sealed class ArchiveUndoEvidenceTests
{
    private const string Users = "CREATE TABLE u(id INTEGER PRIMARY KEY, name, kind);";

    private const string Schema =
        Users
        + "CREATE TABLE o(u REFERENCES u ON DELETE CASCADE, item);"
        + "CREATE TABLE k(id TEXT PRIMARY KEY, v); CREATE TABLE w(id PRIMARY KEY, v) WITHOUT ROWID;"
        + "INSERT INTO u VALUES (1, 'ann', 0), (2, 'bob', 0); INSERT INTO o VALUES (1, 'a'), (2, 'b');"
        + "INSERT INTO k VALUES ('a', 1); INSERT INTO w VALUES ('a', 1)";

    private const string Shop =
        "CREATE TABLE users(id INTEGER PRIMARY KEY, email TEXT UNIQUE);"
        + "CREATE TABLE orders(id INTEGER PRIMARY KEY, user_id REFERENCES users ON DELETE CASCADE);";

    private const string BobsOrder =
        "INSERT INTO users VALUES (1, 'ada'), (2, 'bob'); INSERT INTO orders VALUES (1, 2)";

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
    // A later write stores the same value again.
    [InlineData(
        "UPDATE u SET kind = 1",
        "UPDATE u SET kind = 1 WHERE id = 2",
        "u",
        "1,ann,0 2,bob,1",
        "id=2: it was modified by a later write"
    )]
    [InlineData("UPDATE w SET v = 2", "UPDATE w SET v = 2", "w", "a,2", "may have stored the same values again")]
    [InlineData("UPDATE w SET v = 2", "REPLACE INTO w VALUES ('a', 2)", "w", "a,2", "may have stored the same values")]
    // A later write replaces the parent of a row of a dropped table.
    [InlineData(
        "DROP TABLE o",
        "REPLACE INTO u VALUES (1, 'eve', 0)",
        "o",
        "2,b",
        "rowid=1: its parent row in u was changed or replaced"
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
        string[] restore = ["restore", server.PathOf("copy.db"), "--safety-copy", server.PathOf("safety.db")];
        await new TestTerminal().ExpectAsync(0, [.. restore, "--yes", "-c", server.Peer]);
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

    [Fact]
    public async Task The_log_of_another_cluster_does_not_identify_rows()
    {
        await using ArchivedServer old = await ArchivedServer.StartAsync();
        await old.WriteAsync(Shop);
        await old.WriteAsync(BobsOrder);
        ulong mistake = await old.WriteAsync("DELETE FROM orders");
        await old.SealAsync();
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        ulong last = await server.WriteAsync(Shop + "INSERT INTO users VALUES (1, 'ada'), (2, 'eve')");

        string[] undo = ["archive", "undo", old.Archive, $"{mistake}", "--cluster-id", $"{old.Cluster}"];
        TestTerminal terminal = await new TestTerminal().ExpectAsync(11, [.. undo, "--yes", "-c", server.Peer]);

        Assert.True(last <= mistake);
        Assert.Contains("some later writes are not in the archive", terminal.Talk, StringComparison.Ordinal);
        Assert.Equal("", await server.ReadAsync("SELECT * FROM orders"));
    }

    [Fact]
    public async Task A_row_that_the_write_replaced_with_other_unique_text_is_not_reverted()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Shop + BobsOrder);
        ulong mistake = await server.WriteAsync("REPLACE INTO users VALUES (2, 'eve')");
        await server.WriteAsync("INSERT INTO orders VALUES (7, 2)");
        await server.SealAsync();

        string plan = await UndoAsync(server, mistake, 11);

        Assert.Contains("id=2: the write replaced it with another row", plan, StringComparison.Ordinal);
        Assert.Equal(
            "7,eve",
            await server.ReadAsync("SELECT o.id, email FROM orders o JOIN users u ON u.id = user_id")
        );
    }

    [Theory]
    [InlineData("DELETE FROM k; INSERT INTO k VALUES ('a', 2)", "a row of k that the write inserted again")]
    [InlineData("DELETE FROM s; INSERT INTO s(code, v) VALUES ('a', 2)", "a row of s that the write inserted again")]
    [InlineData("REPLACE INTO s VALUES (1, 'a', 2)", "a row of s that the write inserted again")]
    [InlineData("UPDATE k SET v = 2", "no write that the archive lacks stores the same values again")]
    public async Task The_plan_states_what_it_assumes_about_a_reverted_row(string write, string assumption)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(
            Schema + "; CREATE TABLE s(id INTEGER PRIMARY KEY, code TEXT UNIQUE, v); INSERT INTO s VALUES (1, 'a', 1)"
        );
        ulong mistake = await server.WriteAsync(write);
        await server.WriteAsync("UPDATE w SET v = v");
        await server.SealAsync();

        string plan = await UndoAsync(server, mistake, 0);

        Assert.Contains($"assumption: {assumption}", plan, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_later_update_that_was_undone_does_not_protect_its_row()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong first = await server.WriteAsync("UPDATE u SET kind = 1");
        await server.WriteAsync("UPDATE u SET kind = 1 WHERE id = 2");
        ulong second = await server.WriteAsync("UPDATE u SET kind = 2");
        await server.SealAsync();
        await UndoAsync(server, second, 0);
        await server.SealAsync();

        await UndoAsync(server, first, 11);

        Assert.Equal("1,ann,0 2,bob,1", await server.ReadAsync("SELECT * FROM u ORDER BY 1"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_of_the_same_value_after_the_plan_is_kept(bool isPrompted)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("UPDATE u SET kind = 1");
        await server.SealAsync();
        bool hasWritten = false;
        async Task WriteOnceAsync(string line)
        {
            if (line.Contains("will be reverted", StringComparison.Ordinal) && !hasWritten)
            {
                hasWritten = true;
                await server.WriteAsync("UPDATE u SET kind = 1 WHERE id = 2");
                await server.SealAsync();
            }
        }

        using var output = new LineWatcher(WriteOnceAsync);
        var terminal = new TestTerminal { Input = "y\ny\n" };
        string[] undo = ["archive", "undo", server.Archive, $"{mistake}", "-c", server.Peer];
        int code = await GraftProgram.RunAsync(
            isPrompted ? undo : [.. undo, "--yes"],
            terminal.ForRealCluster with
            {
                Error = output,
                IsInputTerminal = isPrompted,
            }
        );

        Assert.True(code == 11, output.ToString());
        Assert.Contains(
            isPrompted ? "id=2: it was modified by a later write" : "id=2: it was written during the undo",
            output + terminal.Out,
            StringComparison.Ordinal
        );
        Assert.Equal("1,ann,0 2,bob,1", await server.ReadAsync("SELECT * FROM u ORDER BY 1"));
        Assert.Equal("2,0", await server.ReadAsync($"SELECT id, kind FROM graft_undo_{mistake}_u"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_after_the_plan_is_noticed(bool isPrompted)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        await new TestTerminal().ExpectAsync(0, "backup", server.PathOf("copy.db"), "-c", server.Peer);
        ulong mistake = await server.WriteAsync("DELETE FROM o");
        await server.SealAsync();
        bool hasRestored = false;
        async Task RestoreOnceAsync(string line)
        {
            if (line.Contains("will be restored", StringComparison.Ordinal) && !hasRestored)
            {
                hasRestored = true;
                string[] restore = ["restore", server.PathOf("copy.db"), "--safety-copy", server.PathOf("safety.db")];
                await new TestTerminal().ExpectAsync(0, [.. restore, "--yes", "-c", server.Peer]);
                await server.SealAsync();
            }
        }

        using var output = new LineWatcher(RestoreOnceAsync);
        string[] undo = ["archive", "undo", server.Archive, $"{mistake}", "-c", server.Peer];
        int code = await GraftProgram.RunAsync(
            isPrompted ? undo : [.. undo, "--yes"],
            new TestTerminal { Input = "y\ny\n" }.ForRealCluster with
            {
                Error = output,
                IsInputTerminal = isPrompted,
            }
        );

        Assert.True(code == 11, output.ToString());
        Assert.Contains("the database was replaced", output.ToString(), StringComparison.Ordinal);
        Assert.Equal("2", await server.ReadAsync("SELECT count(*) FROM o"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_restore_that_the_archive_does_not_show_causes_no_duplicates(int restoresAtPlan)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        await new TestTerminal().ExpectAsync(0, "backup", server.PathOf("copy.db"), "-c", server.Peer);
        ulong mistake = await server.WriteAsync("DELETE FROM o");
        await server.SealAsync();
        string[] restore = ["restore", server.PathOf("copy.db"), "--safety-copy", server.PathOf("safety.db")];
        int plans = 0;

        // A write that isn't archived causes a second plan, after which only the script can notice a restore.
        using var output = new LineWatcher(line =>
            !line.Contains("will be restored", StringComparison.Ordinal) ? Task.CompletedTask
            : ++plans == restoresAtPlan ? new TestTerminal().ExpectAsync(0, [.. restore, "--yes", "-c", server.Peer])
            : server.WriteAsync("UPDATE k SET v = v + 1")
        );
        int code = await UndoAsync(server, mistake, output);

        Assert.True(code == 11, output.ToString());
        Assert.Equal(restoresAtPlan, plans);
        Assert.Equal("1,a 2,b", await server.ReadAsync("SELECT * FROM o ORDER BY 1"));
        Assert.Equal("", await server.ReadAsync("SELECT name FROM sqlite_master WHERE type = 'view'"));
    }

    [Theory]
    [InlineData("UPDATE u SET kind = 1 WHERE id = 2", 11)]
    [InlineData("UPDATE k SET v = 1", 0)]
    public async Task A_second_run_makes_the_check_that_the_first_one_could_not(string concurrent, int exitCode)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("UPDATE u SET kind = 1");
        await server.SealAsync();
        using var output = new LineWatcher(line =>
            line.Contains("will be reverted", StringComparison.Ordinal)
                ? server.WriteAsync(concurrent)
                : Task.CompletedTask
        );
        await UndoAsync(server, mistake, output);
        await server.SealAsync();

        string plan = await UndoAsync(server, mistake, exitCode);

        Assert.Equal(exitCode != 0, plan.Contains("so check them: id=2", StringComparison.Ordinal));
        Assert.DoesNotContain("id=1", plan, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_after_a_checked_undo_does_not_fail_a_second_run()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync(isArchiving: true);
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("UPDATE u SET kind = 1");
        string[] find = ["archive", "find", server.Archive, "UPDATE u"];
        for (var found = new TestTerminal(); !found.Out.Contains("kind = 1", StringComparison.Ordinal); )
        {
            await GraftProgram.RunAsync(find, found.Terminal);
        }

        await UndoAsync(server, mistake, 0);
        await server.WriteAsync("UPDATE u SET kind = 1 WHERE id = 2");

        string plan = await UndoAsync(server, mistake, 0);

        Assert.Contains("2 rows already restored", plan, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_parent_that_changes_after_every_plan_does_not_fail_the_other_rows()
    {
        const string Update = "UPDATE u SET kind = kind + 1 WHERE id = 2";
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);
        ulong mistake = await server.WriteAsync("DELETE FROM o");
        await server.WriteAsync(Update);
        await server.SealAsync();

        using var output = new LineWatcher(line =>
            line.Contains("will be restored", StringComparison.Ordinal) ? server.WriteAsync(Update)
            : line.Contains("planning it again", StringComparison.Ordinal) ? server.SealAsync()
            : Task.CompletedTask
        );
        int code = await UndoAsync(server, mistake, output);

        Assert.True(code == 11, output.ToString());
        Assert.Contains("2 deleted rows will be restored", output.ToString(), StringComparison.Ordinal);
        Assert.Contains("assumption: rows with the same key", output.ToString(), StringComparison.Ordinal);
        Assert.Equal("1,a", await server.ReadAsync("SELECT * FROM o"));
    }

    private static async Task<string> UndoAsync(ArchivedServer server, ulong entry, int exitCode)
    {
        string[] undo = ["archive", "undo", server.Archive, $"{entry}", "--yes", "-c", server.Peer];
        TestTerminal terminal = await new TestTerminal().ExpectAsync(exitCode, undo);
        return terminal.Talk + terminal.Out;
    }

    private static async Task<int> UndoAsync(ArchivedServer server, ulong entry, LineWatcher output) =>
        await GraftProgram.RunAsync(
            ["archive", "undo", server.Archive, $"{entry}", "-c", server.Peer, "--yes"],
            new TestTerminal().ForRealCluster with
            {
                Error = output,
            }
        );

    private sealed class LineWatcher(Func<string, Task> onLine)
        : StringWriter(System.Globalization.CultureInfo.InvariantCulture)
    {
        public override async Task WriteAsync(string? value)
        {
            GetStringBuilder().Append(value);
            await onLine(value ?? "");
        }

        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
#pragma warning disable VSTHRD002 // The task must finish within the command's synchronous output call.
            onLine(value ?? "").GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
        }
    }
}
