namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests rejected statements, their error messages, and similar-looking statements that are allowed
/// (docs/internals/sqlite.md, section 7).
/// </summary>
public sealed class RefusalTests
{
    private const string Tables =
        "CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING fts5(x); INSERT INTO t VALUES (1); ANALYZE; "
        + "CREATE VIEW v AS SELECT 1 AS a";

    public static TheoryData<string, string> ForbiddenWrites =>
        new()
        {
            { "ATTACH 'other.db' AS o", SqlErrors.Standard.AttachNotAllowed },
            { "ATTACH ':memory:' AS o", SqlErrors.Standard.AttachNotAllowed },
            { "DETACH main", SqlErrors.Standard.AttachNotAllowed },
            { "SAVEPOINT graft_s", SqlErrors.Standard.ReservedSavepoint },
            { "RELEASE graft_entry", SqlErrors.Standard.ReservedSavepoint },
            { "ROLLBACK TO graft_entry", SqlErrors.Standard.ReservedSavepoint },
            { "SELECT * FROM _graft_row", SqlErrors.Standard.ReservedName },
            { "SELECT * FROM _GRAFT_Setting", SqlErrors.Standard.ReservedName },
            { "DELETE FROM _graft_row", SqlErrors.Standard.ReservedName },
            { "INSERT INTO _graft_setting VALUES ('applied', 9)", SqlErrors.Standard.ReservedName },
            { "UPDATE _graft_setting SET value=0", SqlErrors.Standard.ReservedName },
            { "DROP TABLE _graft_row", SqlErrors.Standard.ReservedName },
            { "ALTER TABLE _graft_row RENAME TO mine", SqlErrors.Standard.ReservedName },
            { "ALTER TABLE _graft_row ADD COLUMN x", SqlErrors.Standard.ReservedName },
            { "ALTER TABLE _graft_row DROP COLUMN value", SqlErrors.Standard.ReservedName },
            { "ALTER TABLE _graft_load DROP COLUMN bytes", SqlErrors.Standard.ReservedName },
            { "ALTER TABLE _graft_row RENAME COLUMN value TO x", SqlErrors.Standard.ReservedName },
            { "CREATE TABLE _graft_x(a)", SqlErrors.Standard.ReservedName },
            { "CREATE VIEW _graft_x AS SELECT 1", SqlErrors.Standard.ReservedName },
            { "CREATE INDEX x ON _graft_setting(value)", SqlErrors.Standard.ReservedName },
            { "CREATE INDEX _graft_x ON t(a)", SqlErrors.Standard.ReservedName },
            { "CREATE TRIGGER x AFTER INSERT ON _graft_row BEGIN SELECT 1; END", SqlErrors.Standard.ReservedName },
            { "CREATE TRIGGER _graft_x AFTER INSERT ON t BEGIN SELECT 1; END", SqlErrors.Standard.ReservedName },
            { "CREATE VIRTUAL TABLE _graft_f USING fts5(a)", SqlErrors.Standard.ReservedName },
            { "CREATE VIRTUAL TABLE _graft USING fts5(a)", SqlErrors.Standard.ReservedName },
            { "SELECT value FROM t, (SELECT * FROM _graft_setting)", SqlErrors.Standard.ReservedName },
            { "EXPLAIN SELECT 1", SqlErrors.Standard.ExplainInWrite },
        };

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(ForbiddenWrites))]
    [InlineData(
        "SELECT load_extension('x')",
        "load_extension isn't allowed because all nodes must run the same code; "
            + "use an extension that is built into SQLite"
    )]
    [InlineData(
        "SELECT fts3_tokenizer('simple')",
        "fts3_tokenizer isn't allowed because all nodes must run the same code; "
            + "use an extension that is built into SQLite"
    )]
    [InlineData("CREATE VIRTUAL TABLE d USING dbstat", "the module dbstat isn't allowed because it reads one node's")]
    [InlineData("PRAGMA temp.user_version=1", "PRAGMA temp.user_version isn't allowed here: ")]
    [InlineData("PRAGMA integrity_check", "PRAGMA integrity_check isn't allowed here: ")]
    [InlineData("PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys=OFF lasts for one request")]
    [InlineData("PRAGMA recursive_triggers=ON", "PRAGMA recursive_triggers=ON lasts for one request")]
    [InlineData("PRAGMA /**/ secure_delete=ON", "PRAGMA secure_delete isn't allowed here: ")]
    [InlineData("PRAGMA ignore_check_constraints=ON", "PRAGMA ignore_check_constraints isn't allowed here: ")]
    [InlineData("PRAGMA case_sensitive_like=ON", "PRAGMA case_sensitive_like isn't allowed here: ")]
    [InlineData("PRAGMA data_version", "PRAGMA data_version isn't allowed here: ")]
    [InlineData("PRAGMA main.data_version", "PRAGMA data_version isn't allowed here: ")]
    [InlineData("SELECT * FROM pragma_data_version", "PRAGMA data_version isn't allowed here: ")]
    public async Task A_forbidden_statement_fails_with_Grafts_message(string sql, string message)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Tables);
        UInt128 before = await database.DigestAsync();
        SqlFailure failure = Assert.IsType<SqlFailure>(Assert.Single((await database.ExecuteAsync(sql)).Results));
        Assert.StartsWith(message, failure.Message, StringComparison.Ordinal);
        Assert.Equal(ResultCode.Authorization, failure.Code);
        Assert.Equal(before, await database.DigestAsync());

        // The writer still works, and the rejection left no state.
        Assert.Equal("changed 1 last 2", TestDatabase.Text(await database.ExecuteAsync("INSERT INTO t VALUES (2)")));
    }

    /// <summary>
    /// SQLite 3.35 reads the rowid from an uninitialized register, so the result differed between nodes or the process
    /// crashed.
    /// </summary>
    [Theory]
    [InlineData("INSERT INTO w(a) VALUES (1) RETURNING rowid")]
    [InlineData("INSERT INTO w VALUES (1, 2) RETURNING a, \"_RowId_\" + 1, b")]
    [InlineData("SELECT 1; UPDATE w SET a=5 FROM t RETURNING (SELECT max(a) FROM t), oid")]
    public async Task ARowidOfAViewIsntReturnedAsync(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            Tables + "; CREATE TABLE u(a, b); INSERT INTO u VALUES (1, 2); CREATE VIEW w AS SELECT a, b FROM u"
        );
        await database.ExecuteAsync(
            "CREATE TRIGGER i INSTEAD OF INSERT ON w BEGIN INSERT INTO u VALUES (new.a, new.b); END"
        );
        await database.ExecuteAsync("CREATE TRIGGER c INSTEAD OF UPDATE ON w BEGIN UPDATE u SET a=new.a; END");

        Assert.Matches(
            $"^({SqlErrors.Standard.ViewRowId}|no such column: (rowid|oid))$",
            (await database.ExecuteAsync(sql)).FirstFailure!.Message
        );

        Assert.Equal(
            "1",
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO w(a) SELECT rowid FROM t RETURNING a"))
        );
        Assert.Equal(
            "3",
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO u(a) VALUES (1) RETURNING rowid"))
        );
    }

    /// <summary>
    /// SQLite 3.35 dereferences a null pointer on the first of these, which crashed all nodes, again on each restart.
    /// The pattern must be detected in the SQL text.
    /// </summary>
    [Theory]
    [InlineData("; /* none */ ;UPDATE u SET (a, b)=(SELECT 1, 2) FROM w")]
    [InlineData("UPDATE u SET (a, b)=(SELECT 1, 2 FROM (SELECT u.a AS x FROM t LIMIT 3) s JOIN u AS o ON 1) FROM w")]
    [InlineData(
        "SELECT 1; WITH c AS (SELECT 1) UPDATE u SET b=1, (a)=((SELECT 1 FROM (SELECT u.a FROM t GROUP BY 1), t)) "
            + "FROM w, c WHERE w.a=1"
    )]
    [InlineData("CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; UPDATE u SET (a, b)=(SELECT 1, 2) FROM w; END")]
    public async Task A_row_value_subquery_in_update_from_is_rejected(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            Tables
                + "; CREATE TABLE u(a, b); INSERT INTO u VALUES (1, 2); "
                + "CREATE VIEW w AS SELECT a FROM u UNION ALL SELECT a FROM t"
        );

        Assert.Equal(SqlErrors.Standard.RowValueUpdateFrom, (await database.ExecuteAsync(sql)).Refusal?.Message);

        Assert.Equal(
            "changed 1 last 0",
            TestDatabase.Text(
                await database.ExecuteAsync("UPDATE u SET (a, b)=(SELECT 3, 4 FROM t) WHERE a IN (SELECT a FROM w)")
            )
        );
        Assert.Equal(
            "changed 1 last 0",
            TestDatabase.Text(await database.ExecuteAsync("UPDATE u SET (a, b)=(s.x, 5) FROM (SELECT 7 AS x FROM t) s"))
        );
        Assert.Equal("7|5", await database.RowsAsync("SELECT * FROM u"));
    }

    [Theory]
    [InlineData("VACUUM INTO '/tmp/copy.db'")]
    [InlineData("SELECT 1; VACUUM")]
    [InlineData("VACUUM main")]
    public async Task AVacuumOfAnyOtherKindIsRefusedAsync(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Equal(SqlErrors.Standard.VacuumNotAlone, (await database.ExecuteAsync(sql)).FirstFailure!.Message);
    }

    [Theory]
    [InlineData("UPDATE sqlite_master SET sql=''", "table sqlite_master may not be modified")]
    [InlineData("DELETE FROM sqlite_schema", "table sqlite_master may not be modified")]
    [InlineData("DELETE FROM f_data", "table f_data may not be modified")]
    [InlineData("CREATE TABLE sqlite_x(a)", "object name reserved for internal use: sqlite_x")]
    public async Task Sqlite_protects_its_own_tables(string sql, string message)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Tables);
        Assert.Equal(message, (await database.ExecuteAsync(sql)).FirstFailure!.Message);
    }

    /// <summary>
    /// After a VACUUM, SQLite 3.35 forgot which tables are shadow tables. Later versions reject these statements
    /// themselves, before or after Graft's check.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("DELETE FROM f_data", "f_data")]
    [InlineData("UPDATE F_CONTENT SET c0=1", "f_content")]
    [InlineData("DROP TABLE f_idx", "f_idx")]
    [InlineData("ALTER TABLE f_config RENAME TO x", "f_config")]
    [InlineData("INSERT INTO f_content VALUES (1, 'x')", "f_content")]
    [InlineData("DELETE FROM g_segdir", "g_segdir")]
    [InlineData("DELETE FROM r_node", "r_node")]
    [InlineData("UPDATE r_rowid SET nodeno=7", "r_rowid")]
    public async Task Shadow_tables_stay_protected_after_a_vacuum(string sql, string table)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            Tables
                + "; CREATE VIRTUAL TABLE g USING fts4(x); CREATE VIRTUAL TABLE r USING rtree(id, a, b); "
                + "CREATE TABLE f_notes(a); INSERT INTO f VALUES ('a')"
        );
        await database.ExecuteAsync("VACUUM");
        Assert.Matches(
            $"(?i)^table {table} may not be (modified|dropped|altered)",
            (await database.ExecuteAsync(sql)).FirstFailure!.Message
        );
        await database.ReopenAsync();
        Assert.Matches(
            $"(?i)^table {table} may not be (modified|dropped|altered)",
            (await database.ExecuteAsync(sql)).FirstFailure!.Message
        );
        Assert.Null(
            (
                await database.ExecuteAsync(
                    "INSERT INTO f_notes VALUES (1); INSERT INTO f VALUES ('b'); INSERT INTO g VALUES ('c'); "
                        + "INSERT INTO r VALUES (1, 2, 3); ALTER TABLE f RENAME TO h; DROP TABLE h"
                )
            ).FirstFailure
        );
    }

    [Theory]
    [InlineData("ALTER TABLE t RENAME TO _graft_t")]
    [InlineData("ALTER TABLE t RENAME TO _GRAFT_T")]
    public async Task A_rename_to_a_reserved_name_rolls_back_the_request(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Tables);
        SqlAnswer answer = await database.ExecuteAsync($"INSERT INTO t VALUES (7); {sql}");
        Assert.StartsWith(SqlErrors.Standard.ReservedName, answer.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task Triggers_and_views_cannot_access_internal_tables()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Tables);
        await database.ExecuteAsync(
            "CREATE TRIGGER tr AFTER INSERT ON t BEGIN DELETE FROM _graft_row; END; "
                + "CREATE VIEW w AS SELECT * FROM _graft_row"
        );
        Assert.Equal(
            SqlErrors.Standard.ReservedName,
            (await database.ExecuteAsync("INSERT INTO t VALUES (2)")).FirstFailure?.Message
        );
        Assert.Equal(
            SqlErrors.Standard.ReservedName,
            (await database.ExecuteAsync("SELECT * FROM w")).FirstFailure?.Message
        );
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("PRAGMA user_version=7; PRAGMA user_version; PRAGMA application_id=8; PRAGMA application_id")]
    [InlineData(
        "PRAGMA table_info(t); PRAGMA table_xinfo(t); PRAGMA index_list(t); PRAGMA foreign_key_list(t); "
            + "PRAGMA foreign_key_check; PRAGMA page_size"
    )]
    [InlineData("SELECT name FROM pragma_table_info('t'); SELECT * FROM pragma_index_list('t')")]
    [InlineData(
        "SELECT name, rootpage FROM sqlite_master WHERE name='t'; DELETE FROM sqlite_stat1; "
            + "SELECT * FROM json_each('[1]')"
    )]
    [InlineData(
        "CREATE TABLE graft_x(a); CREATE TABLE agraft_(a); DROP TABLE graft_x; ALTER TABLE t RENAME TO tt; "
            + "SELECT '_graft_row'"
    )]
    [InlineData(
        "CREATE VIRTUAL TABLE r USING rtree(id, a, b); CREATE VIRTUAL TABLE r32 USING rtree_i32(id, a, b); CREATE "
            + "VIRTUAL TABLE f3 USING fts3(a); CREATE VIRTUAL TABLE aux USING fts4aux(f3); SELECT * FROM aux"
    )]
    [InlineData(
        "BEGIN; SELECT 1; END; BEGIN EXCLUSIVE; COMMIT TRANSACTION; REINDEX; ANALYZE; ANALYZE t; "
            + "INSERT INTO f VALUES ('a'); SELECT * FROM f WHERE f MATCH 'a'"
    )]
    [InlineData("SELECT 'attach', 'vacuum', 'pragma journal_mode' -- ATTACH\n; ; /* SAVEPOINT */")]
    public async Task Statements_that_resemble_forbidden_ones_are_allowed(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Tables);
        SqlAnswer answer = await database.ExecuteAsync(sql);
        Assert.Null(answer.FirstFailure);
    }

    [Fact]
    public async Task Virtual_tables_work_after_a_reopen()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            Tables + "; CREATE VIRTUAL TABLE g USING fts4(x); CREATE VIRTUAL TABLE r USING rtree(id, a, b)"
        );
        foreach (
            string sql in new[]
            {
                "DELETE FROM f WHERE rowid=5",
                "UPDATE g SET x=1",
                "INSERT INTO r VALUES (1, 2, 3)",
                "INSERT INTO f(f) VALUES ('rebuild')",
                "SELECT * FROM f WHERE f MATCH 'a'",
            }
        )
        {
            await database.ReopenAsync();
            Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);
        }
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task Too_many_schema_objects_are_rejected()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string views = string.Concat(Enumerable.Range(0, 1001).Select(static i => $"CREATE VIEW v{i} AS SELECT 1;"));
        SqlAnswer answer = (
            await database.ExecuteAsync(TestDatabase.Request(views) with { StepBudget = SqlRequest.StepBudgetMax })
        )[0];
        Assert.Equal(SqlErrors.Standard.TooManyObjects, answer.Refusal?.Message);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE type='view'"));
    }

    public static TheoryData<string, string, int> ForbiddenQueries =>
        new()
        {
            { "ATTACH 'x' AS y", SqlErrors.Standard.AttachNotAllowed, ResultCode.Authorization },
            { "SELECT * FROM _graft_row", SqlErrors.Standard.ReservedName, ResultCode.Authorization },
            { "CREATE TEMP TABLE q(a)", QueryErrors.ReadOnly, ResultCode.ReadOnly },
        };

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(ForbiddenQueries))]
    [InlineData("INSERT INTO t VALUES (1)", QueryErrors.ReadOnly, ResultCode.ReadOnly)]
    [InlineData("CREATE TABLE q(a)", QueryErrors.ReadOnly, ResultCode.ReadOnly)]
    [InlineData("DELETE FROM t RETURNING a", QueryErrors.ReadOnly, ResultCode.ReadOnly)]
    [InlineData("ALTER TABLE t ALTER COLUMN a TO a TEXT", QueryErrors.ReadOnly, ResultCode.ReadOnly)]
    [InlineData(
        "CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; END",
        QueryErrors.ReadOnly,
        ResultCode.ReadOnly
    )]
    [InlineData("ANALYZE", QueryErrors.ReadOnly, ResultCode.ReadOnly)]
    [InlineData("VACUUM", "", ResultCode.Error)]
    [InlineData("VACUUM INTO '/tmp/graft-copy.db'", "", ResultCode.Error)]
    [InlineData("PRAGMA query_only=OFF", "PRAGMA query_only isn't allowed here", ResultCode.Authorization)]
    [InlineData("PRAGMA user_version=3", QueryErrors.ReadOnly, ResultCode.ReadOnly)]
    [InlineData("PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys isn't allowed here", ResultCode.Authorization)]
    [InlineData(
        "SELECT * FROM pragma_soft_heap_limit",
        "PRAGMA soft_heap_limit isn't allowed here",
        ResultCode.Authorization
    )]
    [InlineData("BEGIN", "transaction statements are not allowed in a query", ResultCode.Authorization)]
    [InlineData("COMMIT", "transaction statements are not allowed in a query", ResultCode.Authorization)]
    [InlineData("SAVEPOINT s", "transaction statements are not allowed in a query", ResultCode.Authorization)]
    [InlineData("SELECT load_extension('x')", "load_extension isn't allowed", ResultCode.Authorization)]
    public async Task A_query_cannot_write_or_read_internal_state(string sql, string message, int code)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Tables);
        SqlFailure? failure = (await database.QueryAsync(sql)).FirstFailure;
        Assert.NotNull(failure);
        Assert.StartsWith(message, failure.Message, StringComparison.Ordinal);
        Assert.Equal(code, ResultCode.Primary(failure.Code));
        Assert.Equal("1", await database.RowsAsync("SELECT a FROM t"));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(
        "PRAGMA page_count; PRAGMA freelist_count; PRAGMA page_size; PRAGMA integrity_check; PRAGMA quick_check; "
            + "PRAGMA compile_options; PRAGMA function_list; PRAGMA module_list"
    )]
    [InlineData(
        "EXPLAIN SELECT 1; EXPLAIN QUERY PLAN SELECT * FROM t; SELECT random(), datetime('now'); "
            + "SELECT * FROM f WHERE f MATCH 'x'; SELECT * FROM pragma_page_count"
    )]
    [InlineData("SELECT rootpage FROM sqlite_master; PRAGMA user_version; PRAGMA table_info(t)")]
    // Queries that ORMs send when they connect.
    [InlineData("PRAGMA foreign_keys=ON; PRAGMA foreign_keys(1); PRAGMA main.foreign_keys = 'yes'")]
    [InlineData(
        "PRAGMA read_uncommitted; PRAGMA foreign_keys; PRAGMA recursive_triggers; PRAGMA synchronous; "
            + "PRAGMA journal_mode; PRAGMA cache_size; PRAGMA busy_timeout"
    )]
    public async Task A_query_may_read_node_local_information(string sql)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Tables);
        Assert.Null((await database.QueryAsync(sql)).FirstFailure);
    }

    /// <summary>A cached query was prepared against the table's old columns.</summary>
    [Fact]
    public async Task A_cached_query_follows_schema_changes()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        Assert.Equal("1", await database.RowsAsync("SELECT * FROM t"));
        await database.ExecuteAsync("ALTER TABLE t ADD COLUMN b DEFAULT 2");
        Assert.Equal("1|2", await database.RowsAsync("SELECT * FROM t"));
        await database.ExecuteAsync("ALTER TABLE t DROP COLUMN a");
        Assert.Equal("2", await database.RowsAsync("SELECT * FROM t"));
    }

    [Fact]
    public async Task Automerge_is_rejected_but_an_ordinary_stat_table_is_writable()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE VIRTUAL TABLE f USING fts4(x); CREATE TABLE other_stat(id INTEGER PRIMARY KEY)"
        );
        Assert.StartsWith(
            "refused 1: the FTS4 option automerge",
            TestDatabase.Text(await database.ExecuteAsync("INSERT INTO f(f) VALUES ('automerge=4')")),
            StringComparison.Ordinal
        );
        Assert.Null(
            (
                await database.ExecuteAsync(
                    "INSERT INTO other_stat VALUES (2); INSERT INTO f VALUES ('one'), ('two'), ('three'); "
                        + "INSERT INTO f(f) VALUES ('merge=1,2')"
                )
            ).FirstFailure
        );
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task ALongTextOfManyStatementsIsNotCopiedForEachOfThemAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string text =
            "CREATE TABLE t(a);"
            + string.Concat(Enumerable.Range(0, 20_000).Select(static i => $"INSERT INTO t VALUES({i});"))
            + "/* the end */";
        SqlAnswer answer = (await database.ExecuteAsync(TestDatabase.Request(text) with { AnswerBytesMax = 1 << 20 }))[
            0
        ];
        Assert.Null(answer.FirstFailure);
        Assert.Equal(20_001, answer.Results.Count);
        Assert.Equal("20000|199990000", await database.RowsAsync("SELECT count(*), sum(a) FROM t"));
    }

    [Fact]
    public async Task ARequestOfManyRollbacksEndsSoonAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE t(a PRIMARY KEY); INSERT INTO t VALUES (1)");
        SqlAnswer answer = (
            await database.ExecuteAsync(
                new SqlRequest([
                    .. Enumerable
                        .Range(0, 20_000)
                        .Select(static _ => new SqlStatement("INSERT OR ROLLBACK INTO t VALUES (1)")),
                ])
            )
        )[0];
        Assert.Contains("more than 16 statements", answer.Refusal!.Message, StringComparison.Ordinal);
        Assert.Equal("1", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public void The_requested_step_budget_is_capped()
    {
        byte[] command = SqlWire.Encode(TestDatabase.Request("SELECT 1") with { StepBudget = long.MaxValue });
        SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body);
        Assert.Equal(SqlRequest.StepBudgetMax, SqlCommandCodec.ReadHead(body, out _).StepBudget);
    }

    [Fact]
    public async Task Rows_that_violate_a_constraint_are_not_treated_as_corruption()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync();
        await using TestDatabase second = await TestDatabase.OpenAsync();
        await first.ExecuteAsync(
            "CREATE TABLE u(a); CREATE TABLE t(a, CHECK (total_changes() > 0)); INSERT INTO u VALUES (1); "
                + "INSERT INTO t VALUES (1)"
        );
        await second.RestoreAsync(await first.ImageAsync(), 1);
        Assert.Equal(await first.DigestAsync(), await second.DigestAsync());
        Assert.Equal(275, (await second.ExecuteAsync("INSERT INTO t(a) VALUES (2)")).FirstFailure!.Code);
    }
}
