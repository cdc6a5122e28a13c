using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Inputs that are large enough for the fast paths behave like small ones.</summary>
[Trait("Tier", "All")]
public sealed class BulkLoadTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const int Large = StatementBuffer.SegmentStatementsMax + 100;

    [Theory]
    [InlineData("")]
    [InlineData("ON CONFLICT FAIL")]
    [InlineData("ON CONFLICT ROLLBACK")]
    public async Task A_rejected_row_is_reported_by_its_line_and_no_later_batch_is_stored(string clause)
    {
        await ResetAsync($"id INTEGER PRIMARY KEY, name NOT NULL {clause}");
        string path = await server.SaveAsync("item.csv", Csv(4500, static id => id == 2345 ? "" : "a"));

        TestTerminal failed = await server.RunAsync((int)FailureCode.Sql, "import", path);
        string afterFailure = await server.ReadAsync("SELECT count(*), max(id) FROM item");
        await server.SaveAsync("item.csv", Csv(4500, static _ => "a"));
        await server.RunAsync(0, "import", path, "--skip", "2000");

        Assert.Contains("line 2,346: NOT NULL constraint failed", failed.Talk, StringComparison.Ordinal);
        Assert.Contains("--skip 2000", failed.Talk, StringComparison.Ordinal);
        Assert.Equal("2000,2000", afterFailure);
        Assert.Equal("4500,4500", await server.ReadAsync("SELECT count(*), max(id) FROM item"));
    }

    [Fact]
    public async Task A_trigger_sees_the_earlier_rows_and_can_skip_a_single_row()
    {
        await ResetAsync("id INTEGER PRIMARY KEY, name");
        await server.WriteAsync(
            "CREATE TRIGGER once BEFORE INSERT ON item WHEN EXISTS (SELECT 1 FROM item WHERE name = new.name) "
                + "BEGIN SELECT RAISE(IGNORE); END"
        );

        await server.RunAsync(0, "import", await server.SaveAsync("item.csv", Csv(600, static id => $"n{id / 2}")));

        Assert.Equal("301,600", await server.ReadAsync("SELECT count(*), max(id) FROM item"));
    }

    [Fact]
    public async Task A_trigger_sees_the_sequence_advance_with_each_row()
    {
        await ResetAsync("id INTEGER PRIMARY KEY AUTOINCREMENT, name");
        await server.WriteAsync(
            "CREATE TRIGGER number AFTER INSERT ON item BEGIN UPDATE item SET name = "
                + "(SELECT coalesce(max(seq), 0) + 1 FROM sqlite_sequence WHERE name = 'item') WHERE id = new.id; END"
        );

        await server.RunAsync(0, "import", await server.SaveAsync("item.csv", Csv(600, static _ => "a")));

        Assert.Equal("600", await server.ReadAsync("SELECT count(*) FROM item WHERE name = id"));
    }

    [Fact]
    public async Task The_trigger_of_a_view_gets_the_text_of_a_cell()
    {
        await ResetAsync("id INTEGER PRIMARY KEY, name");
        await server.WriteAsync(
            "CREATE VIEW code AS SELECT id FROM item; CREATE TRIGGER store INSTEAD OF INSERT ON code "
                + "BEGIN INSERT INTO item(name) VALUES (new.id); END"
        );

        await server.RunAsync(0, "import", await server.SaveAsync("code.csv", "id\n007\n"));
        await server.WriteAsync("DROP VIEW code");

        Assert.Equal("1", await server.ReadAsync("SELECT count(*) FROM item WHERE name = '007'"));
    }

    [Fact]
    public async Task A_large_transaction_of_a_script_keeps_its_parameters_and_prints_its_rows()
    {
        await ResetAsync("id INTEGER PRIMARY KEY, name");

        string printed = await server.ShellAsync(
            ".mode list\n.headers off\n.params name=first\nBEGIN;\n"
                + "INSERT INTO item VALUES(0, :name) RETURNING name;\n.params name=second\n"
                + $"{Inserts(Large)}COMMIT;\nSELECT last_insert_rowid();\n"
        );

        Assert.Equal($"first\n{Large}\n", printed);
        Assert.Equal($"{Large + 1}", await server.ReadAsync("SELECT count(*) FROM item"));
    }

    [Theory]
    [InlineData("", "INSERT INTO item VALUES(1, 'again');\nCOMMIT;\n", 0)]
    [InlineData("", "", 0)]
    [InlineData(".bail off\n", "INSERT INTO item VALUES(1, 'again');\nCOMMIT;\n", Large)]
    [InlineData("", "SELECT count(*) FROM item;\nROLLBACK;\nSELECT missing;\n", 0)]
    public async Task A_large_transaction_of_a_script_fails_as_in_SQLite(string start, string end, int stored)
    {
        await ResetAsync("id INTEGER PRIMARY KEY, name");

        await server.ShellAsync(FailureCode.Sql, $"{start}BEGIN;\n{Inserts(Large)}{end}");

        Assert.Equal($"{stored}", await server.ReadAsync("SELECT count(*) FROM item"));
    }

    [Fact]
    public void A_large_transaction_is_read_back_in_segments_of_bounded_size()
    {
        string[] statements =
        [
            .. Enumerable.Range(0, 8).Select(static id => $"DELETE FROM t{id} -- {new string('é', 600_000)}"),
        ];
        using var buffer = new StatementBuffer();

        Array.ForEach(statements, sql => buffer.Add(ConnectionStatement.Of(sql)));

        Assert.All(buffer.ReadSegments(), static segment => Assert.Equal(2, segment.Length));
        Assert.Equal(
            statements,
            buffer.ReadSegments().SelectMany(static all => all).Select(static each => each.Statement.Sql)
        );
    }

    private static string Csv(int rows, Func<int, string> name) =>
        $"id,name\n{string.Concat(Enumerable.Range(1, rows).Select(id => $"{id},{name(id)}\n"))}";

    private static string Inserts(int rows) =>
        string.Concat(Enumerable.Range(1, rows).Select(static id => $"INSERT INTO item VALUES({id}, 'a');\n"));

    private Task<string> ResetAsync(string columns) =>
        server.WriteAsync($"DROP TABLE IF EXISTS item; CREATE TABLE item({columns})");
}
