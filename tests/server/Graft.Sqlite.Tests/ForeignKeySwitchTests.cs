namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests <c>PRAGMA foreign_keys=OFF</c> within a request. SQLite migration tools create a new table, copy the rows,
/// drop the old table and rename the new one. They rely on this pragma: with keys enforced, the drop cascades to
/// referencing rows or fails.
/// </summary>
public sealed class ForeignKeySwitchTests
{
    private const string Schema = """
        CREATE TABLE author(id INTEGER PRIMARY KEY, name TEXT);
        CREATE TABLE book(id INTEGER PRIMARY KEY, author INTEGER REFERENCES author(id) ON DELETE CASCADE);
        INSERT INTO author VALUES (1, 'ann'), (2, 'bob');
        INSERT INTO book VALUES (1, 1), (2, 1), (3, 2);
        """;

    private const string Rebuild = """
        CREATE TABLE author_new(id INTEGER PRIMARY KEY, name TEXT NOT NULL);
        INSERT INTO author_new SELECT id, name FROM author;
        DROP TABLE author;
        ALTER TABLE author_new RENAME TO author;
        """;

    public static TheoryData<string> Migrations =>
        [
            // The form that SQLite documents (https://sqlite.org/lang_altertable.html#otheralter) and that Alembic and
            // Rails use.
            $"PRAGMA foreign_keys=OFF; BEGIN TRANSACTION; {Rebuild} PRAGMA foreign_key_check; COMMIT; "
                + "PRAGMA foreign_keys=ON;",
            $"PRAGMA defer_foreign_keys = ON; PRAGMA foreign_keys = OFF; {Rebuild} PRAGMA foreign_keys = ON; "
                + "PRAGMA defer_foreign_keys = 0",
            // The form that EF Core uses.
            "BEGIN TRANSACTION; CREATE INDEX of_author ON book(author); COMMIT; PRAGMA foreign_keys = 0; BEGIN "
                + $"TRANSACTION; {Rebuild} COMMIT; PRAGMA foreign_keys = 1; BEGIN TRANSACTION; "
                + "CREATE INDEX names ON author(name); COMMIT;",
            $"pragma foreign_keys=no; {Rebuild}",
        ];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Migrations))]
    public async Task Rebuilding_a_table_keeps_the_rows_that_reference_it(string migration)
    {
        foreach (bool isOne in (bool[])[true, false])
        {
            await using TestDatabase database = await TestDatabase.OpenAsync();
            await database.ExecuteAsync(Schema);

            SqlAnswer answer = (
                await database.ExecuteAsync(TestDatabase.Request(migration) with { AllOrNothing = isOne })
            )[0];

            Assert.Null(answer.FirstFailure);
            Assert.Equal("3", await database.RowsAsync("SELECT count(*) FROM book"));
            Assert.Equal(
                "1",
                await database.RowsAsync("SELECT \"notnull\" FROM pragma_table_info('author') WHERE name='name'")
            );

            // Foreign keys are enforced again from the next request.
            Assert.Contains(
                "FOREIGN KEY",
                (await database.ExecuteAsync("INSERT INTO book VALUES (4, 99)")).FirstFailure?.Message,
                StringComparison.Ordinal
            );
            await database.ExecuteAsync("DELETE FROM author WHERE id=1");
            Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM book"));
        }
    }

    [Theory]
    [InlineData("PRAGMA foreign_keys=OFF; DELETE FROM author WHERE id=1")]
    [InlineData("PRAGMA foreign_keys=OFF; INSERT INTO book VALUES (4, 99); PRAGMA foreign_keys=ON")]
    [InlineData("PRAGMA foreign_keys=OFF; CREATE TABLE later(x); INSERT INTO missing VALUES (1); DROP TABLE author")]
    public async Task A_violation_or_error_rolls_back_the_whole_request(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Schema);
        UInt128 before = await database.DigestAsync();

        Assert.NotNull((await database.ExecuteAsync(sql)).FirstFailure);

        Assert.Equal(before, await database.DigestAsync());
        Assert.Contains(
            "FOREIGN KEY",
            (await database.ExecuteAsync("INSERT INTO book VALUES (4, 99)")).FirstFailure?.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Existing_violations_need_not_be_fixed()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        // A table may be created after rows that reference it.
        await database.ExecuteAsync(
            "CREATE TABLE author(id INTEGER PRIMARY KEY, name TEXT); CREATE TABLE book(id INTEGER PRIMARY KEY, "
                + "author INTEGER); INSERT INTO book VALUES (1, 7)"
        );
        await database.ExecuteAsync("ALTER TABLE book ADD COLUMN other INTEGER REFERENCES author(id)");
        Assert.Null(
            (await database.ExecuteAsync("CREATE TABLE old(x INTEGER REFERENCES gone(y)); DROP TABLE old")).FirstFailure
        );
        await database.ExecuteAsync(
            "CREATE TABLE gone(y PRIMARY KEY); INSERT INTO gone VALUES (5); CREATE TABLE old(x REFERENCES gone(y)); "
                + "INSERT INTO old VALUES (5)"
        );
        Assert.Contains(
            "(new violations: 1)",
            (await database.ExecuteAsync("PRAGMA foreign_keys=OFF; DELETE FROM gone")).FirstFailure?.Message,
            StringComparison.Ordinal
        );
        Assert.Null((await database.ExecuteAsync("DROP TABLE gone; CREATE TABLE gone(y PRIMARY KEY)")).FirstFailure);

        Assert.Null((await database.ExecuteAsync($"PRAGMA foreign_keys=OFF; {Rebuild}")).FirstFailure);
    }

    [Theory]
    [InlineData("PRAGMA foreign_keys=OFF", "lasts for one request")]
    [InlineData("PRAGMA foreign_keys=maybe; SELECT 1", "must be set to ON or OFF")]
    public async Task A_standalone_or_invalid_pragma_is_rejected(string sql, string expected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Contains(expected, (await database.ExecuteAsync(sql)).FirstFailure?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CREATE TABLE t(x); PRAGMA foreign_keys=OFF;")]
    [InlineData("PRAGMA foreign_keys=ON; CREATE TABLE t(x)")]
    [InlineData("PRAGMA foreign_keys; CREATE TABLE t(x)")]
    public async Task A_pragma_without_effect_is_accepted(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name='t'"));
    }

    /// <summary>State cached from earlier requests affects neither results nor step counts.</summary>
    [Fact]
    public async Task A_restarted_node_returns_the_same_results()
    {
        await using TestDatabase one = await TestDatabase.OpenAsync();
        await using TestDatabase other = await TestDatabase.OpenAsync();
        string[] story =
        [
            Schema,
            "SELECT count(*) FROM book",
            $"PRAGMA foreign_keys=OFF; {Rebuild}",
            "SELECT count(*) FROM book",
            "INSERT INTO book VALUES (9, 2)",
            "INSERT INTO book VALUES (10, 2)",
        ];
        foreach (string sql in story)
        {
            SqlAnswer expected = await one.ExecuteAsync(sql);
            await other.ReopenAsync();
            SqlAnswer actual = await other.ExecuteAsync(sql);
            Assert.Equal(TestDatabase.Text(expected), TestDatabase.Text(actual));
            Assert.Equal(expected.Steps, actual.Steps);
        }

        Assert.Equal(await one.DigestAsync(), await other.DigestAsync());
    }

    [Fact]
    public async Task Rule_set_1_rejects_the_pragma()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );

        Assert.Contains(
            "isn't allowed",
            (await database.ExecuteAsync("PRAGMA foreign_keys=OFF; SELECT 1")).FirstFailure?.Message,
            StringComparison.Ordinal
        );
    }
}
