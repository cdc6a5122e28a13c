using System.IO.Compression;
using Graft.Consensus;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests coexisting rule sets: each entry is applied under the set that the log specifies for it
/// (docs/internals/sqlite.md, section 13).
/// </summary>
public sealed class RuleSetTests
{
    // The R-tree's name contains "fts". Rule set 1 mistakes it for a full-text index, whose content would be in
    // gifts_content.
    private const string Gifts = "CREATE VIRTUAL TABLE gifts USING rtree(id, x0, x1); CREATE TABLE gifts_content(note)";

    private const string WrittenOnLinux =
        "The files were written on Linux, and SQLite for Windows has another fingerprint under rule sets 1 to 4.";

    private static readonly NodeId Node = new(1);

    [Fact]
    public async Task ANewClusterBeginsWithTheNewestSetAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Equal(FingerprintOf(RuleSets.Newest).Value, database.InForce);
    }

    /// <summary>The files come from a stopped first-release node. Its last writes are only in the WAL.</summary>
    [Fact]
    public async Task Data_of_the_first_release_opens_and_upgrades_to_set_7()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), WrittenOnLinux);
        string root = TestDatabase.NewRoot();
        await ZipFile.ExtractToDirectoryAsync(
            Path.Combine(SourceTree.Root, "tests", "server", "Graft.Sqlite.Tests", "first-release.zip"),
            Path.Combine(root, "g1"),
            TestContext.Current.CancellationToken
        );
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, root: root);
        Assert.SkipUnless(
            database.Machine.LibraryVersion == "3.53.4",
            "The files were computed with another SQLite, of which a node would have kept a copy."
        );
        const string Rows = "SELECT id, name, drawn, since FROM people";
        const string Written =
            "1|'Ada'|-1942309380622523229|'2026-12-21 11:42:46'\n2|'Grace'|6648449737608810040|'2026-12-21 11:42:46'";
        Assert.Equal(Written, await database.RowsAsync(Rows));
        Assert.Contains(
            "may not be modified",
            Failure(await database.ExecuteAsync("INSERT INTO gifts_content VALUES ('free')")),
            StringComparison.Ordinal
        );

        Assert.Null((await ChangeAsync(database, RuleSets.Seventh)).Refusal);

        Assert.EndsWith(
            "state-0000000000000001.db",
            Assert.Single(Directory.GetFiles(database.Directory, "state-*.db")),
            StringComparison.Ordinal
        );
        Assert.Null((await database.ExecuteAsync("INSERT INTO gifts_content VALUES ('free')")).FirstFailure);
        await database.ReopenAsync();
        Assert.Null((await database.ExecuteAsync("INSERT INTO gifts_content VALUES ('again')")).FirstFailure);
        Assert.Equal(Written, await database.RowsAsync(Rows));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    /// <summary>The same for the second release. The third person was written by an interactive transaction.</summary>
    [Fact]
    public async Task Data_of_the_second_release_opens_and_upgrades_to_set_7()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), WrittenOnLinux);
        string root = TestDatabase.NewRoot();
        await ZipFile.ExtractToDirectoryAsync(
            Path.Combine(SourceTree.Root, "tests", "server", "Graft.Sqlite.Tests", "second-release.zip"),
            Path.Combine(root, "g1"),
            TestContext.Current.CancellationToken
        );
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, root: root);
        Assert.SkipUnless(
            database.Machine.LibraryVersion == "3.53.4",
            "The files were computed with another SQLite, of which a node would have kept a copy."
        );
        Assert.Equal(FingerprintOf(RuleSets.Second).Value, database.InForce);
        const string Rows = "SELECT id, name, drawn, since FROM people";
        const string Written =
            "1|'Ada'|-7738567744602590282|'2026-12-22 12:54:21'\n"
            + "2|'Grace'|7115617764010822577|'2026-12-22 12:54:21'\n"
            + "3|'Edsger'|-3647613133309016522|'2026-12-22 12:54:22'";
        Assert.Equal(Written, await database.RowsAsync(Rows));

        Assert.Null((await ChangeAsync(database, RuleSets.Seventh)).Refusal);

        Assert.Equal(FingerprintOf(RuleSets.Seventh).Value, database.InForce);
        Assert.Null((await database.ExecuteAsync("INSERT INTO people(name) VALUES ('Barbara')")).FirstFailure);
        await database.ReopenAsync();
        Assert.StartsWith(Written + "\n4|'Barbara'", await database.RowsAsync(Rows), StringComparison.Ordinal);
        Assert.Equal("'a stored text'", await database.RowsAsync("SELECT body FROM notes WHERE notes MATCH 'stored'"));
        Assert.Equal("250\n7", await database.RowsAsync("SELECT amount FROM price ORDER BY id"));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    /// <summary>The node learns the agreed engine from the log before anything else.</summary>
    [Fact]
    public async Task ANodeThatJoinsWithAnEmptyDiskGoesByTheRulesOfTheClusterAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, agrees: false);

        Assert.Null((await database.AgreeAsync(SqlCommandCodec.Encode(FingerprintOf(RuleSets.First)))).Refusal);
        await database.ExecuteAsync(Gifts);

        Assert.Contains(
            "may not be modified",
            Failure(await database.ExecuteAsync("INSERT INTO gifts_content VALUES ('free')")),
            StringComparison.Ordinal
        );
        await database.ReopenAsync();
        Assert.Contains(
            "may not be modified",
            Failure(await database.ExecuteAsync("INSERT INTO gifts_content VALUES ('free')")),
            StringComparison.Ordinal
        );
        Assert.Null((await ChangeAsync(database, RuleSets.Seventh)).Refusal);
        Assert.Null((await database.ExecuteAsync("INSERT INTO gifts_content VALUES ('free')")).FirstFailure);
    }

    /// <summary>
    /// A restarted node reapplies entries, and a node that installs a snapshot applies the entries after it.
    /// </summary>
    [Fact]
    public async Task EntriesAreAppliedByTheSetThatWasInForceAtTheirPlaceAsync()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        await database.ExecuteAsync(Gifts);
        byte[] earlier = await database.ImageAsync();
        await database.ReopenAsync(static options => options with { Rules = RuleSets.Seventh });
        Assert.NotNull((await database.ExecuteAsync("INSERT INTO gifts_content VALUES (1)")).FirstFailure);
        Assert.Null((await ChangeAsync(database, RuleSets.Seventh)).Refusal);
        Assert.Null((await database.ExecuteAsync("INSERT INTO gifts_content VALUES (1)")).FirstFailure);
        byte[] later = await database.ImageAsync();

        await database.RestoreAsync(earlier, 1);
        Assert.NotNull((await database.ExecuteAsync("INSERT INTO gifts_content VALUES (1)")).FirstFailure);
        await database.RestoreAsync(later, 9);
        Assert.Null((await database.ExecuteAsync("INSERT INTO gifts_content VALUES (1)")).FirstFailure);
    }

    [Fact]
    public async Task A_running_query_is_unaffected_by_a_rule_change()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.First,
                Inline = false,
            }
        );
        await database.ExecuteAsync(
            "CREATE TABLE t(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20000) "
                + "INSERT INTO t SELECT hex(zeroblob(50)) FROM n"
        );
        await using IAsyncEnumerator<SqlAnswer> pieces = database
            .Machine.StreamAsync(
                new SqlQuery([new SqlStatement("SELECT a FROM t")]),
                TestContext.Current.CancellationToken
            )
            .GetAsyncEnumerator(TestContext.Current.CancellationToken);
        Assert.True(await pieces.MoveNextAsync());

        Assert.Null((await ChangeAsync(database, RuleSets.Seventh)).Refusal);
        await database.ExecuteAsync("DELETE FROM t");

        int rows = 0;
        do
        {
            rows += pieces.Current.Results.OfType<SqlRows>().Sum(static part => part.Count);
        } while (await pieces.MoveNextAsync());
        Assert.Equal(20_000, rows);
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_node_too_old_for_the_rules_in_force_asks_to_be_upgraded()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        var later = new Fingerprint(
            "0123456789abcdef0123456789abcdef",
            $"SQLite {database.Machine.LibraryVersion}, {RuleSetLabel.Of(RuleSets.Newest.Number + 1)}, foreign keys "
                + "enforced, fingerprint 01234567"
        );

        SqliteLibraryException halted = await Assert.ThrowsAsync<SqliteLibraryException>(() =>
            ChangeAsync(database, later)
        );

        Assert.Contains(
            $"{RuleSetLabel.Of(RuleSets.Newest.Number + 1)}, but this release supports only versions up to "
                + $"{RuleSets.Newest.Number}",
            halted.Message,
            StringComparison.Ordinal
        );
        Assert.Contains("Upgrade this node to the release", halted.Message, StringComparison.Ordinal);
    }

    /// <summary>Statements that later rule sets accept must still be rejected while set 1 is in force.</summary>
    [Theory]
    [InlineData("SELECT datetime('now', 'localtime')", "local time")]
    [InlineData("PRAGMA busy_timeout=5000", "PRAGMA busy_timeout isn't allowed")]
    [InlineData("PRAGMA legacy_alter_table=ON", "PRAGMA legacy_alter_table isn't allowed")]
    [InlineData("PRAGMA writable_schema=ON", "PRAGMA writable_schema isn't allowed")]
    [InlineData("INSERT INTO t SELECT name FROM shape", "unsafe use of virtual table")]
    [InlineData("INSERT INTO t SELECT line FROM hits", "unsafe use of highlight()")]
    public async Task Rule_set_1_still_rejects_what_later_sets_accept(string sql, string why)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        await database.ExecuteAsync(
            "CREATE TABLE t(a); CREATE VIEW shape AS SELECT name FROM pragma_table_info('t'); "
                + "CREATE VIRTUAL TABLE f USING fts5(a)"
        );
        await database.ExecuteAsync(
            "CREATE VIEW hits AS SELECT highlight(f, 0, '[', ']') AS line FROM f WHERE f MATCH 'a'"
        );

        Assert.Contains(why, Failure(await database.ExecuteAsync(sql)), StringComparison.Ordinal);
        Assert.Null((await ChangeAsync(database, RuleSets.Seventh)).Refusal);
        Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);
    }

    /// <summary>An index build cannot be split into smaller requests.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("CREATE INDEX i ON t(a)")]
    [InlineData("ANALYZE")]
    [InlineData("REINDEX")]
    public async Task AnIndexOfManyRowsTakesNoLargerBudgetAsync(string sql)
    {
        await using TestDatabase first = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        await using TestDatabase second = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        foreach (TestDatabase database in new[] { first, second })
        {
            await database.ExecuteAsync(
                "CREATE TABLE t(a, b); CREATE INDEX j ON t(b); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i "
                    + "+ 1 FROM n WHERE i < 20000) INSERT INTO t SELECT i, i FROM n"
            );
        }

        SqlRequest request = TestDatabase.Request(sql) with { StepBudget = 20_000 };
        Assert.Contains(
            "more than its 20000 steps",
            (await first.ExecuteAsync(request))[0].Refusal?.Message,
            StringComparison.Ordinal
        );
        Assert.Null((await second.ExecuteAsync(request))[0].FirstFailure);
        Assert.NotNull(
            (await second.ExecuteAsync(TestDatabase.Request("UPDATE t SET a=1") with { StepBudget = 20_000 }))[
                0
            ].Refusal
        );
    }

    [Fact]
    public async Task TheNameOfAVirtualTableIsNotTakenForAKeywordAsync()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        await using TestDatabase second = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        const string Housing =
            "CREATE VIRTUAL TABLE housing USING fts5(body); INSERT INTO housing VALUES ('a house'); "
            + "INSERT INTO gifts_content VALUES ('free')";
        foreach (TestDatabase database in new[] { first, second })
        {
            Assert.Null((await database.ExecuteAsync(Gifts)).FirstFailure);
        }

        Assert.Contains(
            "gifts_content may not be modified",
            Failure(await first.ExecuteAsync(Housing)),
            StringComparison.Ordinal
        );
        Assert.Null((await second.ExecuteAsync(Housing)).FirstFailure);
        Assert.Contains(
            "may not be modified",
            Failure(await second.ExecuteAsync("DELETE FROM gifts_node")),
            StringComparison.Ordinal
        );

        using var backup = new MemoryStream();
        await second.Machine.BackupAsync(backup, cancellation: TestContext.Current.CancellationToken);
        Assert.Contains(
            "the module",
            (await SnapshotTests.LoadAsync(first, backup.ToArray())).Refusal?.Message,
            StringComparison.Ordinal
        );
        Assert.Null((await SnapshotTests.LoadAsync(second, backup.ToArray())).Refusal);
        Assert.Equal("'a house'", await second.RowsAsync("SELECT body FROM housing WHERE housing MATCH 'house'"));
    }

    [Fact]
    public async Task AFunctionMayHaveAThousandArgumentsAsInSqliteAsync()
    {
        await using TestDatabase first = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.First,
            }
        );
        await using TestDatabase second = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        string row = $"INSERT INTO t VALUES (json_object({List(500, static i => $"'k{i}', json_array({i})")}))";
        string changed = $"UPDATE t SET a=json_set(a, {List(499, static i => $"'$.k{i}', json_array({i}, 'new')")})";
        foreach (TestDatabase database in new[] { first, second })
        {
            await database.ExecuteAsync("CREATE TABLE t(a)");
        }

        Assert.Contains("too many arguments", Failure(await first.ExecuteAsync(row)), StringComparison.Ordinal);
        Assert.Null((await second.ExecuteAsync(row)).FirstFailure);
        Assert.Null((await second.ExecuteAsync(changed)).FirstFailure);
        Assert.Equal("'[300,\"new\"]'|'[499]'", await second.RowsAsync("SELECT a ->> '$.k300', a ->> '$.k499' FROM t"));
        Assert.Contains(
            "too many arguments",
            Failure(await second.ExecuteAsync($"SELECT max({List(1_001, static i => $"{i}")})")),
            StringComparison.Ordinal
        );
    }

    /// <summary>These functions are metered for each argument count up to 127.</summary>
    [Fact]
    public async Task Too_many_json_paths_are_rejected_in_any_context()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        string paths = $"JSON_Extract(a, {List(127, static i => $"'$.k{i}'")})";
        foreach (
            string sql in new[]
            {
                $"SELECT {paths} FROM t",
                $"CREATE TABLE u(a CHECK (1, {paths}))",
                $"CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; SELECT {paths} FROM t; END",
            }
        )
        {
            Assert.Equal(SqlErrors.Standard.TooManyJsonPaths, Failure(await database.ExecuteAsync(sql)));
            Assert.Equal(SqlErrors.Standard.TooManyJsonPaths, Failure(await database.QueryAsync(sql)));
        }

        Assert.Null(
            (
                await database.ExecuteAsync(
                    $"SELECT json_extract('{{}}', {List(126, static i => $"'$.k{i}'")}), "
                        + $"json_array({List(900, static i => $"{i}")})"
                )
            ).FirstFailure
        );
    }

    [Theory]
    [InlineData("CREATE VIRTUAL TABLE housing USING fts5(body)", "fts5")]
    [InlineData("CREATE VIRTUAL TABLE \"USING rtree\" USING fts5(body)", "fts5")]
    [InlineData("CREATE VIRTUAL TABLE [a b].x/* USING rtree */USING\n\"fts5\"(body, content='USING')", "fts5")]
    [InlineData("create virtual table if not exists x -- USING rtree\nusing Rtree_i32(id, a, b)", "Rtree_i32")]
    [InlineData("CREATE VIRTUAL TABLE vocabulary USING fts4aux", "fts4aux")]
    [InlineData("CREATE TABLE housing(a)", null)]
    [InlineData("CREATE VIRTUAL TABLE x USING", null)]
    [InlineData("", null)]
    public void TheModuleIsReadAsSqliteReadsIt(string sql, string? module) => Assert.Equal(module, Modules.Of(sql));

    private static string List(int count, Func<int, string> item) =>
        string.Join(", ", Enumerable.Range(0, count).Select(item));

    private static string Failure(SqlAnswer answer) => answer.FirstFailure?.Message ?? "";

    /// <summary>The change rebuilds the index, which calls printf before any client statement has run.</summary>
    [Fact]
    public async Task A_restarted_node_rebuilds_an_expression_index_when_the_rules_change()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.Second,
            }
        );
        await database.ExecuteAsync(
            "CREATE TABLE t(a); CREATE INDEX ta ON t(substr(printf('%.3c', a), 2)); INSERT INTO t VALUES ('x')"
        );
        await database.ReopenAsync(static options => options with { Rules = RuleSets.Seventh });

        SqlAnswer changed = await ChangeAsync(database, RuleSets.Seventh);

        Assert.Null(changed.Refusal);
    }

    [Fact]
    public async Task A_write_sees_internal_tables_in_an_empty_call_of_table_list_only_before_set_6()
    {
        const string Insert = "INSERT INTO t SELECT max(name LIKE '_graft%') FROM pragma_table_list()";
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.Fifth,
            }
        );
        await database.ExecuteAsync($"CREATE TABLE t(a); {Insert}");
        await database.ReopenAsync(static options => options with { Rules = RuleSets.Sixth });

        await ChangeAsync(database, RuleSets.Sixth);
        await database.ExecuteAsync(Insert);

        Assert.Equal("1\n0", await database.RowsAsync("SELECT a FROM t"));
    }

    private static Fingerprint FingerprintOf(SqlRules rules) =>
        new Engine(SqliteLibrary.Load(null), foreignKeys: true, rules).Fingerprint;

    private static Task<SqlAnswer> ChangeAsync(TestDatabase database, SqlRules next) =>
        ChangeAsync(database, FingerprintOf(next));

    private static async Task<SqlAnswer> ChangeAsync(TestDatabase database, Fingerprint next)
    {
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(Node, next));
        return await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next));
    }
}
