using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>Tests vector indexes and <c>vector_top_k</c>.</summary>
public sealed class VectorIndexTests : IDisposable
{
    private const string Table = """
        CREATE TABLE t(id INTEGER PRIMARY KEY, e F32_BLOB(2), kind);
        INSERT INTO t VALUES (1, vector32('[9,0]'), 1), (2, '[1,1]', 0), (3, vector32('[0,1]'), 1), (4, NULL, 1),
            (5, vector32('[0,0]'), 1);
        """;

    private const string Schema = Table + "CREATE INDEX i ON t(libsql_vector_idx(e));";
    private const string Nearest = "SELECT group_concat(id) FROM vector_top_k('i', '[1,0.1]', 9)";

    private const string ManyRows =
        "INSERT INTO t(e) WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 3000) SELECT x'0000803f0000803f' "
        + "FROM n";

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-vectors-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_search_follows_the_metric_the_condition_and_the_key()
    {
        await using TestDatabase database = await OpenAsync(
            Schema
                + """
                CREATE INDEX "l 2" ON "t" ((LIBSQL_VECTOR_IDX([e], 'Metric=L2', 'max_neighbors=8', 'alpha=1.2')) ASC);
                CREATE INDEX some ON t(libsql_vector_idx(e, 'metric=cos')) WHERE t.kind=1 OR 0; -- comment
                CREATE TABLE "w""x"(k TEXT PRIMARY KEY, e FLOAT64( 2 )) WITHOUT ROWID;
                CREATE INDEX w ON "w""x"(libsql_vector_idx(e));
                INSERT INTO "w""x" VALUES ('a', vector64('[1,0]')), ('b', vector64('[0,1]'));
                CREATE VIEW v AS SELECT id FROM vector_top_k('i', '[0,1]', 1);
                """
        );
        string manyTerms = string.Join(
            " AND ",
            Enumerable.Range(0, 16).Select(static n => FormattableString.Invariant($"id>-{n}"))
        );
        (string Sql, string Rows)[] cases =
        [
            (Nearest, "'1,2,3,5'"),
            ("SELECT * FROM vector_top_k('main.I', vector32('[0,1]'), 2.0)", "3\n2"),
            ("SELECT * FROM vector_top_k('l 2', '[1,0.1]', 9223372036854775807)", "2\n5\n3\n1"),
            ("SELECT rowid FROM vector_top_k('some', '[1,0.1]', 2)", "1\n3"),
            ("SELECT rowid, id FROM vector_top_k('w', vector64('[0,2]'), 5)", "0|'b'\n1|'a'"),
            ("SELECT * FROM vector_top_k('i', '[0,1]', 0)", ""),
            ("SELECT * FROM v", "3"),
            ("SELECT id FROM vector_top_k('i', '[0,1]', 2) WHERE k=2", "3\n2"),
            ($"SELECT id FROM vector_top_k('i', '[0,1]', 1) WHERE {manyTerms}", "3"),
            ("SELECT t.id, n.id FROM vector_top_k('l 2', t.e, 1) AS n, t WHERE t.id<3 ORDER BY 1", "1|1\n2|2"),
            ("SELECT count(n.id) FROM t LEFT JOIN vector_top_k('i', '[0,1]', 2) AS n ON n.id=t.id", "2"),
        ];

        foreach ((string sql, string rows) in cases)
        {
            Assert.Equal(rows, await database.RowsAsync(sql));
            Assert.Equal(rows, await WriteAsync(database, sql));
        }
    }

    [Fact]
    public async Task Invalid_definitions_searches_and_rows_get_clear_errors()
    {
        await using TestDatabase database = await OpenAsync(
            Schema
                + "CREATE TABLE two(a, b, e F32_BLOB(1), PRIMARY KEY(a, b)) WITHOUT ROWID; CREATE INDEX k ON t(kind);"
                + "CREATE TABLE mixed(e F32_BLOB(2)); INSERT INTO mixed VALUES ('[1]')"
        );
        (string Sql, string Error)[] cases =
        [
            ("CREATE INDEX x ON t(libsql_vector_idx(kind))", "unexpected vector column type: ''"),
            ("CREATE INDEX x ON t(libsql_vector_idx(e), kind)", "exactly one column"),
            ("CREATE INDEX x ON t(libsql_vector_idx(e) COLLATE NOCASE)", "exactly one column"),
            ("CREATE INDEX x ON t(libsql_vector_idx())", "exactly one column"),
            ("CREATE INDEX x ON t(libsql_vector_idx(e || ''))", "exactly one column"),
            ("CREATE INDEX x ON t(libsql_vector_idx(\"none\"))", "has no column named none"),
            ("CREATE INDEX x ON t(libsql_vector_idx(e, 1))", "must be strings"),
            ("CREATE INDEX x ON t(libsql_vector_idx(e, 'metric=dot'))", "parameter 'metric=dot'"),
            ("CREATE INDEX x ON two(libsql_vector_idx(e))", "primary key with a single column"),
            ("CREATE INDEX x ON mixed(libsql_vector_idx(e))", "dimensions are different: 1 != 2"),
            ("CREATE INDEX i ON t(libsql_vector_idx(e))", "already exists"),
            ("CREATE INDEX x ON t(vector_extract(e))", "vector_extract() isn't allowed"),
            ("CREATE TABLE x(a, b AS (vector32(a)))", "vector32() isn't allowed"),
            ("ALTER TABLE mixed ADD b CHECK (CAST(b AS TEXT) = vector(b))", "vector() isn't allowed"),
            (
                "INSERT INTO t(e) VALUES ('[1,2]'), ('[1,2,3]')",
                "vector index(insert): dimensions are different: 3 != 2"
            ),
            ("UPDATE t SET e=vector64('[1,2]')", "vector type differs from column type: 2 != 1"),
            ("INSERT INTO t(e) VALUES (x'0000803f0000c07f')", "position 1 is NaN"),
            ("INSERT INTO t(e) VALUES ('[1,x]')", "invalid float"),
            ("INSERT INTO t(e) VALUES (1)", "got INTEGER"),
            ("SELECT * FROM vector_top_k('k', '[1,2]', 1)", "index not found: k"),
            ("SELECT * FROM vector_top_k('i', '[1]', 1)", "vector index(search): dimensions are different: 1 != 2"),
            ("SELECT * FROM vector_top_k('i', NULL, 1)", "got NULL"),
            ("SELECT * FROM vector_top_k('i', '[1,2]', -1)", "non-negative integer"),
            ("SELECT * FROM vector_top_k('i', '[1,2]', 1.5)", "non-negative integer"),
            ("SELECT * FROM vector_top_k('i', '[1,2]')", "vector_top_k('index', vector, k)"),
        ];

        foreach ((string sql, string error) in cases)
        {
            Assert.Contains(error, await WriteAsync(database, sql), StringComparison.Ordinal);
        }

        Assert.Equal("'1,2,3,5'", await database.RowsAsync(Nearest));
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name='x'"));
    }

    [Fact]
    public async Task An_index_follows_schema_changes()
    {
        await using TestDatabase database = await OpenAsync(
            Schema
                + "CREATE INDEX IF NOT EXISTS i ON t(libsql_vector_idx(e, 'metric=l2'));"
                + "CREATE TABLE vector(a DEFAULT 1); CREATE TABLE copy AS WITH c AS (SELECT vector('[1]')) "
                + "SELECT * FROM c;"
                + "ALTER TABLE t RENAME TO u; ALTER TABLE u RENAME e TO \"the vector\""
        );

        Assert.Equal("'1,2,3,5'", await database.RowsAsync(Nearest));
        Assert.Equal("0|'i'|0|'c'|0", await database.RowsAsync("PRAGMA index_list(u)"));
        Assert.Equal("'u'", await database.RowsAsync("SELECT tbl_name FROM sqlite_master WHERE sql LIKE '%idx(e)%'"));
        Assert.Contains(
            "1 != 2",
            await WriteAsync(database, "INSERT INTO u VALUES (9, '[1]', 0)"),
            StringComparison.Ordinal
        );

        await WriteAsync(database, "DROP INDEX i");

        Assert.Equal("changed 1 last 9", await WriteAsync(database, "INSERT INTO u VALUES (9, '[1]', 0)"));
        Assert.Contains("index not found", await database.RowsAsync(Nearest), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_may_modify_the_table_that_it_searches()
    {
        await using TestDatabase database = await OpenAsync(Schema);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        transaction.Execute("INSERT INTO t(id, e) SELECT id+10, '[1,0.1]' FROM vector_top_k('i', '[0,1]', 2)");
        transaction.Execute("DELETE FROM t WHERE id IN (SELECT id FROM vector_top_k('i', '[0,1]', 1))");

        Assert.Equal("'12,13,1,2,5'", transaction.Execute(Nearest));
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("'12,13,1,2,5'", await database.RowsAsync(Nearest));
    }

    [Fact]
    public async Task A_result_larger_than_the_buffer_is_complete_and_ordered()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE w(k PRIMARY KEY, e F32_BLOB(1)) WITHOUT ROWID;"
                + "CREATE INDEX i ON w(libsql_vector_idx(e, 'metric=l2'));"
                + "INSERT INTO w WITH n(i) AS (SELECT 0 UNION ALL SELECT i+1 FROM n LIMIT 700) "
                + "SELECT i || hex(zeroblob(1700)), '[' || i || ']' FROM n"
        );

        string counts = await database.RowsAsync(
            "SELECT count(*), sum(id = rowid || hex(zeroblob(1700))) FROM vector_top_k('i', '[0]', 1e15)"
        );

        Assert.Equal("700|700", counts);
    }

    [Fact]
    public async Task A_search_stops_at_the_timeout_and_at_the_step_budget()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Time = new VirtualTime { MovesPerLook = TimeSpan.TicksPerMillisecond },
            }
        );
        await database.ExecuteAsync(Schema + ManyRows);

        SqlAnswer query = await database.QueryAsync(
            new SqlQuery([new SqlStatement(Nearest)]) { TimeMax = TimeSpan.FromMilliseconds(15) }
        );
        SqlAnswer[] write = await database.ExecuteAsync(TestDatabase.Request(Nearest) with { StepBudget = 3000 });

        Assert.StartsWith("the query timed out", query.Refusal?.Message, StringComparison.Ordinal);
        Assert.Equal(ResultCode.Interrupt, write[0].Refusal?.Code);
        Assert.Equal("'1,2,6,7,8,9,10,11,12'", await database.RowsAsync(Nearest));
    }

    [Theory]
    [InlineData("read:t", "'1,2,3,5'")]
    [InlineData("write:t", "error 23: ada lacks the permission read:t")]
    [InlineData("read:vector_top_k", "error 23: ada lacks the permission read:t")]
    public async Task A_search_requires_permission_to_read_the_table(string permission, string expected)
    {
        await using TestDatabase database = await OpenAsync(Schema);
        AccountRights rights = AccountRights.None.Change(permission, isGranted: true)!;
        await database.ApplyCommandsAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", rights, null)));
        await database.CommitAsync();

        SqlAnswer query = await database.QueryAsync(new SqlQuery([new SqlStatement(Nearest)]) { User = "ada" });
        SqlAnswer[] write = await database.ExecuteAsync(TestDatabase.Request(Nearest) with { User = "ada" });

        Assert.Equal([expected, expected], [TestDatabase.Text(query), TestDatabase.Text(write[0])]);
    }

    [Fact]
    public async Task A_backup_and_its_dump_work_without_the_functions()
    {
        await using TestDatabase database = await OpenAsync(Schema);
        string backup = Path.Combine(_directory, "backup.db");
        await using (FileStream file = File.Create(backup))
        {
            await database.Machine.BackupAsync(file, vacuum: false, TestContext.Current.CancellationToken);
        }

        using var dump = new StringWriter();
        using (DatabaseFile file = DatabaseFile.Open(backup))
        {
            Assert.Null(file.FindFault());
            file.Dump(dump, []);
        }

        string copy = MakePlain($"{dump} INSERT INTO t VALUES (6, x'00000000', 0); VACUUM; REINDEX");
        await LoadAsync(database, copy);

        Assert.EndsWith(
            "1 != 2, in the row of t with rowid=6; delete that row",
            await database.RowsAsync(Nearest),
            StringComparison.Ordinal
        );
        Assert.Equal("changed 1 last 0", await WriteAsync(database, "DELETE FROM t WHERE id=6"));
        Assert.Equal("'1,2,3,5'", await database.RowsAsync(Nearest));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    [Theory]
    [InlineData("upload")]
    [InlineData("copy")]
    [InlineData("dump")]
    public async Task The_indexes_of_libsql_are_converted(string route)
    {
        const string Index = "CREATE INDEX i ON t(libsql_vector_idx(e, 'metric=l2'))";
        const string Tables = """
            CREATE TABLE t(e F32_BLOB(1)); INSERT INTO t(rowid, e) VALUES (7, x'0000803f'), (9, x'00000040');
            CREATE TABLE libsql_vector_meta_shadow(name TEXT PRIMARY KEY, metadata BLOB) WITHOUT ROWID;
            CREATE TABLE i_shadow(index_key INTEGER, data BLOB, PRIMARY KEY (index_key));
            CREATE INDEX i_shadow_idx ON i_shadow(index_key);
            CREATE TABLE t_shadow(mine); CREATE INDEX t2 ON t(e); CREATE TABLE t2_shadow(mine);
            """;
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string original = MakePlain(
            $"{Tables} CREATE INDEX i ON t(e) WHERE 0; PRAGMA writable_schema=ON;"
                + $"UPDATE sqlite_master SET sql='{Index.Replace("'", "''", StringComparison.Ordinal)}' "
                + "|| '; DROP TABLE t_shadow -- SQLite ignores this' WHERE name='i'"
        );
        string made = Path.Combine(_directory, "made.db");
        if (route == "copy")
        {
            using DatabaseFile file = DatabaseFile.Open(original);
            file.CopyTo(made);
        }
        else if (route == "dump")
        {
            DatabaseFile.Make(made, $"{Tables} {Index}; INSERT INTO t VALUES (vector32('[0]'))");
        }

        await LoadAsync(database, route == "upload" ? original : made, converts: route == "upload");

        Assert.Equal("9\n7", await database.RowsAsync("SELECT id FROM vector_top_k('i', '[3]', 2)"));
        Assert.Equal(
            "'i'\n't'\n't2'\n't2_shadow'\n't_shadow'",
            await database.RowsAsync("SELECT name FROM sqlite_master ORDER BY 1")
        );
    }

    [Fact]
    public async Task An_index_on_a_hidden_table_has_the_type_of_the_stored_column()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE t(e F32_BLOB(3)); CREATE TEMP TABLE t(e F32_BLOB(2)); "
                + "CREATE INDEX main.i ON t(libsql_vector_idx(e)); DROP TABLE temp.t"
        );

        Assert.Equal("changed 1 last 1", await WriteAsync(database, "INSERT INTO t VALUES (vector32('[1,2,3]'))"));
    }

    [Theory]
    [InlineData(
        "CREATE INDEX i ON t(e) WHERE 0",
        "'CREATE INDEX i ON t(libsql_vector_idx(e)) WHERE vector_extract(e) NOTNULL' WHERE name='i'",
        "unknown function"
    )]
    [InlineData(
        "INSERT INTO t(v) VALUES (1)",
        "replace(sql, 'INTEGER', 'TEXT')",
        "(NUMERIC value in t.v), as after libSQL's ALTER COLUMN"
    )]
    public void A_libsql_file_that_cannot_be_converted_is_reported(string sql, string schema, string error)
    {
        string original = MakePlain(
            $"CREATE TABLE t(e F32_BLOB(2), v INTEGER); {sql}; PRAGMA writable_schema=ON; "
                + $"UPDATE sqlite_master SET sql={schema}"
        );
        string made = Path.Combine(_directory, "made.db");
        using (DatabaseFile file = DatabaseFile.Open(original))
        {
            file.CopyTo(made);
        }

        using DatabaseFile copy = DatabaseFile.Open(made);
        Assert.Contains(error, copy.FindRefusal(), StringComparison.Ordinal);
    }

    private static async Task<TestDatabase> OpenAsync(string schema)
    {
        TestDatabase database = await TestDatabase.OpenAsync();
        SqlAnswer answer = await database.ExecuteAsync(schema);
        Assert.Null(answer.Refusal ?? answer.FirstFailure);
        return database;
    }

    private static async Task<string> WriteAsync(TestDatabase database, string sql) =>
        TestDatabase.Text(await database.ExecuteAsync(sql));

    private static async Task LoadAsync(TestDatabase database, string path, bool converts = false)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using FileStream file = File.OpenRead(path);
        await using Stream source = converts
            ? (await database.Machine.ConvertAsync(file, cancellation)).Converted!
            : file;
        using var bytes = new MemoryStream();
        await source.CopyToAsync(bytes, cancellation);
        Assert.Null((await SnapshotTests.LoadAsync(database, bytes.ToArray())).Refusal);
    }

    // Runs SQL on a connection without any of Graft's functions.
    private string MakePlain(string sql)
    {
        string path = Path.Combine(_directory, "plain.db");
        using SqliteConnection plain = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            path,
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        plain.Execute(sql);
        return path;
    }
}
