namespace Graft.Sqlite.Tests;

/// <summary><c>DROP TABLE</c> leaves other tables alone, so that migrations can rebuild a referenced table.</summary>
public sealed class DropTableTests
{
    private const string Deferred = "DEFERRABLE INITIALLY DEFERRED";
    private const string Books = "SELECT id, author, previous FROM book";
    private const string AllBooks = "1|1|NULL\n2|2|1";

    private static readonly string[] Actions =
    [
        "ON DELETE CASCADE",
        "ON DELETE SET NULL",
        "ON DELETE SET DEFAULT",
        "ON DELETE RESTRICT",
        "ON DELETE NO ACTION",
        Deferred,
        $"ON DELETE CASCADE {Deferred}",
    ];

    public static TheoryData<string> Modes =>
        [
            "request",
            "atomic",
            "begin",
            "statements",
            "statements with keys off",
            "keys off",
            "deferred",
            "interactive",
            "interactive with keys off",
        ];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Modes))]
    public async Task Two_rebuilds_in_one_migration_keep_all_rows(string mode)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        foreach (string action in Actions)
        {
            await SucceedAsync(database, Schema(action));
            string[] migration =
            [
                .. Rebuild("author", "name NOT NULL"),
                "PRAGMA foreign_keys=ON",
                .. Rebuild("book", BookColumns(action)),
            ];

            await MigrateAsync(database, mode, migration);

            Assert.Equal(AllBooks, await database.RowsAsync(Books));
            Assert.Equal("1|1\n2|2", await database.RowsAsync("SELECT * FROM review"));
            Assert.Equal("", await database.RowsAsync("PRAGMA foreign_key_check"));
            Assert.Equal("1", await database.RowsAsync("SELECT sum(\"notnull\") FROM pragma_table_info('author')"));
            await ViolateAsync(database, "INSERT INTO review VALUES (3, 99)");
            await SucceedAsync(database, "DROP TABLE author; DROP TABLE book; DROP TABLE review");
        }
    }

    [Theory]
    [InlineData("request")]
    [InlineData("begin")]
    [InlineData("keys off")]
    [InlineData("interactive")]
    public async Task A_rebuild_may_rename_the_old_table_first(string mode)
    {
        await using TestDatabase database = await OpenAsync();

        await MigrateAsync(
            database,
            mode,
            [
                "PRAGMA legacy_alter_table=ON",
                "ALTER TABLE main.author RENAME TO old",
                "CREATE TABLE author(id INTEGER PRIMARY KEY, name NOT NULL)",
                "INSERT INTO author SELECT * FROM old",
                "DROP TABLE old",
            ]
        );

        Assert.Equal(AllBooks, await database.RowsAsync(Books));
        Assert.Equal("", await database.RowsAsync("PRAGMA foreign_key_check"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("statements")]
    [InlineData("statements with keys off")]
    [InlineData("keys off")]
    [InlineData("interactive with keys off")]
    public async Task A_rebuild_may_restore_a_referenced_unique_index_in_a_later_request(string mode)
    {
        const string Index = "CREATE UNIQUE INDEX author_name ON author(name)";
        await using TestDatabase database = await OpenAsync();
        await SucceedAsync(
            database,
            $"{Index}; CREATE TABLE alias(name REFERENCES author(name)); INSERT INTO alias VALUES ('ann')"
        );

        await MigrateAsync(database, mode, Rebuild("author", "name NOT NULL"));
        await MigrateAsync(database, mode, [Index]);

        Assert.Equal("'ann'", await database.RowsAsync("SELECT * FROM alias"));
        Assert.Equal("", await database.RowsAsync("PRAGMA foreign_key_check"));
    }

    [Fact]
    public async Task Without_legacy_alter_table_references_follow_the_renamed_table_as_in_SQLite()
    {
        await using TestDatabase database = await OpenAsync();

        await SucceedAsync(database, "ALTER TABLE author RENAME TO old; DROP TABLE old");

        Assert.Equal(AllBooks, await database.RowsAsync(Books));
        Assert.Equal("'old'", await database.RowsAsync("SELECT DISTINCT parent FROM pragma_foreign_key_check"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("drop table if exists main.\"author\";")]
    [InlineData("; ;DROP TABLE author")]
    [InlineData("\uFEFF-- first\n/* second */DROP/**/TABLE[author]")]
    [InlineData("SELECT 1;;\nDROP\nTABLE author")]
    [InlineData("PRAGMA foreign_keys=ON; DROP TABLE author")]
    [InlineData("PRAGMA foreign_keys=OFF; DROP TABLE author")]
    public async Task No_spelling_of_the_statement_cascades(string sql)
    {
        await using TestDatabase database = await OpenAsync();

        await SucceedAsync(database, sql);

        Assert.Equal(AllBooks, await database.RowsAsync(Books));
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name='author'"));
    }

    [Theory]
    [InlineData("DROP TABLE IF EXISTS missing")]
    [InlineData("DROP TABLE missing")]
    [InlineData("DROP TABLE _graft_row")]
    [InlineData("CREATE TABLE other(a); DROP TABLE other")]
    public async Task Keys_are_enforced_again_in_the_next_statement(string drop)
    {
        const string Insert = "INSERT INTO review VALUES (3, 99)";
        await using TestDatabase database = await OpenAsync();

        await database.ExecuteAsync($"{drop}; {Insert}");
        await database.ExecuteAsync(new SqlRequest([new(drop), new(Insert)]));

        Assert.Equal("2", await database.RowsAsync("SELECT count(*) FROM review"));
    }

    [Theory]
    [InlineData("begin")]
    [InlineData("atomic")]
    [InlineData("interactive")]
    public async Task Deferred_violations_disappear_with_their_table(string mode)
    {
        await using TestDatabase database = await OpenAsync(Deferred);

        await MigrateAsync(database, mode, ["INSERT INTO review VALUES (3, 99)", "DROP TABLE review"]);
        await MigrateAsync(database, mode, ["DELETE FROM author", "DROP TABLE author"]);

        Assert.Equal(AllBooks, await database.RowsAsync(Books));
    }

    [Fact]
    public async Task Deferred_violations_in_other_tables_still_prevent_the_commit()
    {
        const string Sql = "INSERT INTO review VALUES (3, 99); INSERT INTO book VALUES (3, 99, 1); DROP TABLE review";
        await using TestDatabase database = await OpenAsync(Deferred);
        UInt128 before = await database.DigestAsync();

        SqlAnswer answer = (await database.ExecuteAsync(TestDatabase.Request(Sql) with { AllOrNothing = true }))[0];

        Assert.Equal(ResultCode.ConstraintForeignKey, answer.FirstFailure?.Code);
        Assert.Equal(before, await database.DigestAsync());
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute(Sql);
        Assert.Equal(ResultCode.ConstraintForeignKey, transaction.Run.WhyNotCommit()?.Code);
        transaction.Execute("DELETE FROM book WHERE id=3");
        Assert.Equal("", await transaction.CommitAsync());
    }

    [Fact]
    public async Task A_dropped_table_does_not_hide_other_rows_that_a_request_orphans_with_keys_off()
    {
        await using TestDatabase database = await OpenAsync();

        await ViolateAsync(database, "PRAGMA foreign_keys=OFF; DROP TABLE author; DELETE FROM book WHERE id=2");
    }

    [Fact]
    public async Task A_restarted_node_counts_the_same_steps()
    {
        await using TestDatabase warm = await OpenAsync(Deferred);
        await using TestDatabase cold = await OpenAsync(Deferred);
        string[] requests =
        [
            Books,
            "DROP TABLE IF EXISTS missing",
            Books,
            "DROP TABLE IF EXISTS missing",
            "DROP TABLE missing",
            Books,
            "BEGIN; INSERT INTO review VALUES (3, 99); DROP TABLE review; COMMIT",
            Books,
            "DROP TABLE author",
            Books,
        ];

        foreach (string sql in requests)
        {
            await cold.ReopenAsync();
            (SqlAnswer expected, SqlAnswer actual) = (await warm.ExecuteAsync(sql), await cold.ExecuteAsync(sql));

            Assert.Equal((TestDatabase.Text(expected), expected.Steps), (TestDatabase.Text(actual), actual.Steps));
        }
    }

    [Fact]
    public async Task The_setting_restores_the_cascade_and_survives_a_restart_and_a_snapshot()
    {
        await using TestDatabase database = await OpenAsync();
        await using TestDatabase follower = await TestDatabase.OpenAsync();
        Assert.False(database.Machine.DropTableCascade);

        Assert.Null((await SetAsync(database, isOn: true)).Refusal);
        Assert.True(database.Machine.DropTableCascade);
        await database.ReopenAsync();
        await follower.RestoreAsync(await database.ImageAsync(), database.Index);

        Assert.Equal((true, true), (database.Machine.DropTableCascade, follower.Machine.DropTableCascade));
        await ViolateAsync(follower, "PRAGMA foreign_keys=OFF; DROP TABLE author");
        await SucceedAsync(follower, "DROP TABLE author");
        Assert.Equal("", await follower.RowsAsync(Books));
        await SetAsync(database, isOn: false);
        await SucceedAsync(database, "DROP TABLE author");
        Assert.Equal(AllBooks, await database.RowsAsync(Books));
    }

    [Fact]
    public async Task A_transaction_that_saw_no_cascade_conflicts_if_the_setting_changes_before_its_commit()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);
        transaction.Execute("DROP TABLE author");

        await SetAsync(database, isOn: true);

        Assert.NotEqual("", await transaction.CommitAsync());
        Assert.Equal(AllBooks, await database.RowsAsync(Books));
    }

    [Fact]
    public async Task The_third_rule_set_cascades_and_has_no_setting()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Third,
            }
        );
        await SucceedAsync(database, Schema("ON DELETE CASCADE"));

        Assert.Contains("from 1 to 16", (await SetAsync(database, false)).Refusal?.Message, StringComparison.Ordinal);
        await SucceedAsync(database, "DROP TABLE author");

        Assert.Null(database.Machine.DropTableCascade);
        Assert.Equal("", await database.RowsAsync(Books));
    }

    [Theory]
    [InlineData(3, "foreign keys aren't enforced in this cluster, which was founded so")]
    [InlineData(4, null)]
    public async Task A_cluster_without_foreign_keys_accepts_the_pragma_and_ignores_it(int rules, string? error)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                ForeignKeys = false,
                Rules = RuleSets.All[rules - 1],
            }
        );
        await SucceedAsync(database, Schema("ON DELETE CASCADE"));

        SqlAnswer written = await database.ExecuteAsync(
            "PRAGMA foreign_keys=ON; DROP TABLE review; DELETE FROM author"
        );
        SqlAnswer read = await database.QueryAsync("PRAGMA foreign_keys=ON; PRAGMA foreign_keys");

        Assert.Equal(error, written.FirstFailure?.Message);
        Assert.Null(read.FirstFailure);
        Assert.Equal("0", TestDatabase.Text(read.Results[^1]));
        Assert.Equal(AllBooks, await database.RowsAsync(Books));
    }

    private static string BookColumns(string action) =>
        $"author REFERENCES author(id) {action}, previous REFERENCES book(id) {action}";

    private static string Schema(string action) =>
        $"""
            CREATE TABLE author(id INTEGER PRIMARY KEY, name);
            CREATE TABLE book(id INTEGER PRIMARY KEY, {BookColumns(action)});
            CREATE TABLE review(id INTEGER PRIMARY KEY, book REFERENCES book(id) {action});
            INSERT INTO author VALUES (1, 'ann'), (2, 'bob');
            INSERT INTO book VALUES (1, 1, NULL), (2, 2, 1);
            INSERT INTO review VALUES (1, 1), (2, 2);
            """;

    private static string[] Rebuild(string table, string columns) =>
        [
            $"CREATE TABLE new_{table}(id INTEGER PRIMARY KEY, {columns})",
            $"INSERT INTO new_{table} SELECT * FROM {table}",
            $"DROP TABLE {table}",
            $"ALTER TABLE new_{table} RENAME TO {table}",
        ];

    private static async Task<TestDatabase> OpenAsync(string action = "ON DELETE CASCADE")
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        await SucceedAsync(database, Schema(action));
        return database;
    }

    private static async Task MigrateAsync(TestDatabase database, string mode, string[] statements)
    {
        string all = string.Join("; ", statements);
        if (mode.StartsWith("interactive", StringComparison.Ordinal))
        {
            using TestTransaction transaction = await TestTransaction.BeginAsync(database, head =>
                head with
                {
                    ForeignKeysOff = mode != "interactive",
                }
            );
            foreach (string sql in statements)
            {
                Assert.StartsWith("changed", transaction.Execute(sql), StringComparison.Ordinal);
            }

            Assert.Equal(AllBooks, transaction.Execute(Books));
            Assert.Equal("", await transaction.CommitAsync());
            return;
        }

        string[] requests = mode switch
        {
            "request" or "atomic" => [all],
            "begin" => [$"BEGIN; {all}; COMMIT"],
            "statements" => statements,
            "statements with keys off" => [.. statements.Select(static sql => $"PRAGMA foreign_keys=OFF; {sql}")],
            "keys off" => [$"PRAGMA foreign_keys=OFF; {all}"],
            _ => [$"BEGIN; PRAGMA defer_foreign_keys=ON; {all}; PRAGMA defer_foreign_keys=OFF; COMMIT"],
        };
        foreach (string sql in requests)
        {
            await SucceedAsync(database, sql, isAtomic: mode == "atomic");
        }
    }

    private static async Task SucceedAsync(TestDatabase database, string sql, bool isAtomic = false)
    {
        SqlAnswer answer = (await database.ExecuteAsync(TestDatabase.Request(sql) with { AllOrNothing = isAtomic }))[0];
        Assert.Null(answer.Refusal ?? answer.FirstFailure);
    }

    private static async Task ViolateAsync(TestDatabase database, string sql) =>
        Assert.Equal(ResultCode.ConstraintForeignKey, (await database.ExecuteAsync(sql)).FirstFailure?.Code);

    private static async Task<SqlAnswer> SetAsync(TestDatabase database, bool isOn)
    {
        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync(SqlWire.EncodeDropTableCascade(isOn));
        await database.CommitAsync();
        return SqlWire.DecodeAnswer(answers[0]);
    }
}
