namespace Graft.Cli.Tests;

/// <summary>A dump never lowers an AUTOINCREMENT counter, however it is loaded.</summary>
[Trait("Tier", "All")]
public sealed class DumpCounterTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const string Head = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n";
    private const string Key = "(id INTEGER PRIMARY KEY AUTOINCREMENT)";
    private const string Counters = "SELECT * FROM sqlite_sequence ORDER BY name";
    private const string Inserts =
        "INSERT INTO sqlite_sequence VALUES('tag',9);\nINSERT INTO sqlite_sequence VALUES('old',2);";

    private const string Reset =
        $"DROP TABLE IF EXISTS tag; DROP TABLE IF EXISTS old; CREATE TABLE old{Key}; INSERT INTO old VALUES (5); "
        + "DELETE FROM old";

    [Theory]
    [InlineData(Inserts, 0)]
    [InlineData(
        "DELETE FROM sqlite_sequence;\nINSERT INTO sqlite_sequence(rowid,name,seq) VALUES(1,'tag',9),(2,'old',2);",
        0
    )]
    [InlineData($"DELETE FROM sqlite_sequence;\n{Inserts}", 1 << 20)]
    [InlineData($"DELETE FROM sqlite_sequence WHERE name='old';\n{Inserts}", 0)]
    [InlineData(
        "PRAGMA writable_schema=ON;\nCREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);\n"
            + $"DELETE FROM sqlite_sequence;\n{Inserts}\nPRAGMA writable_schema=OFF;",
        0
    )]
    [InlineData(
        "-- counters\ndelete from \"sqlite_sequence\";\r\n"
            + "insert or replace into main.[SQLITE_SEQUENCE] (seq, name) values (9, 'tag'), (2, 'old') -- last\n;",
        0
    )]
    public async Task Each_table_keeps_its_highest_counter(string counters, int padding)
    {
        string statements =
            $"CREATE TABLE IF NOT EXISTS old{Key};\nCREATE TABLE tag{Key};\n"
            + $"INSERT INTO tag /*{new string('x', padding)}*/ VALUES(1);\n{counters}\n";
        string dump = $"{Head}{statements}COMMIT;\n";
        string whole = await server.SaveAsync("whole.sql", dump);
        string batches = await server.SaveAsync("batches.sql", statements);

        Assert.Equal("old,5 tag,9", await LoadAsync(() => server.RunAsync(0, "import", whole)));
        Assert.Equal("old,5 tag,9", await LoadAsync(() => server.RunAsync(0, "import", batches)));
        Assert.Equal("old,5 tag,9", await LoadAsync(() => server.PostAsync("/db/load", dump, "text/plain")));
        Assert.Equal(
            counters.Contains("delete", StringComparison.OrdinalIgnoreCase)
                && !counters.Contains("WHERE", StringComparison.Ordinal),
            server.Headers.Contains("X-Graft-Note: skipped", StringComparison.Ordinal)
        );
        Assert.Equal(
            "old,2 tag,9",
            await LoadAsync(() => server.RunAsync(0, "restore", whole, "--yes", "--no-safety-copy"))
        );
    }

    [Theory]
    [InlineData("DELETE FROM sqlite_sequence WHERE name='old';", "")]
    [InlineData("CREATE TABLE tag(a); DELETE FROM old; DELETE FROM sqlite_sequence;", "")]
    [InlineData("CREATE TABLE tag(a); UPDATE sqlite_sequence SET seq=1;", "old,1")]
    [InlineData("DELETE FROM old; CREATE TABLE tag(a); INSERT INTO tag VALUES(1); DELETE FROM sqlite_sequence;", "")]
    [InlineData("CREATE TABLE tag(a); DELETE FROM sqlite_sequence WHERE name='old';", "")]
    [InlineData("INSERT INTO old VALUES(1); DELETE FROM sqlite_sequence WHERE name='old';", "")]
    [InlineData("BEGIN TRANSACTION; DELETE FROM sqlite_sequence; COMMIT;", "")]
    [InlineData($"{Head}DELETE FROM sqlite_sequence; DELETE FROM old; INSERT INTO old VALUES(NULL); COMMIT;", "old,1")]
    [InlineData($"{Head}CREATE TABLE tag(a); COMMIT; DELETE FROM sqlite_sequence;", "")]
    public async Task A_migration_can_reset_a_counter(string script, string expected)
    {
        string path = await server.SaveAsync("reset.sql", script);

        Assert.Equal(expected, await LoadAsync(() => server.PostAsync("/db/load", script, "text/plain")));
        Assert.Equal(expected, await LoadAsync(() => server.RunAsync(0, "import", path)));
        Assert.Equal(expected, await LoadAsync(() => server.ShellAsync(script)));
    }

    [Theory]
    [InlineData(Head, "COMMIT;", "old,5 tag,9")]
    [InlineData("BEGIN TRANSACTION;", "COMMIT;", "old,5 tag,9")]
    [InlineData("PRAGMA defer_foreign_keys=TRUE;", "", "old,5 tag,9")]
    [InlineData("", "", "old,2 tag,9")]
    public async Task Commands_that_run_SQL_recognize_a_dump_by_its_head(string head, string end, string expected)
    {
        string script = $"{head}CREATE TABLE tag{Key};\nDELETE FROM sqlite_sequence;\n{Inserts}\n{end}";
        string path = await server.SaveAsync("script.sql", script);

        Assert.Equal(expected, await LoadAsync(() => server.ShellAsync(script)));
        Assert.Equal(expected, await LoadAsync(() => server.ShellAsync($"DELETE FROM old;\n.read '{path}'")));
        Assert.Equal(expected, await LoadAsync(() => server.RunAsync(0, "command", "-f", path)));
    }

    [Fact]
    public async Task A_skipped_reset_is_reported()
    {
        string path = await server.SaveAsync(
            "noted.sql",
            $"{Head}CREATE TABLE IF NOT EXISTS old{Key};\nDELETE FROM sqlite_sequence;\nCOMMIT;"
        );
        string[][] commands =
        [
            ["import", path],
            ["restore", path, "--yes", "--no-safety-copy"],
            ["command", "-f", path],
            ["sql", $".read '{path}'"],
        ];

        foreach (string[] words in commands)
        {
            Assert.Contains("skipped the dump's", (await server.RunAsync(0, words)).Talk, StringComparison.Ordinal);
        }
    }

    private async Task<string> LoadAsync(Func<Task> load)
    {
        await server.WriteAsync(Reset);
        await load();
        return await server.ReadAsync(Counters);
    }
}
