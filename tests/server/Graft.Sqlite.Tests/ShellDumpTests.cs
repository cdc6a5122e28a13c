namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests dumps from the SQLite shell, which insert virtual tables directly into the schema and create their shadow
/// tables one by one.
/// </summary>
public sealed class ShellDumpTests
{
    // Output of sqlite3 3.46 for tables filled by INSERT.
    private const string Dump =
        """
            PRAGMA foreign_keys=OFF;
            BEGIN TRANSACTION;
            CREATE TABLE plain(a);
            INSERT INTO plain VALUES('x');
            PRAGMA writable_schema=ON;
            INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','docs','docs',0,
            """
        + """
            'CREATE VIRTUAL TABLE docs USING fts5(body, tokenize=''porter'')');
            $SHADOWS$
            CREATE TRIGGER r AFTER INSERT ON plain BEGIN INSERT INTO docs VALUES (new.a); END;
            PRAGMA writable_schema=OFF;
            COMMIT;
            """;

    [Fact]
    public async Task A_full_text_index_is_restored_with_its_content()
    {
        string dump = await DumpAsync();
        foreach (bool isOne in (bool[])[true, false])
        {
            await using TestDatabase database = await TestDatabase.OpenAsync();

            Assert.Null(
                (await database.ExecuteAsync(TestDatabase.Request(dump) with { AllOrNothing = isOne }))[0].FirstFailure
            );

            Assert.Equal(
                "1|'the walking sea'",
                await database.RowsAsync("SELECT rowid, body FROM docs WHERE docs MATCH 'walk'")
            );
            Assert.Null(
                (
                    await database.ExecuteAsync(
                        "INSERT INTO plain VALUES ('walks'); INSERT INTO docs(docs) VALUES ('integrity-check')"
                    )
                ).FirstFailure
            );
            Assert.Equal("2", await database.RowsAsync("SELECT count(*) FROM docs WHERE docs MATCH 'walk'"));

            // The shadow tables are protected again.
            Assert.Contains(
                "may not be modified",
                (await database.ExecuteAsync("DELETE FROM docs_data")).FirstFailure?.Message,
                StringComparison.Ordinal
            );
            Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        }
    }

    [Fact]
    public async Task All_nodes_reach_the_same_state()
    {
        string dump = await DumpAsync();
        await Agreement.OfAsync(
            ReplicationMode.Effects,
            [
                TestDatabase.Request("SELECT 1"),
                TestDatabase.Request(dump),
                TestDatabase.Request("INSERT INTO plain VALUES ('walked')"),
                TestDatabase.Request("SELECT rowid FROM docs WHERE docs MATCH 'walk'"),
            ],
            likePlain: false
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL TABLE y "
            + "USING fts5(a)')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL TABLE x "
            + "USING dbstat')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL "
            + "TABLE x USING')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE TABLE x(a)')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL TABLE x "
            + "USING fts5(a); DROP TABLE t')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','t','t',0,'CREATE VIRTUAL TABLE t "
            + "USING fts5(a)')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','_graft_x','_graft_x',0,'CREATE "
            + "VIRTUAL TABLE _graft_x USING fts5(a)')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',2,'CREATE VIRTUAL TABLE x "
            + "USING fts5(a)')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL TABLE x "
            + "USING fts5(a)'); CREATE TABLE x(a)"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL TABLE x "
            + "USING fts4(a)'); CREATE TABLE 'x_stat'(id INTEGER PRIMARY KEY, value BLOB); "
            + "INSERT INTO x_stat VALUES(2, 8)"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','main','main',0,'CREATE VIRTUAL "
            + "TABLE main.x USING fts5(a)')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,' CREATE VIRTUAL TABLE "
            + "x USING fts5(a)')"
    )]
    [InlineData(
        "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','X','X',0,'CREATE VIRTUAL TABLE x "
            + "USING fts5(a)')"
    )]
    [InlineData("UPDATE sqlite_schema SET sql='damage'")]
    [InlineData("DELETE FROM sqlite_schema")]
    public async Task Nothing_else_is_written_into_the_schema(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a)");
        UInt128 before = await database.DigestAsync();

        SqlAnswer answer = (
            await database.ExecuteAsync(
                TestDatabase.Request($"PRAGMA writable_schema=ON; {sql}; PRAGMA writable_schema=OFF") with
                {
                    AllOrNothing = true,
                }
            )
        )[0];

        Assert.True(answer.FirstFailure is not null || answer.Refusal is not null, TestDatabase.Text(answer));
        Assert.Equal(before, await database.DigestAsync());
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
    }

    [Fact]
    public async Task A_rolled_back_schema_insert_adds_no_table()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        const string Row =
            "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL "
            + "TABLE x USING fts5(a)')";
        Assert.Null(
            (
                await database.ExecuteAsync(
                    $"PRAGMA writable_schema=ON; BEGIN; {Row}; ROLLBACK; PRAGMA writable_schema=OFF; CREATE TABLE x(a)"
                )
            ).FirstFailure
        );
        Assert.Equal("'CREATE TABLE x(a)'", await database.RowsAsync("SELECT sql FROM sqlite_master WHERE name='x'"));
    }

    [Fact]
    public async Task A_schema_insert_before_a_transaction_survives_its_rollback()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        const string Row =
            "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','x','x',0,'CREATE VIRTUAL "
            + "TABLE x USING fts5(a)')";
        Assert.Null(
            (
                await database.ExecuteAsync(
                    $"PRAGMA writable_schema=ON; {Row}; BEGIN; PRAGMA writable_schema=OFF; ROLLBACK"
                )
            ).FirstFailure
        );
        Assert.Equal(
            "'CREATE VIRTUAL TABLE x USING fts5(a)'",
            await database.RowsAsync("SELECT sql FROM sqlite_master WHERE name='x'")
        );
    }

    // Builds the dump with the index's shadow tables, as the shell writes them.
    private static async Task<string> DumpAsync()
    {
        await using TestDatabase source = await TestDatabase.OpenAsync();
        await source.ExecuteAsync(
            "CREATE VIRTUAL TABLE docs USING fts5(body, tokenize='porter'); INSERT INTO docs VALUES ('the walking sea')"
        );
        var lines = new List<string>();
        foreach (string table in new[] { "docs_data", "docs_idx", "docs_content", "docs_docsize", "docs_config" })
        {
            string sql = (await source.RowsAsync($"SELECT sql FROM sqlite_master WHERE name='{table}'"))
                .Trim('\'')
                .Replace("''", "'", StringComparison.Ordinal);
            string[] columns = (
                await source.RowsAsync(
                    $"SELECT group_concat('quote(' || name || ')', '||'',''||') FROM pragma_table_info('{table}')"
                )
            )
                .Trim('\'')
                .Split('\n');
            lines.Add($"{sql.Replace("CREATE TABLE", "CREATE TABLE IF NOT EXISTS", StringComparison.Ordinal)};");
            string rows = await source.RowsAsync(
                $"SELECT hex({columns[0].Replace("''", "'", StringComparison.Ordinal)}) FROM {table}"
            );
            lines.AddRange(
                rows.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Select(row =>
                        $"INSERT INTO {table} "
                        + $"VALUES({System.Text.Encoding.UTF8.GetString(Convert.FromHexString(row.Trim('\'')))});"
                    )
            );
        }

        return Dump.Replace("$SHADOWS$", string.Join('\n', lines), StringComparison.Ordinal);
    }
}
