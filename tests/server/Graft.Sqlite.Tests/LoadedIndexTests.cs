namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests databases whose indexes do not match their tables because another application collated or computed the values
/// differently. The cluster keeps running, and all nodes reach the same state.
/// </summary>
public sealed class LoadedIndexTests
{
    private const string Tables = "CREATE TABLE t(id INTEGER PRIMARY KEY, a TEXT, b); CREATE TABLE u(c UNIQUE)";
    private const string Rows =
        "INSERT INTO t(a, b) VALUES ('Zoe', 1), ('adam', 2), ('Bert', 3), ('carl', 4), ('Dora', 5), ('emil', 6)";

    // The index is built with the first definition, and the schema declares the second.
    public static TheoryData<string, string> Unfit { get; } =
        new()
        {
            { "CREATE INDEX i ON t(a)", "CREATE INDEX i ON t(a COLLATE NOCASE)" },
            { "CREATE INDEX i ON t(b)", "CREATE INDEX i ON t(a)" },
            { "CREATE INDEX i ON t(a) WHERE b>5", "CREATE INDEX i ON t(a) WHERE b>2" },
            { "CREATE INDEX i ON t(b, a)", "CREATE INDEX i ON t(b, lower(a))" },
        };

    [Theory]
    [MemberData(nameof(Unfit))]
    [InlineData("CREATE UNIQUE INDEX i ON t(upper(a))", "CREATE UNIQUE INDEX i ON t(lower(a))")]
    public async Task A_mismatched_index_is_rebuilt_on_load(string built, string said)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Null((await SnapshotTests.LoadAsync(database, Make(built, said))).Refusal);

        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        Assert.Null((await database.ExecuteAsync("DELETE FROM t WHERE b>0")).FirstFailure);
    }

    /// <summary>Older releases loaded such a file unchanged and then halted at the statement.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Unfit))]
    public async Task A_write_that_hits_a_mismatched_index_rebuilds_it(string built, string said)
    {
        byte[] file = Make(built, said);
        foreach (SqlRules rules in new[] { RuleSets.First, RuleSets.Second })
        {
            await using TestDatabase database = await TestDatabase.OpenAsync(options => options with { Rules = rules });
            Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);
            Assert.NotEqual("'ok'", await database.RowsAsync("PRAGMA integrity_check"));

            Assert.Null((await database.ExecuteAsync("DELETE FROM t WHERE b>0 AND b<>4")).FirstFailure);

            Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
            Assert.Equal("'carl'", await database.RowsAsync("SELECT a FROM t"));
        }
    }

    /// <summary>Regardless of batch boundaries and of other requests that roll the batch back.</summary>
    [Fact]
    public async Task All_nodes_reach_the_same_state()
    {
        byte[] file = Make("CREATE INDEX i ON t(a)", "CREATE INDEX i ON t(a COLLATE NOCASE)");
        await using TestDatabase one = await LoadOldAsync(file);
        await using TestDatabase many = await LoadOldAsync(file);
        await using TestDatabase sound = await LoadOldAsync(Make("CREATE INDEX i ON t(a COLLATE NOCASE)", null));
        string[] requests =
        [
            "INSERT INTO u VALUES (1)",
            "UPDATE t SET b=b+1 WHERE a LIKE 'c%'",
            "DELETE FROM t WHERE b IN (1, 3, 5)",
            "INSERT INTO u VALUES (2); INSERT OR ROLLBACK INTO u VALUES (1)",
            "UPDATE t SET a=a || 'x' WHERE a='ADAM' COLLATE NOCASE",
        ];

        SqlAnswer[] together = await one.ExecuteAsync([.. requests.Select(static sql => TestDatabase.Request(sql))]);
        var apart = new List<SqlAnswer>();
        var alone = new List<SqlAnswer>();
        foreach (string sql in requests)
        {
            apart.Add(await many.ExecuteAsync(sql));
            alone.Add(await sound.ExecuteAsync(sql));
        }

        Assert.Equal(together.Select(Told), apart.Select(Told));
        Assert.Equal(together.Select(Told), alone.Select(Told));
        Assert.Equal(await one.DigestAsync(), await many.DigestAsync());
        Assert.Equal(await one.RowsAsync("SELECT * FROM t, u"), await sound.RowsAsync("SELECT * FROM t, u"));
    }

    [Fact]
    public async Task An_index_that_cannot_be_rebuilt_fails_the_load_without_halting_the_node()
    {
        byte[] file = Make(
            "INSERT INTO t(a) VALUES ('ADAM'); CREATE UNIQUE INDEX i ON t(a)",
            "CREATE UNIQUE INDEX i ON t(a COLLATE NOCASE)"
        );
        await using TestDatabase newest = await TestDatabase.OpenAsync();
        string refusal = (await SnapshotTests.LoadAsync(newest, file)).Refusal!.Message;
        Assert.Contains("the index i is inconsistent with its table", refusal, StringComparison.Ordinal);
        Assert.Contains("drop the index", refusal, StringComparison.Ordinal);

        await using TestDatabase database = await LoadOldAsync(file);
        SqlFailure failure = (await database.ExecuteAsync("DELETE FROM t WHERE id>0")).Refusal!;

        Assert.Contains("the index i doesn't fit its table", failure.Message, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync("INSERT INTO u VALUES (1); DROP INDEX i")).FirstFailure);
        Assert.Null((await database.ExecuteAsync("DELETE FROM t")).FirstFailure);
    }

    [Theory]
    [InlineData("name, seq, x")]
    [InlineData("name")]
    public async Task A_malformed_sqlite_sequence_does_not_halt_the_node(string columns)
    {
        byte[] file = Make(
            "CREATE TABLE s(id INTEGER PRIMARY KEY AUTOINCREMENT, a)",
            $"CREATE TABLE sqlite_sequence({columns})",
            "sqlite_sequence"
        );
        await using TestDatabase newest = await TestDatabase.OpenAsync();
        Assert.NotNull((await SnapshotTests.LoadAsync(newest, file)).Refusal);

        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        if ((await SnapshotTests.LoadAsync(database, file)).Refusal is null)
        {
            SqlAnswer answer = await database.ExecuteAsync("INSERT INTO s(a) VALUES (2)");
            Assert.Contains("AUTOINCREMENT", answer.FirstFailure!.Message, StringComparison.Ordinal);
            Assert.Null((await database.ExecuteAsync("INSERT INTO t(a) VALUES (2)")).FirstFailure);
        }
    }

    /// <summary>Otherwise one node alone would return different rows, or all nodes would discard their files.</summary>
    [Fact]
    public async Task A_query_that_hits_a_mismatched_index_triggers_a_replicated_rebuild()
    {
        byte[] file = Make(
            "CREATE TABLE v(c, d); CREATE INDEX i ON t(b); INSERT INTO v(rowid, c) SELECT id + 100, id + 70 FROM t",
            "CREATE INDEX i ON v(c)"
        );
        await using TestDatabase database = await LoadOldAsync(file);
        await Assert.ThrowsAsync<SqliteException>(() => database.RowsAsync("SELECT d FROM v INDEXED BY i WHERE c>0"));
        Assert.Null(database.Machine.TakeRepair());

        Assert.Null((await database.ExecuteAsync("INSERT INTO t(a) VALUES ('new')")).FirstFailure);
        SqlRequest repair = database.Machine.TakeRepair()!;
        Assert.Null((await database.ExecuteAsync(repair))[0].FirstFailure);

        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        Assert.Equal("76", await database.RowsAsync("SELECT max(c) FROM v INDEXED BY i WHERE c>0"));
    }

    /// <summary>The sending node rebuilds mismatched indexes, even for a cluster on older rules.</summary>
    [Fact]
    public async Task A_database_is_repaired_before_it_enters_the_log()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        using var unfit = new MemoryStream(Make("CREATE INDEX i ON t(a)", "CREATE INDEX i ON t(a COLLATE NOCASE)"));

        (Stream? converted, string? refusal) = await database.Machine.ConvertAsync(
            unfit,
            TestContext.Current.CancellationToken
        );

        Assert.Null(refusal);
        using var sent = new MemoryStream();
        await converted!.CopyToAsync(sent, TestContext.Current.CancellationToken);
        await converted.DisposeAsync();
        Assert.Null((await SnapshotTests.LoadAsync(database, sent.ToArray())).Refusal);
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
        Assert.Empty(database.LeftoverFiles);
    }

    [Theory]
    [InlineData(
        "CREATE INDEX i ON t(a COLLATE german)",
        "the index i requires a collation or function that Graft doesn't provide: no such"
    )]
    [InlineData(
        "CREATE INDEX i ON t(fold(a))",
        "the index i requires a collation or function that Graft doesn't provide"
    )]
    [InlineData(
        "CREATE INDEX i ON t(a) WHERE fold(a)>1",
        "the index i requires a collation or function that Graft doesn't provide"
    )]
    public async Task A_missing_collation_or_function_is_reported(string said, string why)
    {
        byte[] file = Make("CREATE INDEX i ON t(a)", said);
        await using TestDatabase database = await TestDatabase.OpenAsync();
        using var source = new MemoryStream(file);

        (_, string? refusal) = await database.Machine.ConvertAsync(source, TestContext.Current.CancellationToken);

        Assert.StartsWith(why, refusal, StringComparison.Ordinal);
        string told = (await SnapshotTests.LoadAsync(database, file)).Refusal!.Message;
        Assert.StartsWith(why, told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ATableWithoutRowIdKeepsAllRowsAsync()
    {
        byte[] file = Make(
            "CREATE TABLE w(a TEXT PRIMARY KEY, b) WITHOUT ROWID; CREATE INDEX j ON w(b);"
                + "INSERT INTO w SELECT a, b FROM t",
            "CREATE TABLE w(a TEXT COLLATE NOCASE PRIMARY KEY, b) WITHOUT ROWID",
            "w"
        );
        await using TestDatabase newest = await TestDatabase.OpenAsync();
        Assert.Null((await SnapshotTests.LoadAsync(newest, file)).Refusal);
        await using TestDatabase database = await LoadOldAsync(file);

        foreach (TestDatabase each in new[] { newest, database })
        {
            Assert.Null((await each.ExecuteAsync("DELETE FROM w WHERE b=3")).FirstFailure);
            Assert.Equal(
                "'adam'\n'carl'\n'Dora'\n'emil'\n'Zoe'",
                await each.RowsAsync("SELECT a FROM w NOT INDEXED ORDER BY lower(a)")
            );
        }
    }

    [Fact]
    public async Task A_full_text_index_with_stored_content_is_rebuilt()
    {
        byte[] file = Make(
            "CREATE VIRTUAL TABLE f USING fts5(x); INSERT INTO f VALUES ('tea'); UPDATE f_content SET c0='milk'",
            null
        );
        await using TestDatabase database = await TestDatabase.OpenAsync();

        Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);

        Assert.Equal("'milk'", await database.RowsAsync("SELECT x FROM f WHERE f MATCH 'milk'"));
    }

    private static string Told(SqlAnswer answer) =>
        $"{answer.Steps} {answer.Refusal?.Message} {string.Join('|', answer.Results)}";

    private static async Task<TestDatabase> LoadOldAsync(byte[] file)
    {
        TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);
        return database;
    }

    /// <summary>Creates a database whose schema declares an index differently from how it was built.</summary>
    private static byte[] Make(string built, string? said, string name = "i")
    {
        string path = $"{TestDatabase.NewRoot()}.db";
        try
        {
            string table = said?.Contains(" ON v(", StringComparison.Ordinal) == true ? ", tbl_name='v'" : "";
            string change = said is null
                ? ""
                : $"PRAGMA writable_schema=ON; UPDATE sqlite_schema SET sql='{said}'{table} WHERE name='{name}'";
            DatabaseFile.Make(path, $"{Tables}; {Rows}; {built}; {change}");
            return File.ReadAllBytes(path);
        }
        finally
        {
            File.Delete(path);
        }
    }
}
