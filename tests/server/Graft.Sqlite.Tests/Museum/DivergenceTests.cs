namespace Graft.Sqlite.Tests;

/// <summary>
/// Covers SQL that makes other systems' replicas diverge or changes meaning there. All Graft nodes must agree with each
/// other, and with plain SQLite given the same time and random seed.
/// </summary>
public sealed class DivergenceTests
{
    private const string Many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20) ";

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("randomblob(8+8)")]
    [InlineData("random ()")]
    [InlineData("random/**/()")]
    [InlineData("\"random\"()")]
    [InlineData("abs(random()) % 1000")]
    [InlineData("strftime('%f')")]
    [InlineData("julianday()")]
    [InlineData("julianday('n'||'ow')")]
    [InlineData("julianday(lower('NOW'))")]
    [InlineData("strftime('%s')")]
    [InlineData("CURRENT_TIMESTAMP")]
    [InlineData("CURRENT_TIME || CURRENT_DATE")]
    [InlineData("datetime('now', '+1 day', 'start of month')")]
    [InlineData("(SELECT group_concat(x) FROM (SELECT random() AS x UNION ALL SELECT random()))")]
    [InlineData("CASE WHEN 1 IS NOT 2 THEN random() END")]
    [InlineData("hex(randomblob(random() & 15))")]
    public async Task Randomness_and_time_come_from_the_entry(string expression) =>
        await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(id INTEGER PRIMARY KEY, x)",
            $"INSERT INTO t(x) VALUES ({expression}), ({expression})",
            $"UPDATE t SET x={expression} WHERE id=1",
            $"INSERT INTO t(x) SELECT {expression} FROM t RETURNING *",
            $"{Many} INSERT INTO t(x) SELECT {expression} FROM n",
            $"WITH c(r) AS (SELECT {expression}) INSERT INTO t(x) SELECT r FROM c",
            $"INSERT INTO t VALUES (1, 0) ON CONFLICT(id) DO UPDATE SET x={expression} RETURNING x",
            $"SELECT {expression}, x FROM t ORDER BY id"
        );

    [Fact] // includes double-quoted strings, off by default in the bundled build
    public async Task Modern_sql_features_behave_as_in_sqlite()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(id INTEGER PRIMARY KEY, doc TEXT NOT NULL, at INT DEFAULT (unixepoch())) STRICT; "
                + "CREATE TABLE u(id INT, CHECK (id IS NOT \"none\"))",
            "INSERT INTO t(doc) VALUES ('{\"a\":[1,2]}'), (json_set('{}', '$.a', unixepoch('now', '+1 day')))",
            "INSERT INTO t(id, doc) VALUES (3, x'00')",
            "SELECT doc ->> '$.a', at > 0, concat(\"text\", floor(2.5), sqrt(4)) FROM u RIGHT JOIN t ON u.id = t.id "
                + "ORDER BY t.id LIMIT 1",
            "SELECT jsonb_patch(jsonb('{\"a\":1}'), '{\"b\":2}') ->> 'b'"
        );
        Assert.Equal("error 3091: cannot store BLOB value in TEXT column t.doc", answers[2]);
        Assert.Equal("'[1,2]'|1|'text2.02.0'", answers[3]);
        Assert.Equal("2", answers[4]);
    }

    /// <summary>The first bytes of the result are random per process (aLocaleHdr in SQLite's fts5_main.c).</summary>
    [Fact]
    public async Task A_text_with_a_locale_goes_into_a_full_text_index_and_nowhere_else()
    {
        const string Marked = "fts5_locale('en_US', 'a word')";
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync(
            "CREATE TABLE t(x); CREATE VIRTUAL TABLE f USING fts5(x, locale=1);"
                + "CREATE VIRTUAL TABLE g USING fts4(x)"
        );

        SqlAnswer stored = await database.ExecuteAsync($"INSERT INTO t VALUES ({Marked})");
        SqlAnswer updated = await database.ExecuteAsync($"UPDATE t SET x=hex({Marked})");
        SqlAnswer told = await database.ExecuteAsync($"SELECT {Marked}");
        SqlAnswer other = await database.ExecuteAsync($"INSERT INTO g VALUES ({Marked})");
        SqlAnswer returned = await database.ExecuteAsync($"INSERT INTO f VALUES ('other') RETURNING {Marked}");
        SqlAnswer indexed = await database.ExecuteAsync($"INSERT INTO f VALUES ({Marked})");

        Assert.All([stored, updated, told, other, returned], static answer =>
            Assert.Contains("differs between nodes", answer.FirstFailure!.Message, StringComparison.Ordinal)
        );
        Assert.Null(indexed.FirstFailure);
        Assert.Equal(
            "'a word'|'en_US'",
            await database.RowsAsync("SELECT x, fts5_get_locale(f, 0) FROM f WHERE f MATCH 'word'")
        );
    }

    [Theory]
    [InlineData("VALUES (rtrim(fts5_locale('en', 'a'), 'x'))", false)]
    [InlineData("VALUES (fts5_locale('en', 'a') || 'x')", false)]
    [InlineData("VALUES ('x' || \"fts5_locale\"('en', 'a'))", false)]
    [InlineData("VALUES (hex((fts5_locale('en', 'a'))))", false)]
    [InlineData("VALUES (substr('x', 1, fts5_locale('en', 'a')))", false)]
    [InlineData("SELECT hex(x) FROM (SELECT fts5_locale('en', 'a') x)", false)]
    [InlineData("SELECT hex(x) FROM v", false)]
    [InlineData("SELECT x FROM v", false)]
    [InlineData("SELECT fts5_locale('en', 'a') FROM v WHERE 0", false)]
    [InlineData("SELECT fts5_locale('en', 'a') FROM sqlite_schema UNION SELECT x'80'", false)]
    [InlineData("SELECT fts5_locale('en', 'a') FROM sqlite_schema UNION ALL SELECT x'80' ORDER BY 1", false)]
    [InlineData("SELECT fts5_locale('en', 'a') FROM sqlite_schema UNION ALL SELECT 'b'", true)]
    [InlineData("VALUES (fts5_locale('', 'a')), (fts5_locale(NULL, NULL)), (fts5_locale('en', NULL))", true)]
    [InlineData("VALUES ('b'), (fts5_locale('en', 'a'))", true)]
    [InlineData("SELECT /* as it is */ fts5_locale('en', rtrim(name)) FROM sqlite_schema", true)]
    public async Task The_random_bytes_of_a_locale_are_never_stored(string rows, bool isTaken)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync(
            "CREATE VIRTUAL TABLE f USING fts5(x, locale=1); CREATE VIEW v AS SELECT fts5_locale('en', 'a') x"
        );

        SqlAnswer answer = await database.ExecuteAsync($"INSERT INTO f {rows}");

        Assert.Equal(isTaken, answer.FirstFailure is null);
        if (!isTaken)
        {
            Assert.Contains("differs between nodes", answer.FirstFailure!.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>SQLite prefixes the table name with the randomly generated name of the new file.</summary>
    [Fact]
    public async Task A_vacuum_fails_with_the_same_message_on_all_nodes()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a, b AS (RAISE(IGNORE)) STORED)");

        SqlAnswer answer = await database.ExecuteAsync("VACUUM");

        Assert.StartsWith(
            "table t has 1 columns but 2 values were supplied",
            answer.Refusal!.Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// SQLite makes the index write later, after its tables are gone, and then rejects the next savepoint.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("BEGIN; {0}; INSERT OR ROLLBACK INTO t SELECT a FROM t; COMMIT")]
    [InlineData("BEGIN; {0}; ROLLBACK")]
    [InlineData("{0}; SELECT missing")]
    [InlineData("{0}; INSERT INTO t VALUES (1)")]
    public async Task Nodes_continue_after_a_new_index_is_rolled_back(string sql)
    {
        const string Tree = "CREATE VIRTUAL TABLE fr USING rtree(a, b, c); INSERT INTO fr VALUES (1, 2, 3)";
        string[] texts =
        [
            .. ((string[])["fts3", "fts4", "fts5"]).Select(static module =>
                $"CREATE VIRTUAL TABLE f{module} USING {module}(a); INSERT INTO f{module} VALUES ('words')"
            ),
        ];
        string[] all = [.. texts, Tree, string.Join("; ", [.. texts, Tree, "INSERT INTO ffts4 VALUES ('more')"])];
        foreach (
            (SqlRules rules, string made) in TestDatabase.StatementRuleSets.SelectMany(_ => all, ValueTuple.Create)
        )
        {
            await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
                options with
                {
                    Rules = rules,
                }
            );
            await database.ExecuteAsync("CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1)");
            SqlRequest request = TestDatabase.Request(sql.Replace("{0}", made, StringComparison.Ordinal));
            bool isOne = !sql.StartsWith("BEGIN", StringComparison.Ordinal);

            await database.ExecuteAsync(request with { AllOrNothing = isOne });
            await database.ExecuteAsync("INSERT INTO t VALUES (2)");
            if (rules.TakesTransactions)
            {
                using TestTransaction transaction = await TestTransaction.BeginAsync(database, rules: rules);
                transaction.Execute($"SAVEPOINT s; {made}; ROLLBACK TO s; RELEASE s; UPDATE t SET a=3 WHERE a=2");
                Assert.DoesNotContain("refused", await transaction.CommitAsync(), StringComparison.Ordinal);
            }

            Assert.Equal(
                rules.TakesTransactions ? "1\n3" : "1\n2",
                await database.RowsAsync("SELECT a FROM t ORDER BY a")
            );
            Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name LIKE 'f%'"));
        }
    }

    /// <summary>The view's columns cannot be resolved, and SQLite reports that only once.</summary>
    [Fact]
    public async Task An_error_depends_on_nothing_that_a_connection_has_done_before()
    {
        const string Write = "UPDATE v SET a=1";
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(b); CREATE VIEW v AS SELECT 0.1 COLLATE missing AS a, b FROM t");

        string first = TestDatabase.Text(await database.ExecuteAsync(Write));
        string second = TestDatabase.Text(await database.ExecuteAsync(Write));
        await database.ReopenAsync();

        Assert.Contains("cannot modify v because it is a view", first, StringComparison.Ordinal);
        Assert.Equal(first, second);
        Assert.Equal(first, TestDatabase.Text(await database.ExecuteAsync(Write)));
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM v AS x FULL JOIN t"));
    }

    /// <summary>ALTER TABLE examines all views, and one of them may already have been queried.</summary>
    [Theory]
    [InlineData("DROP COLUMN b")]
    [InlineData("DROP COLUMN c")]
    [InlineData("RENAME COLUMN c TO d")]
    public async Task Alter_table_does_not_depend_on_earlier_reads(string change)
    {
        Assert.Equal(await AnswerAsync(isRead: false), await AnswerAsync(isRead: true));

        async Task<string> AnswerAsync(bool isRead)
        {
            await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
            await database.ExecuteAsync(
                "CREATE TABLE t(a, b, c); CREATE VIEW v AS SELECT 0.1 COLLATE missing AS a, b FROM t GROUP BY b;"
                    + "CREATE TRIGGER g INSTEAD OF DELETE ON v BEGIN SELECT 1; END"
            );
            await database.ReopenAsync();
            if (isRead)
            {
                await database.ExecuteAsync("SELECT b FROM v");
            }

            SqlAnswer answer = await database.ExecuteAsync($"ALTER TABLE t {change}");
            return $"{TestDatabase.Text(answer)}, {await database.RowsAsync("SELECT sql FROM sqlite_schema")}";
        }
    }

    [Theory] // computed by the C library: the last digit varies by library and CPU
    [InlineData("pow(2, 0.5)")]
    [InlineData("log(2, 10)")]
    [InlineData("sin(1)")]
    public async Task Platform_dependent_math_is_allowed_only_in_queries(string expression)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(x)");

        Assert.Contains(
            "last digits can differ between machines",
            (await database.ExecuteAsync($"INSERT INTO t VALUES ({expression})")).FirstFailure!.Message,
            StringComparison.Ordinal
        );
        Assert.Equal("1", await database.RowsAsync($"SELECT {expression} > 0"));
    }

    [Fact]
    public async Task A_bound_now_parameter_uses_the_entrys_time()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            [
                TestDatabase.Request("CREATE TABLE t(x)"),
                TestDatabase.Request(
                    "INSERT INTO t VALUES (datetime(?)), (hex(randomblob(?)))",
                    SqlValue.FromText("now"),
                    SqlValue.FromInteger(6)
                ),
                TestDatabase.Request("SELECT x FROM t WHERE rowid=1"),
            ]
        );
        Assert.Equal("'2026-01-02 03:04:07'", answers[2]);
    }

    [Fact]
    public async Task OrderByRandomChoosesTheSameRowsAsync()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(x)",
            $"{Many} INSERT INTO t SELECT i FROM n ORDER BY random()",
            "DELETE FROM t WHERE x IN (SELECT x FROM t ORDER BY random() LIMIT 4)",
            "SELECT group_concat(x) FROM t",
            "SELECT group_concat(x) FROM (SELECT x FROM t ORDER BY random())"
        );
        Assert.NotEqual(answers[3], answers[4]);
    }

    [Fact]
    public async Task DefaultsAreComputedForEachRowAsync()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(id INTEGER PRIMARY KEY, at DEFAULT CURRENT_TIMESTAMP, made DEFAULT (datetime('now')), r "
                + "DEFAULT (random()), b DEFAULT (randomblob(4)))",
            "INSERT INTO t(id) VALUES (1), (2)",
            "INSERT INTO t DEFAULT VALUES",
            "SELECT count(DISTINCT r), count(DISTINCT b), count(DISTINCT at), min(at)=min(made) FROM t"
        );
        Assert.Equal("3|3|2|1", answers[3]);
    }

    [Fact]
    public async Task TriggersAndViewsAreNotFrozenWhenTheyAreMadeAsync()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(id INTEGER PRIMARY KEY, r); CREATE TABLE log(at DEFAULT (strftime('%f')), r)",
            "CREATE TRIGGER tr AFTER INSERT ON t BEGIN UPDATE t SET r=random() WHERE id=new.id; "
                + "INSERT INTO log(r) SELECT r FROM t ORDER BY random(); END",
            "CREATE VIEW v AS SELECT random() AS r, datetime('now') AS at FROM t",
            "INSERT INTO t(id) VALUES (1), (2)",
            "INSERT INTO t(id) SELECT id + 2 FROM t",
            "SELECT count(DISTINCT r), count(*) FROM t",
            "SELECT * FROM v",
            "SELECT count(DISTINCT r)=count(*), min(at)<=max(at) FROM v"
        );
        Assert.Equal("4|4", answers[5]);
        Assert.Equal("1|1", answers[7]);
    }

    [Fact]
    public async Task Insert_from_select_generates_random_values_for_each_row()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(r, b)",
            $"{Many} INSERT INTO t SELECT random(), randomblob(8) FROM n",
            "SELECT count(DISTINCT r), count(DISTINCT b) FROM t"
        );
        Assert.Equal("20|20", answers[2]);
    }

    [Fact]
    public async Task EveryStatementOfATextIsRunAsync()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(x)",
            "INSERT INTO t VALUES (random()); INSERT INTO t VALUES (date('now')); ; /* c */ INSERT INTO t VALUES (3);",
            "SELECT count(*) FROM t"
        );
        Assert.Equal("3", answers[2]);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE TABLE g(a, b AS (random()))")]
    [InlineData("CREATE INDEX i ON t(random())")]
    [InlineData("CREATE INDEX i ON t(a) WHERE random() > 0")]
    [InlineData("CREATE TABLE g(a, b AS (randomblob(4)) STORED)")]
    [InlineData("CREATE INDEX i ON t(total_changes())")]
    [InlineData("CREATE INDEX i ON t(changes())")]
    public async Task Indexes_and_generated_columns_reject_nondeterminism(string sql)
    {
        string[] answers = await Agreement.OfAsync(ReplicationMode.Statements, "CREATE TABLE t(a)", sql);
        Assert.Contains("non-deterministic", answers[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task NowInAnIndexIsRefusedWhenARowIsWrittenAsync()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(a, CHECK (random() <> 5)); CREATE INDEX i ON t(datetime(a))",
            "INSERT INTO t VALUES ('now')",
            "INSERT INTO t VALUES ('2001-01-01')",
            "SELECT count(*) FROM t"
        );
        Assert.StartsWith("error", answers[1], StringComparison.Ordinal);
        Assert.Equal("1", answers[3]);
    }

    [Fact]
    public async Task LocalTimeIsUtcOnEachMachineAsync()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(a, b DEFAULT (datetime('now', 'localtime')), c); CREATE TRIGGER r AFTER INSERT ON t "
                + "BEGIN UPDATE t SET c=strftime('%s', 'now', 'localtime') WHERE rowid=new.rowid; END",
            "INSERT INTO t(a) VALUES (datetime('now'))",
            "SELECT a=b, c=strftime('%s', a) FROM t",
            "SELECT datetime('2001-07-03 12:34:56', 'localtime'), datetime('1900-02-03 23:59:59', 'utc'), "
                + "strftime('%f', 2453000.987654321, 'localtime')=strftime('%f', 2453000.987654321)"
        );
        Assert.Equal("1|1", answers[2]);
        Assert.Equal("'2001-07-03 12:34:56'|'1900-02-03 23:59:59'|1", answers[3]);
    }

    [Fact]
    public async Task Connection_state_is_reset_for_each_request()
    {
        const string State = "SELECT changes(), total_changes(), last_insert_rowid()";
        string[] answers = await Agreement.OfItemsAsync(
            ReplicationMode.Statements,
            State,
            "CREATE TABLE t(id INTEGER PRIMARY KEY, x DEFAULT (changes() || '/' || total_changes() || '/' || "
                + "last_insert_rowid()))",
            $"INSERT INTO t(id) VALUES (7), (9); {State}; UPDATE t SET x=total_changes(); {State}",
            State,
            $"INSERT INTO t(id) VALUES (11); INSERT INTO t(id) VALUES (11); {State}",
            "INSERT INTO t(id) SELECT 20 + changes() + total_changes() + last_insert_rowid()",
            "SELECT id, x FROM t ORDER BY id"
        );
        Assert.Equal("0|0|0", answers[0]);
        Assert.Equal("changed 2 last 9\n2|2|9\nchanged 2 last 9\n2|4|9", answers[2]);
        Assert.Equal("0|0|0", answers[3]);
        Assert.EndsWith("\n0|1|11", answers[4], StringComparison.Ordinal);
        Assert.EndsWith("20|'0/0/0'", answers[6], StringComparison.Ordinal);
    }

    /// <summary>
    /// A timeout measured by each node's own clock would leave different rows on each. Step counts are exactly the same
    /// everywhere.
    /// </summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task ABudgetEndsTheSameStatementsOnEveryNodeAsync()
    {
        var script = new List<SqlRequest>
        {
            TestDatabase.Request("CREATE TABLE t(x)"),
            TestDatabase.Request("CREATE INDEX ti ON t(x)"),
        };
        for (int i = 0; i < 30; i++)
        {
            script.Add(
                TestDatabase.Request(
                    $"{Many.Replace("20", $"{30 + (i * 2)}", StringComparison.Ordinal)} INSERT INTO t SELECT i FROM n"
                ) with
                {
                    StepBudget = 1000,
                }
            );
            script.Add(
                TestDatabase.Request(
                    $"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {100 + (i * 50)}) "
                        + "SELECT count(*) FROM n"
                ) with
                {
                    StepBudget = 10_000,
                }
            );
        }

        script.Add(TestDatabase.Request("SELECT count(*) FROM t"));
        string[] answers = await Agreement.OfAsync(ReplicationMode.Statements, [.. script]);
        Assert.Contains(answers, static answer => answer.StartsWith("refused", StringComparison.Ordinal));
        Assert.Contains(answers, static answer =>
            answer.StartsWith("changed", StringComparison.Ordinal)
            && !answer.StartsWith("changed 0", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task AllOrNothingHoldsWhenAStatementCannotBePreparedAsync()
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            [
                TestDatabase.Request("CREATE TABLE t(x)"),
                TestDatabase.Request(
                    "INSERT INTO t VALUES (1); INSERT INTO missing VALUES (1); INSERT INTO t VALUES (2)"
                ) with
                {
                    AllOrNothing = true,
                },
                TestDatabase.Request("INSERT INTO t VALUES (3); SELEKT; INSERT INTO t VALUES (4)") with
                {
                    AllOrNothing = true,
                },
                TestDatabase.Request("SELECT count(*) FROM t"),
            ]
        );
        Assert.Equal("0", answers[3]);
    }

    [Fact]
    public async Task Autoincrement_continues_from_its_last_value()
    {
        string[] answers = await Agreement.OfItemsAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, x UNIQUE)",
            "INSERT INTO t(x) VALUES (1), (2); DELETE FROM t",
            "INSERT INTO t(x) VALUES (3); INSERT INTO t(x) VALUES (3); INSERT OR REPLACE INTO t(x) VALUES (3)",
            "BEGIN; INSERT INTO t(x) VALUES (4); ROLLBACK; INSERT INTO t(x) VALUES (5)",
            "SELECT id, x FROM t; SELECT * FROM sqlite_sequence",
            "UPDATE sqlite_sequence SET seq=9223372036854775807",
            "INSERT INTO t(x) VALUES (random())",
            "SELECT count(*) FROM t"
        );
        Assert.Equal("error 13: database or disk is full", answers[6]);
        Assert.Equal("2", answers[7]);
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("INSERT INTO t(rowid, x) VALUES (9223372036854775807, 1)")]
    [InlineData(
        "INSERT INTO t(rowid, x) VALUES (9223372036854775806, 1); INSERT INTO t(x) VALUES (2); "
            + "INSERT INTO t(x) VALUES (3)"
    )]
    [InlineData("INSERT INTO t(x) VALUES (1); UPDATE t SET rowid=9223372036854775807")]
    [InlineData("REPLACE INTO a(id) VALUES (9223372036854775807)")]
    [InlineData("INSERT INTO fires VALUES (1)")]
    [InlineData("INSERT INTO f4(docid, x) VALUES (9223372036854775807, 'a')")]
    [InlineData("INSERT INTO f5(rowid, x) VALUES (9223372036854775807, 'a')")]
    [InlineData("INSERT INTO r VALUES (9223372036854775807, 1, 2)")]
    [InlineData("INSERT INTO t(rowid, x) SELECT 9223372036854775806 + value, value FROM json_each('[0, 1]')")]
    public async Task TheHighestRowidIsRefusedWhereverItComesFromAsync(string sql)
    {
        string[] answers = await Agreement.OfAsync(
            ReplicationMode.Statements,
            "CREATE TABLE t(x); CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE fires(x)",
            "CREATE TRIGGER tr AFTER INSERT ON fires BEGIN INSERT INTO t(rowid, x) VALUES "
                + "(9223372036854775807, 1); END",
            "CREATE VIRTUAL TABLE f4 USING fts4(x); CREATE VIRTUAL TABLE f5 USING fts5(x); "
                + "CREATE VIRTUAL TABLE r USING rtree(id, a, b)",
            sql,
            "SELECT (SELECT count(*) FROM t) + (SELECT count(*) FROM a) + (SELECT count(*) FROM f4) + (SELECT "
                + "count(*) FROM f5) + (SELECT count(*) FROM r)"
        );
        Assert.StartsWith("refused 19: the maximum rowid", answers[3], StringComparison.Ordinal);
        Assert.Equal("0", answers[4]);
    }
}
