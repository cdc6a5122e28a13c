namespace Graft.EndToEnd.Tests;

/// <summary>Backups, restores, dumps and imports of a live cluster.</summary>
[Trait("Tier", "All")]
public sealed class DataSafetyTests : IAsyncDisposable
{
    private readonly GraftNodes _nodes = new();

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task Restore_loads_a_backup_and_keeps_a_safety_copy()
    {
        await _nodes.StartAsync(2);
        string[] peer = ["-c", _nodes.Addresses[1]];
        await _nodes.ExpectAsync(0, ["command", "CREATE TABLE t(x); INSERT INTO t VALUES (1), (2)", .. peer]);

        await _nodes.ExpectAsync(0, ["backup", "t.db", .. peer]);
        Assert.Equal(["t.db"], Directory.GetFiles(_nodes.Root).Select(Path.GetFileName));
        await _nodes.ExpectAsync(0, ["command", "INSERT INTO t VALUES (3); CREATE TABLE later(y)", .. peer]);

        GraftCommand restored = await _nodes.ExpectAsync(0, ["restore", "t.db", "--yes", .. peer]);
        Assert.Equal("X\n2\n", (await _nodes.ExpectAsync(0, ["query", "SELECT max(x) AS x FROM t", .. peer])).Out);
        string safety = Path.GetFileName(Assert.Single(Directory.GetFiles(_nodes.Root, "before-*.db")));
        Assert.Contains($"restore {safety}", restored.Out, StringComparison.Ordinal);

        await _nodes.ExpectAsync(0, ["restore", safety, "--yes", "--no-safety-copy", .. peer]);
        Assert.Equal("X\n3\n", (await _nodes.ExpectAsync(0, ["query", "SELECT max(x) AS x FROM t", .. peer])).Out);
    }

    [Fact]
    public async Task A_complete_dump_is_restored_and_a_truncated_one_is_rejected()
    {
        await _nodes.StartAsync(1);
        string[] peer = ["-c", _nodes.Addresses[0]];
        await _nodes.ExpectAsync(0, ["command", "CREATE TABLE t(x TEXT); INSERT INTO t VALUES ('it''s')", .. peer]);
        string dump = (await _nodes.ExpectAsync(0, ["dump", .. peer])).Out;
        Assert.Contains("INSERT INTO \"t\"(rowid,\"x\") VALUES(1,'it''s');", dump, StringComparison.Ordinal);
        Assert.Contains(
            "no such table: 'u'",
            (await _nodes.ExpectAsync(6, ["dump", "u", .. peer])).Error,
            StringComparison.Ordinal
        );
        await File.WriteAllTextAsync(_nodes.PathOf("t.sql"), dump, _nodes.Bound);
        await _nodes.ExpectAsync(0, ["command", "DELETE FROM t", .. peer]);

        await File.WriteAllTextAsync(_nodes.PathOf("half.sql"), dump[..^10], _nodes.Bound);
        Assert.Contains(
            "NOT applied",
            (await _nodes.ExpectAsync(6, ["restore", "half.sql", "--yes", .. peer])).Error,
            StringComparison.Ordinal
        );
        await _nodes.ExpectAsync(2, ["restore", "none.db", "--yes", .. peer]);
        await _nodes.ExpectAsync(0, ["restore", "t.sql", "--yes", "--no-safety-copy", .. peer]);

        Assert.Equal("X\nit's\n", (await _nodes.ExpectAsync(0, ["query", "SELECT x FROM t", .. peer])).Out);
        await _nodes[0].StopAsync(_nodes.Bound);
        Assert.Contains(
            "[unreachable]",
            (await _nodes.ExpectAsync(3, ["backup", "x.db", "--timeout", "500ms", .. peer])).Error,
            StringComparison.Ordinal
        );
        Assert.False(File.Exists(_nodes.PathOf("x.db")));
    }

    /// <summary>A migration behaves as it does in sqlite3, whichever command submits it.</summary>
    [Fact]
    public async Task Rebuilding_a_table_keeps_the_rows_that_reference_it()
    {
        await _nodes.StartAsync(1);
        string[] peer = ["-c", _nodes.Addresses[0]];
        await _nodes.ExpectAsync(
            0,
            [
                "command",
                "CREATE TABLE a(id INTEGER PRIMARY KEY); CREATE TABLE b(a REFERENCES a(id) ON DELETE CASCADE); "
                    + "INSERT INTO a VALUES (1); INSERT INTO b VALUES (1)",
                .. peer,
            ]
        );
        const string Rebuild =
            "PRAGMA foreign_keys=OFF;\nBEGIN;\nCREATE TABLE a_new(id INTEGER PRIMARY KEY);\nINSERT INTO a_new "
            + "SELECT id FROM a;\nDROP TABLE a;\nALTER TABLE a_new RENAME TO a;\nCOMMIT;\n";
        await File.WriteAllTextAsync(_nodes.PathOf("small.sql"), Rebuild, _nodes.Bound);
        await File.WriteAllTextAsync(
            _nodes.PathOf("large.sql"),
            $"{Rebuild}CREATE TABLE c(x);\n"
                + $"{string.Concat(Enumerable.Repeat($"INSERT INTO c VALUES('{new string('x', 1000)}');\n", 1200))}",
            _nodes.Bound
        );

        Assert.Matches("ran [0-9]+ statements", (await _nodes.ExpectAsync(0, ["import", "small.sql", .. peer])).Out);
        await _nodes.ExpectAsync(0, ["import", "large.sql", .. peer]);
        await _nodes.ExpectAsync(0, ["command", "-f", "small.sql", .. peer]);
        await _nodes.ExpectAsync(0, ["sql", Rebuild, .. peer]);

        Assert.Equal(
            "1,1200\r\n",
            (
                await _nodes.ExpectAsync(
                    0,
                    [
                        "query",
                        "SELECT (SELECT count(*) FROM b), (SELECT count(*) FROM c)",
                        "--csv",
                        "--no-header",
                        .. peer,
                    ]
                )
            ).Out
        );
        Assert.Contains(
            "lasts for one request",
            (await _nodes.ExpectAsync(7, ["command", "PRAGMA foreign_keys=OFF", .. peer])).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Import_loads_rows_from_files_and_can_resume_after_a_failure()
    {
        await _nodes.StartAsync(1);
        string[] peer = ["-c", _nodes.Addresses[0]];
        await File.WriteAllTextAsync(
            _nodes.PathOf("people.csv"),
            "name,born,zip\nada,1815,007\n\"a \"\"b\"\"\nc\",1.5,\n",
            _nodes.Bound
        );
        await _nodes.ExpectAsync(0, ["import", "people.csv", .. peer]);
        Assert.Equal(
            "name,born,zip\r\nada,1815,007\r\n\"a \"\"b\"\"\nc\",1.5,\r\n",
            (await _nodes.ExpectAsync(0, ["query", "--csv", "SELECT * FROM people", .. peer])).Out
        );

        // A duplicate key makes a later request of the import fail.
        await _nodes.ExpectAsync(0, ["command", "CREATE TABLE n(x INTEGER PRIMARY KEY)", .. peer]);
        IEnumerable<int> numbers = Enumerable.Range(1, 2500);
        await File.WriteAllLinesAsync(
            _nodes.PathOf("n.jsonl"),
            numbers.Select(static x => $"{{\"x\":{(x == 2400 ? 5 : x)}}}"),
            _nodes.Bound
        );
        GraftCommand stopped = await _nodes.ExpectAsync(7, ["import", "n.jsonl", .. peer]);
        Assert.Contains("line 2,400: UNIQUE constraint failed", stopped.Error, StringComparison.Ordinal);
        Assert.Contains("import n.jsonl n --skip 2000", stopped.Error, StringComparison.Ordinal);
        await File.WriteAllLinesAsync(
            _nodes.PathOf("n.jsonl"),
            numbers.Select(static x => $"{{\"x\":{x}}}"),
            _nodes.Bound
        );
        GraftCommand rest = await _nodes.ExpectAsync(
            0,
            ["import", "n.jsonl", "n", "--skip", "2000", "--json", .. peer]
        );
        Assert.Contains("\"rows\":2500", rest.Out, StringComparison.Ordinal);
        Assert.Equal(
            "   N\n2500\n",
            (await _nodes.ExpectAsync(0, ["query", "SELECT count(*) AS n FROM n", .. peer])).Out
        );
    }
}
