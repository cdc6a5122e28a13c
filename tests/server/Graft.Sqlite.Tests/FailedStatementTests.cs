namespace Graft.Sqlite.Tests;

/// <summary>A statement is atomic, whatever causes it to fail.</summary>
public sealed class FailedStatementTests
{
    private const string Schema = """
        CREATE TABLE s(id INTEGER PRIMARY KEY, a INT) STRICT;
        INSERT INTO s VALUES (1, 1), (2, 2);
        CREATE TABLE n(id INTEGER PRIMARY KEY, a);
        INSERT INTO n VALUES (1, 1), (2, 2);
        CREATE TABLE fires(a);
        CREATE TRIGGER fired AFTER INSERT ON fires BEGIN INSERT INTO s(a) VALUES (new.a); END;
        CREATE VIEW v AS SELECT id, a FROM s;
        CREATE TRIGGER viewed INSTEAD OF INSERT ON v BEGIN INSERT INTO s VALUES (new.id, new.a); END;
        """;

    public static TheoryData<string> Failing =>
        [
            "INSERT INTO s(a) VALUES (3), ('x'), (4)",
            "INSERT INTO s SELECT id + 10, CASE id WHEN 1 THEN 3 ELSE 'x' END FROM n",
            "UPDATE s SET a=CASE id WHEN 2 THEN 'x' ELSE a + 100 END",
            "UPDATE s SET a=x.b FROM (SELECT 1 AS i, 5 AS b UNION ALL SELECT 2, 'x') AS x WHERE x.i=s.id",
            "INSERT OR IGNORE INTO s VALUES (3, 1), (4, 'x')",
            "INSERT OR REPLACE INTO s VALUES (1, 9), (4, 'x')",
            "INSERT OR FAIL INTO s VALUES (3, 1), (4, 'x')",
            "INSERT INTO s VALUES (1, 5), (2, 5) ON CONFLICT DO UPDATE SET a=CASE id WHEN 1 THEN 5 ELSE 'x' END",
            "INSERT INTO s(a) VALUES (3), ('x') RETURNING id",
            "INSERT INTO fires VALUES (5), ('x')",
            "INSERT INTO v VALUES (5, 5), (6, 'x')",
            // Errors other than constraint violations.
            "INSERT INTO n SELECT id + 10, json(CASE id WHEN 1 THEN '1' ELSE '{' END) FROM s",
            "UPDATE n SET a=json(CASE id WHEN 1 THEN '7' ELSE '{' END)",
            "DELETE FROM n RETURNING json(CASE id WHEN 1 THEN '1' ELSE '{' END)",
            "INSERT INTO n VALUES (3, 3), ('x', 4)",
        ];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Failing))]
    public async Task A_failed_statement_leaves_no_changes(string sql)
    {
        foreach (string text in new[] { sql, $"CREATE TABLE o(a); {sql}", $"BEGIN; CREATE TABLE o(a); {sql}; COMMIT" })
        {
            await using TestDatabase database = await OpenForAsync(text);
            await database.ExecuteAsync(Schema);

            Assert.NotNull((await database.ExecuteAsync(text)).FirstFailure);

            Assert.Equal("1|1\n2|2", await database.RowsAsync("SELECT * FROM s"));
            Assert.Equal("1|1\n2|2", await database.RowsAsync("SELECT * FROM n"));
            Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM fires"));
            string others = await database.RowsAsync("SELECT count(*) FROM sqlite_schema WHERE name='o'");
            Assert.Equal(text == sql ? "0" : "1", others);
        }
    }

    /// <summary>Such a statement makes the index write its buffered data, which is then checked.</summary>
    [Theory]
    [InlineData("fts4")]
    [InlineData("fts5")]
    public async Task The_error_is_reported_after_a_write_to_a_full_text_index(string module)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync($"{Schema} CREATE VIRTUAL TABLE f USING {module}(a)");

        SqlAnswer answer = await database.ExecuteAsync(
            "BEGIN; INSERT INTO f VALUES ('words'); INSERT INTO n SELECT id, 5 FROM s; COMMIT"
        );

        Assert.Equal("UNIQUE constraint failed: n.id", answer.FirstFailure?.Message);
    }

    /// <summary>The index writes its buffered data, and then its tables are dropped.</summary>
    [Theory]
    [InlineData("fts4", "DROP TABLE f; COMMIT")]
    [InlineData("fts5", "DROP TABLE f; COMMIT")]
    [InlineData("fts5", "ALTER TABLE f RENAME TO g; DROP TABLE g; COMMIT")]
    public async Task A_full_text_index_can_be_dropped_after_a_write(string module, string end)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);

        await database.ExecuteAsync(
            $"BEGIN; CREATE VIRTUAL TABLE f USING {module}(a); INSERT INTO f VALUES ('words'); {end}"
        );

        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_schema WHERE name IN ('f', 'g')"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Failing))]
    public async Task A_failed_statement_leaves_no_changes_in_an_interactive_transaction(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("INSERT INTO s VALUES (7, 7)");

        Assert.StartsWith("error", transaction.Execute(sql), StringComparison.Ordinal);

        Assert.Equal("1|1\n2|2\n7|7", transaction.Execute("SELECT * FROM s"));
        Assert.Equal("1|1\n2|2", transaction.Execute("SELECT * FROM n"));
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("1|1\n2|2\n7|7", await database.RowsAsync("SELECT * FROM s"));
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM fires"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("UPDATE r SET b=x.b FROM r AS x", "1|1|2\n2|9|10")]
    [InlineData("INSERT INTO r VALUES (3, 1, 5), (4, 5, 1)", "1|1|2\n2|9|10")]
    [InlineData("INSERT OR FAIL INTO r VALUES (3, 1, 5), (4, 5, 1)", "1|1|2\n2|9|10\n3|1|5")]
    [InlineData("UPDATE \"or\" SET b=x.b FROM \"or\" AS x", "1|1|2\n2|9|10")]
    public async Task A_row_rejected_by_a_virtual_table_undoes_the_statement(string sql, string rows)
    {
        string table = sql.Contains("\"or\"", StringComparison.Ordinal) ? "\"or\"" : "r";
        foreach (string text in new[] { sql, $"CREATE TABLE o(a); {sql}", $"BEGIN; CREATE TABLE o(a); {sql}; COMMIT" })
        {
            await using TestDatabase database = await OpenForAsync(text);
            await database.ExecuteAsync(
                $"CREATE VIRTUAL TABLE {table} USING rtree(id, a, b);"
                    + $" INSERT INTO {table} VALUES (1, 1, 2), (2, 9, 10)"
            );

            Assert.NotNull((await database.ExecuteAsync(text)).FirstFailure);

            Assert.Equal(rows, await database.RowsAsync($"SELECT * FROM {table} ORDER BY id"));
        }
    }

    /// <summary>
    /// A statement that uses <c>FAIL</c> keeps the rows it has already written (https://sqlite.org/lang_conflict.html),
    /// unless the failure rolls back a transaction.
    /// </summary>
    [Theory]
    [InlineData("INSERT OR FAIL INTO n VALUES (3, 3), (1, 4)", "1|1\n2|2\n3|3")]
    [InlineData("INSERT INTO r VALUES (1), (2), (3)", "1|1\n2|2\n5|1")]
    public async Task A_statement_that_uses_FAIL_keeps_earlier_rows(string sql, string rows)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        await database.ExecuteAsync(
            "CREATE TABLE r(a); CREATE TRIGGER f AFTER INSERT ON r BEGIN SELECT raise(FAIL, 'two') WHERE new.a=2;"
                + " INSERT INTO n VALUES (new.a + 4, new.a); END"
        );
        foreach (string text in new[] { sql, $"CREATE TABLE o(a); {sql}", $"BEGIN; {sql}; COMMIT" })
        {
            Assert.NotNull((await database.ExecuteAsync(text)).FirstFailure);
            Assert.Equal(
                text.StartsWith("BEGIN", StringComparison.Ordinal) ? "1|1\n2|2" : rows,
                await database.RowsAsync("SELECT * FROM n")
            );
            await database.ExecuteAsync("DELETE FROM n WHERE id>2; DELETE FROM r");
        }
    }

    [Fact]
    public async Task Rule_set_2_keeps_the_partial_writes_of_a_failed_statement()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        await database.ExecuteAsync(Schema);

        await database.ExecuteAsync("INSERT INTO s(a) VALUES (3), ('x')");

        Assert.Equal("1|1\n2|2\n3|3", await database.RowsAsync("SELECT * FROM s"));
    }

    // Only in older rule sets does a request's transaction outlast a failure.
    private static Task<TestDatabase> OpenForAsync(string sql) =>
        sql.StartsWith("BEGIN", StringComparison.Ordinal) ? TestDatabase.OpenSeventhAsync() : TestDatabase.OpenAsync();
}
