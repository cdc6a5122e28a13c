namespace Graft.Cli.Tests;

/// <summary>The commands that run a SQL file never store half of its transaction without saying so.</summary>
[Trait("Tier", "All")]
public sealed class FileTransactionTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const int Sql = (int)FailureCode.Sql;
    private const string Good = "INSERT INTO price VALUES('new');";
    private const string Bad = "INSERT INTO price VALUES(NULL);\n";
    private const string Prices = "SELECT cents, count(*) FROM price GROUP BY 1";
    private const string Reset =
        "DROP TABLE IF EXISTS price; CREATE TABLE price(cents NOT NULL); INSERT INTO price VALUES('old')";

    [Theory]
    [InlineData(2500, Sql)]
    [InlineData(15_001, (int)FailureCode.Refused)]
    public async Task A_reload_is_stored_completely_or_not_at_all(int rows, int code)
    {
        await server.WriteAsync(Reset);

        await ImportAsync(code, Reload(rows, Bad));
        string afterFailure = await server.ReadAsync(Prices);
        await ImportAsync(0, Reload(rows));

        Assert.Equal("old,1", afterFailure);
        Assert.Equal($"new,{rows}", await server.ReadAsync(Prices));
    }

    [Fact]
    public async Task A_batch_ends_between_transactions_and_the_import_resumes_there()
    {
        await server.WriteAsync(Reset);
        string start = SqlPlanTests.Repeat("INSERT INTO price VALUES('loose');", 1999);

        TestTerminal failed = await ImportAsync(Sql, start + Reload(5, Bad));
        string afterFailure = await server.ReadAsync(Prices);
        await ImportAsync(0, start + Reload(5), "--skip", "1999");

        Assert.Equal("loose,1999 old,1", afterFailure);
        Assert.Contains("the next statement is on line 2,001", failed.Talk, StringComparison.Ordinal);
        Assert.Contains("--skip 1999 -c 127.0.0.1:", failed.Talk, StringComparison.Ordinal);
        Assert.Equal("new,5", await server.ReadAsync(Prices));
    }

    [Fact]
    public async Task The_flag_splits_a_reload_and_a_failure_says_which_part_is_stored()
    {
        await server.WriteAsync(Reset);

        TestTerminal failed = await ImportAsync(Sql, Reload(2500, Bad), "--split-transactions");
        string afterFailure = await server.ReadAsync(Prices);
        await ImportAsync((int)FailureCode.Usage, Reload(2500), "--skip", "2000");
        await ImportAsync(0, Reload(2500), "--split-transactions", "--skip", "2000");

        Assert.Equal("new,1999", afterFailure);
        Assert.Contains("line 2,002; the transaction on line 1 was split", failed.Talk, StringComparison.Ordinal);
        Assert.Contains("--split-transactions --skip 2000", failed.Talk, StringComparison.Ordinal);
        Assert.Equal("new,2500", await server.ReadAsync(Prices));
    }

    [Fact]
    public async Task A_resumed_migration_turns_foreign_keys_off_and_on_again()
    {
        await server.WriteAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p ON DELETE CASCADE); "
                + "INSERT INTO p VALUES(1),(2); INSERT INTO c VALUES(1),(2)"
        );

        await ImportAsync(
            0,
            "PRAGMA foreign_keys=OFF; SELECT 1; REPLACE INTO p VALUES(1); PRAGMA foreign_keys=ON; "
                + "DELETE FROM p WHERE id=2;",
            "--split-transactions",
            "--skip",
            "1"
        );

        Assert.Equal("1", await server.ReadAsync("SELECT p FROM c"));
    }

    [Fact]
    public async Task Pythons_dump_loads_although_a_child_table_sorts_before_its_parent()
    {
        await ImportAsync(
            0,
            "BEGIN TRANSACTION;\nCREATE TABLE line(product REFERENCES product(id));\n"
                + SqlPlanTests.Repeat("INSERT INTO \"line\" VALUES(1);", 2001)
                + "CREATE TABLE product(id INTEGER PRIMARY KEY AUTOINCREMENT);\nINSERT INTO \"product\" VALUES(1);\n"
                + "DELETE FROM \"sqlite_sequence\";\nINSERT INTO \"sqlite_sequence\" VALUES('product',1);\nCOMMIT;"
        );

        Assert.Equal("2001", await server.ReadAsync("SELECT count(*) FROM line JOIN product ON id = product"));
    }

    [Fact]
    public async Task Pythons_dump_of_a_virtual_table_loads_in_batches_and_resumes()
    {
        string dump =
            "BEGIN TRANSACTION;\nPRAGMA writable_schema=ON;\n"
            + "INSERT INTO sqlite_master(type,name,tbl_name,rootpage,sql)VALUES('table','notes','notes',0,"
            + "'CREATE VIRTUAL TABLE notes USING fts4(body)');\n"
            + SqlPlanTests.Repeat("INSERT INTO \"notes\" VALUES('text');", 2)
            + "CREATE TABLE 'notes_content'(docid INTEGER PRIMARY KEY, 'c0body');\n"
            + SqlPlanTests.Repeat("INSERT INTO \"notes_content\" VALUES(NULL,'text');", 2500)
            + "CREATE TABLE 'notes_segdir'(level,idx,start_block,leaves_end_block,end_block,root);\n"
            + "CREATE TABLE 'notes_segments'(blockid INTEGER PRIMARY KEY, block BLOB);\n";
        const string End = "PRAGMA writable_schema=OFF;\nCOMMIT;";

        await ImportAsync(Sql, $"{dump}INSERT INTO notes_segments VALUES('bad',1);\n{End}");
        await ImportAsync(0, dump + End, "--skip", "2000");

        Assert.Equal("2500", await server.ReadAsync("SELECT count(*) FROM notes"));
    }

    [Theory]
    [InlineData("import")]
    [InlineData("command")]
    [InlineData("sql")]
    public async Task A_dump_of_a_virtual_table_without_its_shadow_tables_is_refused(string verb)
    {
        string file = await server.SaveAsync(
            "filtered.sql",
            "BEGIN TRANSACTION;\nPRAGMA writable_schema=ON;\n"
                + "INSERT INTO sqlite_master(type,name,tbl_name,rootpage,sql)VALUES('table','lone','lone',0,"
                + "'CREATE VIRTUAL TABLE lone USING fts5(body)');\n"
                + "INSERT INTO \"lone\" VALUES('text');\nPRAGMA writable_schema=OFF;\nCOMMIT;\n"
        );

        TestTerminal refused = await server.RunAsync(
            (int)FailureCode.Usage,
            verb == "command" ? [verb, "-f", file] : [verb, verb == "sql" ? $".read {file}" : file]
        );

        Assert.Contains("lacks the shadow tables", refused.Talk, StringComparison.Ordinal);
        Assert.Equal("0", await server.ReadAsync("SELECT count(*) FROM sqlite_schema WHERE name = 'lone'"));
    }

    [Fact]
    public async Task A_file_of_many_statements_may_leave_a_temporary_copy_unused()
    {
        await server.WriteAsync(Reset);

        await ImportAsync(0, $"CREATE TEMP TABLE old AS SELECT * FROM price;\n{SqlPlanTests.Repeat(Good, 15_001)}");

        Assert.Equal("15002", await server.ReadAsync("SELECT count(*) FROM price"));
    }

    [Fact]
    public async Task The_text_of_a_failed_statement_does_not_make_an_uploaded_dump_run_in_batches()
    {
        const string Setting = "INSERT INTO setting VALUES('foreign_keys');\n";
        string rows = SqlPlanTests.Repeat("INSERT INTO setting VALUES(NULL);", 15_001);

        await ImportAsync(
            (int)FailureCode.Refused,
            "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE setting(k UNIQUE);\n"
                + $"{rows}{Setting}{Setting}COMMIT;"
        );

        Assert.Equal("0", await server.ReadAsync("SELECT count(*) FROM sqlite_schema WHERE name = 'setting'"));
    }

    [Theory]
    [InlineData($"{Bad}COMMIT;")]
    [InlineData("")]
    [InlineData("ROLLBACK; -- due to errors\n")]
    public async Task No_command_stores_or_acknowledges_a_failed_truncated_or_damaged_dump(string end)
    {
        await server.WriteAsync(Reset);
        string dump = $"BEGIN;\nCREATE TABLE IF NOT EXISTS price(cents NOT NULL);\nDELETE FROM price;\n{Good}\n{end}";
        string file = await server.SaveAsync("dump.sql", dump);

        int[] codes =
        [
            await server.TryAsync("import", file),
            await server.TryAsync("command", "-f", file),
            await server.TryAsync("restore", file, "--yes", "--no-safety-copy"),
        ];

        Assert.DoesNotContain(0, codes);
        Assert.Equal(400, await server.LoadAsync(dump));
        Assert.Equal(400, await server.LoadAsync($"/*{new string('x', 2 << 20)}*/{dump}"));
        Assert.Equal("old,1", await server.ReadAsync(Prices));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("BEGIN; PRAGMA defer_foreign_keys=ON;;", "COMMIT;")]
    [InlineData("SAVEPOINT a;", "RELEASE a;")]
    public async Task A_script_that_fails_shows_the_failed_statement(string begin, string end)
    {
        await server.WriteAsync(Reset);

        TestTerminal failed = await server.RunAsync(
            Sql,
            "command",
            $"{begin}{Good} SELECT 1; -- note\n{Bad}{Good}{end}"
        );

        Assert.Contains(Bad.Trim(), failed.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain(Good, failed.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", "old,1")]
    [InlineData("", "SELECT 1;\n", "old,1")]
    [InlineData(".bail off\n", "", "new,2")]
    public async Task The_shell_rolls_back_at_the_first_error_unless_bail_is_off(string head, string read, string rows)
    {
        await server.WriteAsync(Reset);

        await server.ShellAsync(FailureCode.Sql, $"{head}{Reload(1, read + Bad)}{Good}");

        Assert.Equal(rows, await server.ReadAsync(Prices));
    }

    [Fact]
    public async Task The_shell_refuses_to_open_an_empty_target()
    {
        await server.WriteAsync(Reset);

        await server.ShellAsync(FailureCode.Usage, $".open ''\n{Good}");

        Assert.Equal("old,1", await server.ReadAsync(Prices));
    }

    [Theory]
    [InlineData("--dryrun", "did you mean: --dry-run")]
    [InlineData("--dry_run", "unknown flag '--dry_run'")]
    [InlineData("-n", "unknown flag '-n'")]
    [InlineData("second.sql", "unexpected argument 'second.sql'")]
    public async Task A_word_after_the_file_is_not_ignored(string word, string message)
    {
        await server.WriteAsync(Reset);

        TestTerminal refused = await ImportAsync((int)FailureCode.Usage, Good, word);

        Assert.Contains(message, refused.Talk, StringComparison.Ordinal);
        Assert.Equal("old,1", await server.ReadAsync(Prices));
    }

    private static string Reload(int rows, string last = "") =>
        $"BEGIN;\nDELETE FROM price;\n{SqlPlanTests.Repeat(Good, rows)}{last}COMMIT;\n";

    private async Task<TestTerminal> ImportAsync(int code, string sql, params string[] flags) =>
        await server.RunAsync(code, ["import", await server.SaveAsync("file.sql", sql), .. flags]);
}
