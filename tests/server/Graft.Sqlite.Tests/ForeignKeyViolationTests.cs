namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests <c>PRAGMA foreign_keys=OFF</c> on a database with existing foreign key violations. A request may keep those
/// but must not add new ones.
/// </summary>
[Trait("Tier", "All")]
public sealed class ForeignKeyViolationTests
{
    private const string Schema = """
        CREATE TABLE parent(id INTEGER PRIMARY KEY);
        INSERT INTO parent VALUES (1), (2), (4);
        CREATE TABLE child(id INTEGER PRIMARY KEY, parent REFERENCES parent(id));
        CREATE TABLE other(id INTEGER PRIMARY KEY, parent REFERENCES parent);
        CREATE TABLE plain(parent REFERENCES parent(id));
        CREATE TABLE keyed(name TEXT, lang TEXT, parent REFERENCES parent, PRIMARY KEY(name, lang)) WITHOUT ROWID;
        """;

    private const string Rows = """
        INSERT INTO child VALUES (1, 1), (2, 2), (3, 99);
        INSERT INTO other VALUES (1, 1), (3, 1);
        INSERT INTO plain VALUES (1), (2), (98), (99);
        DELETE FROM plain WHERE parent=1;
        INSERT INTO keyed VALUES ('a', 'x', 1), ('b', 'x', 97), ('c', 'x', 2);
        """;

    [Theory]
    [InlineData("UPDATE child SET parent=1 WHERE id=3; DELETE FROM parent WHERE id=2")]
    [InlineData("UPDATE child SET parent=1 WHERE id=3; UPDATE child SET parent=99 WHERE id=2")]
    [InlineData("UPDATE child SET parent=1 WHERE id=3; UPDATE other SET parent=99 WHERE id=3")]
    [InlineData("UPDATE keyed SET parent=1 WHERE name='b'; UPDATE keyed SET parent=97 WHERE name='c'")]
    [InlineData("UPDATE plain SET parent=1 WHERE parent=98; UPDATE plain SET parent=98 WHERE parent=2")]
    [InlineData("DELETE FROM child WHERE id=3; INSERT INTO child VALUES (3, 1), (4, 5)")]
    [InlineData("ALTER TABLE child RENAME TO kid; UPDATE kid SET parent=1 WHERE id=3; DELETE FROM parent WHERE id=2")]
    [InlineData(
        "CREATE TABLE child2(id INTEGER PRIMARY KEY, parent REFERENCES parent(id)); INSERT INTO child2 SELECT id, "
            + "parent+2 FROM child; DROP TABLE child; ALTER TABLE child2 RENAME TO child"
    )]
    [InlineData("DROP TABLE parent; CREATE TABLE parent(id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1), (99)")]
    public async Task A_new_violation_is_rolled_back_even_if_the_request_fixes_another(string sql)
    {
        await using TestDatabase database = await OpenAsync();
        UInt128 before = await database.DigestAsync();

        SqlAnswer answer = await database.ExecuteAsync($"PRAGMA foreign_keys=OFF; {sql}; PRAGMA foreign_keys=ON");

        Assert.Contains("would reference missing rows", answer.FirstFailure?.Message, StringComparison.Ordinal);
        Assert.Equal(before, await database.DigestAsync());
    }

    [Theory]
    [InlineData("ALTER TABLE child RENAME TO kid")]
    [InlineData("ALTER TABLE parent RENAME TO elder")]
    [InlineData("ALTER TABLE child RENAME COLUMN parent TO elder")]
    [InlineData("ALTER TABLE keyed RENAME TO named; ALTER TABLE plain RENAME TO flat")]
    [InlineData("UPDATE child SET id=id+10; UPDATE keyed SET name=name || '!'")]
    [InlineData("UPDATE child SET parent=77 WHERE id=3")]
    [InlineData("DELETE FROM child; DELETE FROM parent WHERE id=4")]
    [InlineData(
        "CREATE TABLE child2(id INTEGER PRIMARY KEY, parent REFERENCES parent(id), extra); INSERT INTO child2(id, "
            + "parent) SELECT id, parent FROM child; DROP TABLE child; ALTER TABLE child2 RENAME TO child"
    )]
    [InlineData(
        "CREATE TABLE kid(number INTEGER PRIMARY KEY, elder REFERENCES parent(id)); INSERT INTO kid SELECT id, parent "
            + "FROM child; DROP TABLE child"
    )]
    [InlineData(
        "CREATE TABLE flat(x, parent REFERENCES parent(id)); INSERT INTO flat SELECT 0, parent FROM plain; DROP TABLE "
            + "plain; ALTER TABLE flat RENAME TO plain"
    )]
    [InlineData(
        "ALTER TABLE keyed RENAME TO old; CREATE TABLE keyed(id INTEGER PRIMARY KEY, name, parent REFERENCES parent); "
            + "INSERT INTO keyed(name, parent) SELECT name, parent FROM old; DROP TABLE old"
    )]
    [InlineData("DROP TABLE child; CREATE TABLE child(id INTEGER PRIMARY KEY, parent REFERENCES parent(id))")]
    public async Task Existing_violations_may_remain(string sql)
    {
        await using TestDatabase database = await OpenAsync();

        SqlAnswer answer = await database.ExecuteAsync($"PRAGMA foreign_keys=OFF; {sql}; PRAGMA foreign_keys=ON");

        Assert.Null(answer.Refusal ?? answer.FirstFailure);
    }

    /// <summary>The check of the affected rows must decide like the check of all tables in rule set 6.</summary>
    [Fact]
    public async Task Every_way_to_add_a_violation_is_found_without_checking_all_tables()
    {
        const string More = """
            CREATE TABLE code(id INTEGER PRIMARY KEY, name UNIQUE, tag UNIQUE, note);
            INSERT INTO code VALUES (1, 'a', 'x', ''), (2, 'b', 'y', '');
            CREATE TABLE "Named"(name REFERENCES CODE(NAME));
            INSERT INTO named VALUES ('a');
            CREATE TABLE doubled(n, twice AS (2 * n) UNIQUE);
            CREATE TABLE even(twice REFERENCES doubled(twice));
            INSERT INTO doubled VALUES (1); INSERT INTO even VALUES (2);
            CREATE TABLE slot(id INTEGER PRIMARY KEY, name UNIQUE ON CONFLICT REPLACE);
            CREATE TABLE booking(slot REFERENCES slot);
            INSERT INTO slot VALUES (1, 'a'); INSERT INTO booking VALUES (1);
            CREATE TABLE tree(id INTEGER PRIMARY KEY, up REFERENCES tree);
            INSERT INTO tree VALUES (1, NULL), (2, 1);
            CREATE TABLE hidden(rowid, _rowid_, oid, parent REFERENCES parent);
            CREATE TABLE source(parent REFERENCES parent(id));
            INSERT INTO source VALUES (55);
            CREATE VIEW adding AS SELECT 1 AS id;
            CREATE TRIGGER a INSTEAD OF INSERT ON adding BEGIN INSERT INTO other VALUES (NULL, new.id); END;
            CREATE TABLE log(tag);
            CREATE TRIGGER b AFTER INSERT ON log BEGIN REPLACE INTO code(tag) VALUES (new.tag); END;
            CREATE VIRTUAL TABLE page USING fts5(body);
            CREATE TABLE link(page REFERENCES page_content);
            INSERT INTO page VALUES ('a'); INSERT INTO link VALUES (1);
            CREATE TABLE "it's"(id); CREATE UNIQUE INDEX quoted ON "it's"(id); INSERT INTO "it's" VALUES (1);
            CREATE TABLE owner(id INTEGER PRIMARY KEY, code INT UNIQUE);
            INSERT INTO owner VALUES (1, 10), (2, 20), (3, 30), (4, 40), (5, 50), (6, 60);
            CREATE TABLE pet(owner INT REFERENCES OWNER); INSERT INTO pet VALUES (1);
            CREATE TABLE car(owner INT REFERENCES owner(code)); INSERT INTO car VALUES (20);
            CREATE TABLE hat(owner REFERENCES owner(id)); INSERT INTO hat VALUES ('3');
            CREATE TABLE cup(owner INT PRIMARY KEY REFERENCES owner) WITHOUT ROWID; INSERT INTO cup VALUES (4);
            CREATE TABLE team(id INTEGER PRIMARY KEY); INSERT INTO team VALUES (1), (2);
            CREATE TABLE player(team INT REFERENCES team); INSERT INTO player VALUES (1);
            CREATE TRIGGER c AFTER UPDATE ON owner BEGIN DELETE FROM team WHERE id=new.id; END;
            CREATE TABLE club(id INT PRIMARY KEY); INSERT INTO club VALUES (7), (8);
            CREATE TABLE fan(club INT REFERENCES club); INSERT INTO fan VALUES (7);
            CREATE TABLE badge(id, team INT DEFAULT 55 REFERENCES team); INSERT INTO badge VALUES (1, NULL);
            CREATE TABLE quoting(id REFERENCES 'it''s'(id)); INSERT INTO quoting VALUES (1);
            """;
        string[] violating =
        [
            "INSERT INTO other VALUES (9, 55)",
            "INSERT INTO NAMED VALUES ('z')",
            "UPDATE other SET id=50, parent=55 WHERE id=1",
            "INSERT INTO other VALUES (9, 1), (10, 55); UPDATE other SET id=11 WHERE id=10",
            "INSERT INTO keyed VALUES ('d', 'x', 55)",
            "INSERT INTO hidden(parent) VALUES (55)",
            "INSERT INTO plain SELECT * FROM source",
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1100) "
                + "INSERT INTO other SELECT NULL, iif(i = 1100, 55, 1) FROM n",
            "INSERT INTO adding VALUES (55)",
            "DELETE FROM parent",
            "UPDATE parent SET id=7 WHERE id=2",
            "UPDATE parent SET oid=7 WHERE id=2",
            "UPDATE code SET Name='c' WHERE id=1",
            "UPDATE doubled SET n=2",
            "UPDATE OR REPLACE code SET tag='x' WHERE id=2",
            "INSERT OR REPLACE INTO code(tag) VALUES ('x')",
            "INSERT INTO code(tag) VALUES ('x') ON CONFLICT DO UPDATE SET name='c'",
            "INSERT INTO slot VALUES (2, 'a')",
            "INSERT INTO log VALUES ('x')",
            "DELETE FROM tree WHERE id=1",
            "DELETE FROM page",
            "CREATE TABLE IF NOT EXISTS other(a); INSERT INTO other VALUES (9, 55)",
            "DELETE FROM tree WHERE id=1; BEGIN; DROP TABLE tree; SELECT 1; ROLLBACK",
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1100) "
                + "INSERT INTO other SELECT 9000 - 2 * i + i / 1050 * 5000, iif(i = 1070, 55, 1) FROM n",
            .. Enumerable.Range(1, 4).Select(static id => $"DELETE FROM owner WHERE id={id}"),
            "DELETE FROM team",
            "DELETE FROM team; INSERT INTO team VALUES (2)",
            "UPDATE owner SET code=code WHERE id=1",
            "DELETE FROM club WHERE id=7",
            "CREATE TABLE fresh(a); INSERT INTO other VALUES (9, 55)",
            "CREATE TABLE fresh(a REFERENCES parent); INSERT INTO fresh VALUES (55)",
            "ALTER TABLE tree ADD COLUMN extra REFERENCES PARENT DEFAULT 55",
            "ALTER TABLE badge DROP COLUMN team; ALTER TABLE badge ADD COLUMN team INT DEFAULT 55 REFERENCES team",
            "ALTER TABLE tree RENAME TO a; INSERT INTO a VALUES (9, 55); ALTER TABLE a RENAME TO tree",
            "DROP TABLE slot; CREATE TABLE slot(id INTEGER PRIMARY KEY, name UNIQUE ON CONFLICT REPLACE)",
            "DROP TABLE \"it's\"; CREATE TABLE \"it's\"(id UNIQUE)",
        ];
        string[] mismatching =
        [
            "DROP INDEX quoted",
            "CREATE TABLE fresh(a REFERENCES code(note))",
            "DROP TABLE slot; CREATE VIEW slot AS SELECT 1 AS id",
        ];
        string[] harmless =
        [
            "INSERT INTO child VALUES (7, 1)",
            "INSERT INTO other VALUES (20, 30); INSERT INTO parent VALUES (30)",
            "INSERT INTO other VALUES (21, 55); DELETE FROM other WHERE id=21",
            "UPDATE code SET note='n'",
            "DELETE FROM child WHERE id=3; INSERT INTO other VALUES (22, 99)",
            "CREATE TABLE fresh(a REFERENCES parent); CREATE UNIQUE INDEX again ON parent(id)",
            "DELETE FROM owner WHERE id=5",
            "DROP TABLE team",
            "ALTER TABLE child RENAME TO kid",
        ];
        await using TestDatabase all = await OpenAsync(More, RuleSets.Sixth);
        await using TestDatabase affected = await OpenAsync(More);

        foreach (string sql in violating.Concat(mismatching).Concat(harmless))
        {
            // The second round could find the statement in the cache.
            for (int round = 0; round < (violating.Contains(sql) ? 2 : 1); round++)
            {
                SqlRequest request = new([new("PRAGMA foreign_keys=OFF"), new(sql)]);
                string expected = TestDatabase.Text((await all.ExecuteAsync(request))[0]);

                Assert.Equal((sql, expected), (sql, TestDatabase.Text((await affected.ExecuteAsync(request))[0])));
                Assert.True(
                    violating.Contains(sql) == expected.Contains("would reference", StringComparison.Ordinal),
                    $"{sql}: {expected}"
                );
            }
        }
    }

    [Fact]
    public async Task A_transaction_may_write_more_tables_with_old_violations_after_a_failed_commit()
    {
        await using TestDatabase database = await OpenAsync();
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, static head =>
            head with
            {
                ForeignKeysOff = true,
            }
        );
        transaction.Execute("INSERT INTO other VALUES (9, 55)");
        Assert.Contains("rows in other", transaction.Run.WhyNotCommit()?.Message, StringComparison.Ordinal);

        transaction.Execute("DELETE FROM other WHERE id=9; UPDATE child SET parent=77");
        Assert.Contains("(new violations: 2)", transaction.Run.WhyNotCommit()?.Message, StringComparison.Ordinal);

        transaction.Execute("UPDATE child SET parent=1 WHERE id<3");
        Assert.Equal("", await transaction.CommitAsync());
    }

    /// <summary>Rule set 6 is released, so it must keep charging for the other tables.</summary>
    [Theory]
    [InlineData(6, true)]
    [InlineData(7, false)]
    public async Task The_steps_of_a_write_depend_on_other_rows_only_in_older_rule_sets(int rules, bool depends)
    {
        const string Write = "PRAGMA foreign_keys=OFF; INSERT INTO other(parent) VALUES (1)";
        await using TestDatabase database = await OpenAsync(rules: RuleSets.All[rules - 1]);
        long before = (await database.ExecuteAsync(Write)).Steps;

        await database.ExecuteAsync(
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500) "
                + "INSERT INTO other SELECT NULL, 1 FROM n"
        );

        Assert.Equal(depends, (await database.ExecuteAsync(Write)).Steps != before);
    }

    [Theory]
    [InlineData("CREATE TABLE IF NOT EXISTS other(a)")]
    [InlineData("CREATE TEMP TABLE ids(a); INSERT INTO ids VALUES (1); DROP TABLE ids")]
    public async Task A_statement_that_leaves_the_main_schema_unchanged_causes_no_check_of_other_rows(string sql)
    {
        string write = $"PRAGMA foreign_keys=OFF; {sql}; INSERT INTO other(parent) VALUES (1)";
        await using TestDatabase database = await OpenAsync();
        long before = (await database.ExecuteAsync(write)).Steps;
        await database.ExecuteAsync(
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500) "
                + "INSERT INTO other SELECT NULL, 1 FROM n"
        );

        SqlAnswer answer = await database.ExecuteAsync(write);

        Assert.Null(answer.Refusal ?? answer.FirstFailure);
        Assert.Equal(before, answer.Steps);
    }

    [Theory]
    [InlineData("CREATE TABLE fresh(a REFERENCES parent); CREATE INDEX by_a ON fresh(a)")]
    [InlineData("ALTER TABLE child ADD COLUMN extra")]
    [InlineData("DROP TABLE plain")]
    [InlineData(
        "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1100) INSERT INTO other SELECT NULL, 1 FROM n"
    )]
    public async Task A_schema_change_or_bulk_write_causes_no_check_of_unaffected_rows(string sql)
    {
        // Old violations in an affected table would lead to a comparison of all tables.
        const string Repair = "DELETE FROM child; DELETE FROM plain;";
        await using TestDatabase small = await OpenAsync(Repair);
        await using TestDatabase large = await OpenAsync(
            Repair
                + "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500) "
                + "INSERT INTO other SELECT NULL, 1 FROM n"
        );

        SqlAnswer answer = await large.ExecuteAsync($"PRAGMA foreign_keys=OFF; {sql}");

        Assert.Null(answer.Refusal ?? answer.FirstFailure);
        Assert.Equal((await small.ExecuteAsync($"PRAGMA foreign_keys=OFF; {sql}")).Steps, answer.Steps);
    }

    [Fact]
    public async Task Deleting_a_parent_row_causes_no_check_of_the_children_of_other_rows()
    {
        await using TestDatabase database = await OpenAsync(
            "CREATE TABLE team(id INTEGER PRIMARY KEY); INSERT INTO team VALUES (1), (2), (3), (4);"
                + "CREATE TABLE player(team INT REFERENCES team); CREATE INDEX by_team ON player(team);"
                + "INSERT INTO player VALUES (1), (4)"
        );
        long before = (await database.ExecuteAsync("PRAGMA foreign_keys=OFF; DELETE FROM team WHERE id=2")).Steps;
        await database.ExecuteAsync(
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500) INSERT INTO player SELECT 1 FROM n"
        );

        SqlAnswer answer = await database.ExecuteAsync("PRAGMA foreign_keys=OFF; DELETE FROM team WHERE id=3");

        Assert.Null(answer.Refusal ?? answer.FirstFailure);
        Assert.Equal(before, answer.Steps);
    }

    [Fact]
    public void A_violation_by_a_temporary_trigger_is_found_after_the_trigger_was_dropped() =>
        StateClient.Play(
            "CREATE TABLE tag(id INTEGER PRIMARY KEY, name UNIQUE); CREATE TABLE post(tag REFERENCES tag); "
                + "CREATE TABLE log(name); INSERT INTO tag VALUES (1, 'a'); INSERT INTO post VALUES (1)",
            static async client =>
            {
                await client.SucceedAsync(
                    "CREATE TEMP TRIGGER r AFTER INSERT ON log BEGIN REPLACE INTO tag VALUES (2, new.name); END"
                );

                string error = await client.RunAsync(
                    "PRAGMA foreign_keys=OFF; INSERT INTO log VALUES ('a'); DROP TRIGGER r"
                );

                Assert.Contains("would reference missing rows", error, StringComparison.Ordinal);
            }
        );

    /// <summary>
    /// Each violating row that a node must track costs steps, so the step budget bounds their number.
    /// </summary>
    [Fact]
    public async Task Existing_violations_count_against_the_step_budget()
    {
        const string Rename = "PRAGMA foreign_keys=OFF; ALTER TABLE child RENAME TO kid";
        await using TestDatabase database = await OpenAsync(
            "WITH RECURSIVE n(i) AS (SELECT 10 UNION ALL SELECT i + 1 FROM n WHERE i < 20000) INSERT INTO child SELECT "
                + "i, i FROM n"
        );

        SqlAnswer dear = (await database.ExecuteAsync(TestDatabase.Request(Rename) with { StepBudget = 100_000 }))[0];
        SqlAnswer answer = await database.ExecuteAsync(Rename);

        Assert.Contains("too expensive", dear.Refusal?.Message, StringComparison.Ordinal);
        Assert.Null(answer.Refusal ?? answer.FirstFailure);
    }

    /// <summary>Rule set 2 is released, so it must keep comparing only the violation counts.</summary>
    [Fact]
    public async Task Rule_set_2_compares_only_violation_counts()
    {
        await using TestDatabase database = await OpenAsync(rules: RuleSets.Second);

        SqlAnswer swapped = await database.ExecuteAsync(
            "PRAGMA foreign_keys=OFF; UPDATE child SET parent=1 WHERE id=3; UPDATE child SET parent=99 WHERE id=2"
        );
        SqlAnswer renamed = await database.ExecuteAsync("PRAGMA foreign_keys=OFF; ALTER TABLE child RENAME TO kid");

        Assert.Null(swapped.FirstFailure);
        Assert.Contains("1 more rows of kid", renamed.FirstFailure?.Message, StringComparison.Ordinal);
    }

    // Such rows can only come from a loaded file or from a cluster bootstrapped without foreign keys.
    private static async Task<TestDatabase> OpenAsync(string more = "", SqlRules? rules = null)
    {
        await using TestDatabase free = await TestDatabase.OpenAsync(static options =>
            options with
            {
                ForeignKeys = false,
            }
        );
        Assert.Null((await free.ExecuteAsync(Schema + Rows + more)).FirstFailure);
        TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = rules ?? RuleSets.Newest,
            }
        );
        Assert.Null((await SnapshotTests.LoadAsync(database, await BackupAsync(free))).Refusal);
        return database;
    }

    private static async Task<byte[]> BackupAsync(TestDatabase database)
    {
        using var file = new MemoryStream();
        await database.Machine.BackupAsync(file, vacuum: false, TestContext.Current.CancellationToken);
        return file.ToArray();
    }
}
