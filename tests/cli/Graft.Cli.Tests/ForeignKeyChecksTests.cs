using Graft.Sqlite;
using Graft.Tests.Support;

namespace Graft.Cli.Tests;

/// <summary>Tests the foreign key checks of <c>graft doctor</c>, and the <c>drop-table-cascade</c> setting.</summary>
[Trait("Tier", "All")]
public sealed class ForeignKeyChecksTests
{
    private const string Schema =
        "CREATE TABLE author(id INTEGER PRIMARY KEY); CREATE TABLE book(author REFERENCES Author ON DELETE CASCADE); "
        + "INSERT INTO author VALUES (1), (2); INSERT INTO book VALUES (1), (2), (2), (NULL)";

    [Fact]
    public async Task Doctor_reports_missing_tables_orphaned_rows_and_invalid_keys()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        Assert.DoesNotContain("orphaned", await DoctorAsync(server), StringComparison.Ordinal);
        await server.WriteAsync(Schema);
        Assert.Contains("no orphaned rows in 1 table", await DoctorAsync(server), StringComparison.Ordinal);

        await server.WriteAsync("DROP TABLE author");
        string dropped = await DoctorAsync(server);
        await server.WriteAsync(
            "CREATE TABLE author(id INTEGER PRIMARY KEY, name); INSERT INTO author VALUES (1, 'ann'); "
                + "CREATE TABLE alias(name REFERENCES author(name))"
        );
        string orphaned = await DoctorAsync(server);

        Assert.Contains("table book references table Author, which does not exist", dropped, StringComparison.Ordinal);
        Assert.DoesNotContain("orphaned", dropped, StringComparison.Ordinal);
        Assert.Contains("table book has 2 orphaned rows", orphaned, StringComparison.Ordinal);
        Assert.Contains("the foreign keys of table alias can't be checked", orphaned, StringComparison.Ordinal);
        Assert.DoesNotContain("book", await DoctorAsync(server, "--foreign-key-time", "off"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_check_that_runs_out_of_time_names_the_tables_that_it_skipped()
    {
        SqlValue[] keys =
        [
            .. "abc".SelectMany(static table =>
                (SqlValue[])[SqlValue.FromText($"{table}"), SqlValue.FromText("parent"), SqlValue.FromInteger(1)]
            ),
        ];
        var column = new SqlColumn("", "", "");
        var results = new Queue<SqlResult>([
            new SqlRows(0, [column, column, column], keys, 0, 0),
            new SqlRows(0, [column, column], Array.Empty<SqlValue>(), 0, 0),
            new SqlFailure(0, 9, "interrupted"),
        ]);
        var checks = new Checks();

        await new ForeignKeyChecks(
            checks,
            (_, _) => Task.FromResult(results.Dequeue()),
            new VirtualTime(),
            ""
        ).AddAsync(TimeSpan.FromSeconds(10));

        Assert.Equal((0, 1), (checks.Count(CheckLevel.Ok), checks.Count(CheckLevel.Warn)));
        Assert.Contains("2 of 3 tables not checked for orphaned rows (b, c)", $"{checks}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_cascade_is_set_shown_and_replayed_from_the_archive()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);

        await new TestTerminal().ExpectAsync(2, "configuration", "set", "drop-table-cascade=yes", "-c", server.Peer);
        TestTerminal set = await new TestTerminal().ExpectAsync(
            0,
            "configuration",
            "set",
            "drop-table-cascade=on",
            "-c",
            server.Peer
        );
        TestTerminal shown = await new TestTerminal().ExpectAsync(0, "configuration", "--json", "-c", server.Peer);
        await server.WriteAsync("DROP TABLE author");
        await server.SealAsync();
        string file = server.PathOf("restored.db");
        TestTerminal restored = await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--to", file);

        Assert.StartsWith("drop-table-cascade: on (before: off)", set.Out, StringComparison.Ordinal);
        Assert.Contains("\"DropTableCascade\":true", shown.Out, StringComparison.Ordinal);
        Assert.Equal("1", await server.ReadAsync("SELECT count(*) FROM book"));
        Assert.Contains("1 table, 1 row", restored.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_import_of_a_D1_export_rejects_orphaned_rows_and_reports_a_missing_table()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Schema);

        TestTerminal clean = await ImportAsync(0, "INSERT INTO book VALUES(1);");
        TestTerminal orphan = await ImportAsync(7, "INSERT INTO book VALUES(7);");
        TestTerminal text = await ImportAsync(0, "CREATE TABLE loan(a REFERENCES shop); INSERT INTO loan VALUES(1);");
        TestTerminal json = await ImportAsync(0, "INSERT INTO loan VALUES(2);", "--json");

        Assert.Empty(clean.Error);
        Assert.Contains("new violations: 1", orphan.Error, StringComparison.Ordinal);
        Assert.Contains("table loan references table shop, which does not", text.Error, StringComparison.Ordinal);
        Assert.Contains("table loan references table shop, which does not", json.Out, StringComparison.Ordinal);

        async Task<TestTerminal> ImportAsync(int code, string sql, params string[] options)
        {
            string file = server.PathOf("export.sql");
            await File.WriteAllTextAsync(
                file,
                $"PRAGMA defer_foreign_keys=TRUE;\n{sql}",
                TestContext.Current.CancellationToken
            );
            var terminal = new TestTerminal { Time = new StoppedStopwatch() };
            return await terminal.ExpectAsync(code, ["import", file, "-c", server.Peer, .. options]);
        }
    }

    private static async Task<string> DoctorAsync(ArchivedServer server, params string[] options)
    {
        var terminal = new TestTerminal { Time = new StoppedStopwatch() };
        await GraftProgram.RunAsync(["doctor", "--json", "-c", server.Peer, .. options], terminal.ForRealCluster);
        return terminal.Out.Replace("\\u0027", "'", StringComparison.Ordinal);
    }
}
