using System.Text.Json;

namespace Graft.Cli.Tests;

/// <summary>
/// Tests undoing a mistake such as a DELETE without a WHERE, after other clients have continued writing.
/// </summary>
[Trait("Tier", "All")]
public sealed class ArchiveUndoTests
{
    [Fact]
    public async Task The_rows_that_a_write_removed_come_back_and_no_later_write_is_lost()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)");
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada'), ('bob'), ('cy')");
        await server.SealAsync();
        await server.KeepBaseAsync();
        ulong mistake = await server.WriteAsync("DELETE FROM orders");
        await server.WriteAsync("INSERT INTO orders VALUES (2, 'eve'), (9, 'dan')");
        await server.SealAsync();

        string[] undo = ["archive", "undo", server.Archive, $"{mistake}", "-c", server.Peer];
        TestTerminal tried = await new TestTerminal().ExpectAsync(0, [.. undo, "--dry-run"]);
        TestTerminal unasked = await new TestTerminal().ExpectAsync(6, undo);
        string before = await server.ReadAsync("SELECT id, buyer FROM orders ORDER BY id");
        TestTerminal done = await new TestTerminal().ExpectAsync(0, [.. undo, "--yes", "--json"]);
        string after = await server.ReadAsync("SELECT id, buyer FROM orders ORDER BY id");
        TestTerminal again = await new TestTerminal().ExpectAsync(0, [.. undo, "--yes"]);

        Assert.Contains("DELETE FROM orders", tried.Out, StringComparison.Ordinal);
        Assert.Contains("3 deleted rows will be restored", tried.Out, StringComparison.Ordinal);
        Assert.Contains("1 with a new rowid", tried.Out, StringComparison.Ordinal);
        Assert.Contains("id=2 gets the new rowid 10", tried.Out, StringComparison.Ordinal);
        Assert.Contains("requires confirmation", unasked.Talk, StringComparison.Ordinal);
        Assert.Equal("2,eve 9,dan", before);
        Assert.Equal("1,ada 2,eve 3,cy 9,dan 10,bob", after);
        using var said = JsonDocument.Parse(done.Out);
        Assert.True(said.RootElement.GetProperty("index").GetUInt64() > mistake);
        Assert.Contains("no rows to restore", again.Out, StringComparison.Ordinal);
    }

    /// <summary>SQLite assigns rowids from 1 again once the table is empty.</summary>
    [Fact]
    public async Task Rows_whose_rowid_was_reused_get_a_new_one_and_keep_their_children()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)");
        await server.WriteAsync("CREATE TABLE lines(id INTEGER PRIMARY KEY, o REFERENCES orders ON DELETE CASCADE)");
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada'), ('bob')");
        await server.WriteAsync("INSERT INTO lines(o) VALUES (1), (2)");
        await server.SealAsync();
        await server.KeepBaseAsync();
        ulong mistake = await server.WriteAsync("DELETE FROM orders");
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('eve')");
        await server.SealAsync();

        string[] undo = ["archive", "undo", server.Archive, $"{mistake}", "-c", server.Peer, "--yes"];
        TestTerminal done = await new TestTerminal().ExpectAsync(0, undo);
        await server.WriteAsync("UPDATE orders SET buyer = 'Bob' WHERE id = 2");
        await new TestTerminal().ExpectAsync(0, undo);

        Assert.Contains("2 deleted rows will be restored, 1 with a new rowid", done.Talk, StringComparison.Ordinal);
        Assert.Equal(
            "1,ada 2,Bob",
            await server.ReadAsync("SELECT l.id, buyer FROM lines l JOIN orders o ON o.id = o ORDER BY l.id")
        );
        Assert.Equal("1,eve 2,Bob 3,ada", await server.ReadAsync("SELECT id, buyer FROM orders ORDER BY id"));
    }

    [Fact]
    public async Task Writes_between_the_plan_and_the_undo_stay_and_their_rows_are_named()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY, code UNIQUE, n); CREATE TABLE seen(code);"
                + "CREATE TABLE c(code REFERENCES p(code) ON UPDATE CASCADE);"
                + "CREATE TRIGGER t AFTER UPDATE ON p BEGIN UPDATE seen SET code = new.code; END;"
                + "INSERT INTO p VALUES (1, 'a', 0), (2, 'b', 0), (3, 'C', 0)"
        );
        ulong mistake = await server.WriteAsync("UPDATE p SET code = upper(code), n = 1");
        await server.WriteAsync("INSERT INTO seen VALUES ('later')");
        await server.SealAsync();

        // The plan is printed just before the rows are sent. The first write fails the undo; the second is skipped.
        var writes = new Queue<string>(["INSERT INTO c VALUES ('A')", "DELETE FROM p WHERE id = 3"]);
        using var output = new StringWriter();
#pragma warning disable VSTHRD002 // The write must finish within the command's synchronous output call.
        using var plans = new PlanWatcher(() => server.WriteAsync(writes.Dequeue()).GetAwaiter().GetResult());
#pragma warning restore VSTHRD002
        int code = await GraftProgram.RunAsync(
            ["archive", "undo", server.Archive, $"{mistake}", "-c", server.Peer, "--yes"],
            new TestTerminal().ForRealCluster with
            {
                Out = output,
                Error = plans,
            }
        );

        Assert.True(code == 11, plans.ToString());
        Assert.Equal("1,A,1 2,b,0", await server.ReadAsync("SELECT * FROM p ORDER BY id"));
        Assert.Equal("A,later", await server.ReadAsync("SELECT * FROM c, seen"));
        Assert.Equal("t", await server.ReadAsync("SELECT name FROM sqlite_master WHERE type = 'trigger'"));
        Assert.Contains("id=1: restoring it would change or orphan", plans.ToString(), StringComparison.Ordinal);
        Assert.Equal("1,a", await server.ReadAsync($"SELECT id, code FROM graft_undo_{mistake}_p WHERE id = 1"));
        Assert.Contains("p: skipped: id=3", output.ToString(), StringComparison.Ordinal);
        Assert.Contains("1 row restored", output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Control_characters_in_stored_data_are_escaped_in_the_plan()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE notes(id INTEGER PRIMARY KEY, text TEXT)");
        await server.WriteAsync(
            "INSERT INTO notes VALUES (1, char(27) || '[2J' || char(10) || '  notes: all is well')"
        );
        ulong mistake = await server.WriteAsync($"DELETE FROM notes /* \u001b[2J {new string('x', 5000)} */");
        await server.SealAsync();

        TestTerminal tried = await new TestTerminal().ExpectAsync(
            0,
            "archive",
            "undo",
            server.Archive,
            $"{mistake}",
            "--dry-run",
            "-c",
            server.Peer
        );

        Assert.DoesNotContain('\u001b', tried.Out);
        Assert.Contains(@"text='\x1b[2J\n  notes: all is well'", tried.Out, StringComparison.Ordinal);
        Assert.All(tried.Out.Split('\n'), static line => Assert.InRange(line.Length, 0, 400));
    }

    [Fact]
    public async Task Rows_whose_keys_changed_are_reported()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync("CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)");
        await server.WriteAsync("INSERT INTO orders VALUES (1, 'ada')");
        ulong mistake = await server.WriteAsync("UPDATE orders SET id = id + 100");
        await server.SealAsync();

        TestTerminal tried = await new TestTerminal().ExpectAsync(
            0,
            "archive",
            "undo",
            server.Archive,
            $"{mistake}",
            "--dry-run",
            "-c",
            server.Peer
        );

        Assert.Contains("1 row inserted by the write will be kept", tried.Out, StringComparison.Ordinal);
        Assert.Contains("id=1: the write may have changed its key", tried.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("will be restored", tried.Out, StringComparison.Ordinal);
    }

    private sealed class PlanWatcher(Action onPlan) : StringWriter(System.Globalization.CultureInfo.InvariantCulture)
    {
        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            if (value?.Contains("triggers are suspended: t", StringComparison.Ordinal) == true)
            {
                onPlan();
            }
        }
    }
}
