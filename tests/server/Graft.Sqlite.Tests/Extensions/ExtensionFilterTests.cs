namespace Graft.Sqlite.Tests;

/// <summary>Tests which parts of an extension SQL can use, and what an administrator can declare.</summary>
[Trait("Replication", "Effects")]
public sealed class ExtensionFilterTests
{
    private static readonly SqliteExtension[] Kit =
    [
        KitExtensions.Mixed,
        KitExtensions.NewerMixed,
        KitExtensions.Words,
        KitExtensions.Sums,
        KitExtensions.Bytes,
    ];

    [Fact]
    public async Task Unsupported_parts_are_excluded_with_a_reason_and_the_rest_loads()
    {
        await using TestDatabase database = await OpenAsync();
        Assert.Null(await SetAsync(database, "mixed@1,words@1"));

        Assert.Equal("5|2", await database.RowsAsync("SELECT size(0), word(0)"));
        Assert.Equal(
            "'a'|1|0",
            await database.RowsAsync("SELECT lower('A'), 'a' REGEXP 'a', 'a' = 'b' COLLATE NOCASE")
        );
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_master"));
        (string Sql, string Reason)[] excluded =
        [
            ("SELECT DICE(1)", "can declare it as mixed@1:dice"),
            ("SELECT half(1, 2)", "mixed@1:half"),
            ("SELECT wide()", "mixed@1:wide"),
            ("SELECT clock()", "mixed@1:clock"),
            ("SELECT spread(1)", "mixed@1:spread"),
            ("SELECT peek(1)", "mixed@1 marks it as SQLITE_DIRECTONLY"),
            ("SELECT kit_version()", "both mixed@1 and words@1 define it"),
            ("SELECT * FROM series(1)", "a virtual table module of mixed@1"),
            ("SELECT 'a' < 'b' COLLATE german", "a collation of mixed@1"),
            ("SELECT 'a' < 'b' COLLATE wide", "a collation of mixed@1"),
            ("SELECT 'a' < 'b' COLLATE clock", "a collation of mixed@1"),
            ("SELECT series(1, 2, 3)", "mixed@1:series"),
        ];
        foreach ((string sql, string reason) in excluded)
        {
            AssertFails(await database.QueryAsync(sql), reason);
            AssertFails(await database.ExecuteAsync($"CREATE TABLE t AS {sql}"), reason);
        }

        AssertFails(await database.ExecuteAsync("CREATE VIRTUAL TABLE v USING series"), "module of mixed@1");
        AssertFails(
            await database.ExecuteAsync("CREATE TABLE d(a DEFAULT (dice(1))); INSERT INTO d DEFAULT VALUES"),
            "mixed@1:dice"
        );
    }

    [Theory]
    [InlineData("mixed@1:peek", "peek can't be declared, because mixed@1 marks it as SQLITE_DIRECTONLY")]
    [InlineData("mixed@1:lower", "would replace a built-in one")]
    [InlineData("mixed@1:german", "mixed@1 has no such function")]
    [InlineData("mixed@1,words@1:dice", "words@1 has no such function")]
    [InlineData("mixed@1:kit_version,words@1", "both mixed@1 and words@1 define it")]
    public async Task Only_an_unmarked_function_of_that_extension_can_be_declared(string setting, string reason)
    {
        await using TestDatabase database = await OpenAsync();

        Assert.Contains(reason, await SetAsync(database, setting), StringComparison.Ordinal);
        Assert.Empty(database.Machine.EnabledExtensions!.Labels);
    }

    [Fact]
    public async Task A_declaration_applies_to_one_function_of_one_version_and_stays_while_the_schema_uses_it()
    {
        const string Search = "SELECT dice(n) FROM t INDEXED BY i WHERE dice(n) > 0";
        await using TestDatabase database = await OpenAsync();
        Assert.Null(await SetAsync(database, "mixed@1:WIDE:half:dice:spread"));
        await database.ExecuteAsync("CREATE TABLE t(n); CREATE INDEX i ON t(dice(n)); INSERT INTO t VALUES (1)");
        await database.RestoreAsync(await database.ImageAsync(), database.Index);
        await database.ReopenAsync();

        Assert.Equal("mixed@1:dice:half:spread:wide", $"{database.Machine.EnabledExtensions}");
        Assert.Equal("4", await database.RowsAsync(Search));
        Assert.Equal("1|2|8|9", await database.RowsAsync("SELECT half(0), half(0, 0), wide(), spread(n) FROM t"));
        AssertFails(await database.QueryAsync("SELECT clock()"), "mixed@1:clock");
        foreach (string setting in (string[])["mixed@1", "mixed@2"])
        {
            Assert.Contains(
                "uses it in the index i (dice)",
                await SetAsync(database, setting),
                StringComparison.Ordinal
            );
        }

        Assert.Null(await SetAsync(database, "mixed@2:dice"));
        Assert.Equal("6", await database.RowsAsync(Search));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    [Fact]
    public async Task An_extension_is_not_added_if_it_would_hide_a_function_of_the_schema()
    {
        await using TestDatabase database = await OpenAsync();
        await SetAsync(database, "words@1");
        await database.ExecuteAsync("CREATE VIEW v AS SELECT kit_version()");

        Assert.Contains(
            "the view v (kit_version)",
            await SetAsync(database, "sums@1,words@1"),
            StringComparison.Ordinal
        );
        Assert.Equal("1", await database.RowsAsync("SELECT * FROM v"));
    }

    [Theory]
    [InlineData("none", "CREATE TABLE t(a CHECK (size(a, 1)))", "mixed@1", "doesn't accept 2 arguments")]
    [InlineData("none", "CREATE TABLE t(a, b AS (spread(a)))", "mixed@1:spread", "is an aggregate function")]
    [InlineData("mixed@1:half", "CREATE TABLE t(a CHECK (half(max(a, 1), 2)))", "mixed@2", "doesn't accept 2 arg")]
    [InlineData("mixed@1:half", "CREATE VIEW t AS SELECT half()", "mixed@2", "doesn't accept 0 arguments")]
    [InlineData("mixed@1", "CREATE TABLE t(a CHECK (size(a)))", "mixed@2", "another signature")]
    [InlineData("none", "CREATE TABLE t(a COLLATE NOCASE PRIMARY KEY) WITHOUT ROWID", "sums@1", "collation nocase")]
    public async Task A_change_that_does_not_fit_the_schema_is_refused(
        string from,
        string sql,
        string to,
        string reason
    )
    {
        await using TestDatabase database = await OpenAsync();
        await SetAsync(database, from);
        if ((await database.ExecuteAsync(sql)).FirstFailure is not null)
        {
            // Only a loaded file can have a table that calls an unknown function.
            string path = Path.Join(database.Directory, "..", "other.db");
            DatabaseFile.Make(
                path,
                $"CREATE TABLE t(a); PRAGMA writable_schema=ON; UPDATE sqlite_master SET sql='{sql}'"
            );
            byte[] file = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
            Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);
        }

        Assert.Contains(reason, await SetAsync(database, to), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "1")]
    [InlineData("sums@1", "2")]
    [InlineData("mixed@1", "3")]
    public void On_a_client_an_extension_that_the_database_lacks_hides_nothing(string? setting, string version)
    {
        SqliteLibrary library = SqliteLibrary.Load(null);
        using SqliteConnection connection = SqliteConnection.OpenInMemory(library);

        ExtensionCheck.Load([Kit[0], Kit[3], Kit[2]], library).WithAll(ExtensionList.Parse(setting)).AddTo(connection);

        Assert.Equal(version, connection.Scalar("SELECT kit_version()"));
    }

    [Fact]
    public async Task A_node_that_lacks_one_extension_does_not_answer_with_a_name_that_it_may_share()
    {
        await using TestDatabase database = await OpenAsync();
        await SetAsync(database, "sums@1,words@1");

        await database.ReopenAsync(static options => options with { Extensions = [Kit[2]] });

        await Assert.ThrowsAsync<ReadFailedException>(() => database.QueryAsync("SELECT kit_version()"));
    }

    [Theory]
    [InlineData(0, "size(0)", "5", "word(0)")]
    [InlineData(0, "dice(0)", "4", "word(0)")]
    [InlineData(2, "word(0)", "2", "size(0)")]
    public async Task A_node_that_lacks_one_extension_answers_with_the_others(
        int kept,
        string call,
        string result,
        string missing
    )
    {
        await using TestDatabase database = await OpenAsync();
        await SetAsync(database, "mixed@1:dice,words@1");
        Assert.Null(await SetAsync(database, "mixed@1:dice,words@1"));
        string path = Path.Join(database.Directory, "..", "other.db");
        DatabaseFile.Make(path, "CREATE TABLE t(a)");
        byte[] file = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
        Assert.Null((await SnapshotTests.LoadAsync(database, file)).Refusal);
        await using TestDatabase other = await TestDatabase.OpenAsync(options =>
            options with
            {
                Extensions = [Kit[kept]],
            }
        );

        await other.RestoreAsync(await database.ImageAsync(), database.Index);

        Assert.Equal(result, await other.RowsAsync($"SELECT {call}"));
        await Assert.ThrowsAsync<ReadFailedException>(() => other.QueryAsync($"SELECT {missing}"));
        await Assert.ThrowsAsync<ReadFailedException>(() => other.QueryAsync("SELECT kit_version()"));
    }

    [Fact]
    public async Task A_name_that_is_no_longer_shared_is_callable_again()
    {
        await using TestDatabase database = await OpenAsync();
        await SetAsync(database, "mixed@1,words@1");
        await SetAsync(database, "mixed@2,words@1");

        await database.ReopenAsync(static options => options with { Extensions = [Kit[2]] });

        Assert.Equal("1", await database.RowsAsync("SELECT kit_version()"));
    }

    [Fact]
    public async Task A_node_that_lacks_an_extension_enabled_under_rule_set_6_answers_with_the_others()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Extensions = [Kit[2], ManagedExtensions.First],
                Rules = RuleSets.Sixth,
            }
        );
        Assert.Null(await SetAsync(database, "bucket@1,words@1"));

        await database.ReopenAsync(static options => options with { Extensions = [Kit[2]], Rules = RuleSets.Newest });

        Assert.Equal("1|2", await database.RowsAsync("SELECT kit_version(), word(0)"));
    }

    [Fact]
    public async Task A_node_does_not_answer_with_a_collation_that_a_missing_extension_replaces()
    {
        await using TestDatabase database = await OpenAsync();
        await SetAsync(database, "sums@1,words@1");
        await database.ExecuteAsync("CREATE TABLE t(n, name COLLATE NOCASE UNIQUE); INSERT INTO t VALUES (7, 'a')");

        await database.ReopenAsync(static options => options with { Extensions = [Kit[2]] });

        Assert.Equal("7|2", await database.RowsAsync("SELECT n, word(name) FROM t"));
        await Assert.ThrowsAsync<ReadFailedException>(() => database.QueryAsync("SELECT n FROM t WHERE name = 'b'"));
        await Assert.ThrowsAsync<ReadFailedException>(() => database.QueryAsync("SELECT 'a' = 'b' COLLATE NOCASE"));
        using var backup = new MemoryStream();
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await database.Machine.BackupAsync(backup, vacuum: false, cancellation);

        // VACUUM would sort the index with SQLite's own collation.
        await Assert.ThrowsAsync<ReadFailedException>(async () =>
            await database.Machine.BackupAsync(Stream.Null, vacuum: true, cancellation)
        );
    }

    [Theory]
    [InlineData("sums@1", true, true)]
    [InlineData("sums@1", false, true)]
    [InlineData("words@1", true, false)]
    public async Task The_upgrade_from_rule_set_6_stores_the_replaced_collations(string list, bool keys, bool replaces)
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Sixth);
        Assert.Null(await SetAsync(database, list));

        // A change of the foreign key option makes the upgrade copy the database.
        await database.ReopenAsync(options => options with { Rules = RuleSets.Seventh, ForeignKeys = keys });
        Fingerprint next = new Engine(SqliteLibrary.Load(null), keys, RuleSets.Seventh).Fingerprint;
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(new Consensus.NodeId(1), next));
        Assert.Null((await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next))).Refusal);
        await database.ReopenAsync(static options => options with { Extensions = [] });

        Assert.Equal(replaces, database.Machine.Extensions.LacksCollation);
        Exception? refusal = await Record.ExceptionAsync(() => database.QueryAsync("SELECT 'a' = 'b' COLLATE NOCASE"));
        Assert.Equal(replaces, refusal is ReadFailedException);
    }

    [Theory]
    [InlineData(6, "")]
    [InlineData(6, "CREATE INDEX j ON t(total_of(name))")]
    [InlineData(7, "")]
    public async Task A_node_that_lacks_a_collation_neither_rebuilds_nor_vacuums_its_index(int rules, string more)
    {
        await using TestDatabase database = await OpenAsync(RuleSets.All[rules - 1]);
        Assert.Null(await SetAsync(database, "sums@1"));
        await database.ExecuteAsync($"CREATE TABLE t(name); CREATE INDEX i ON t(name COLLATE NOCASE); {more}");
        await database.ExecuteAsync("INSERT INTO t VALUES ('c'), ('b'), ('a')");
        await database.ReopenAsync(static options => options with { Extensions = [] });

        database.Machine.CheckIntegrity();

        Assert.Null(database.Machine.TakeRepair());
        await Assert.ThrowsAsync<ReadFailedException>(async () =>
            await database.Machine.BackupAsync(Stream.Null, vacuum: true, TestContext.Current.CancellationToken)
        );
    }

    [Fact]
    public async Task A_node_answers_nothing_if_a_missing_extension_replaces_the_default_collation()
    {
        await using TestDatabase database = await OpenAsync();
        Assert.Null(await SetAsync(database, "bytes@1,words@1"));

        await database.ReopenAsync(static options => options with { Extensions = [Kit[2]] });

        await Assert.ThrowsAsync<ReadFailedException>(() => database.QueryAsync("SELECT 'a' < 'b'"));
    }

    [Fact]
    public async Task Extensions_whose_shared_names_do_not_fit_into_a_health_report_are_refused()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Extensions = [KitExtensions.CreateLarge("a"), KitExtensions.CreateLarge("b")],
            }
        );

        Assert.Contains("too many of the same names", await SetAsync(database, "a@1,b@1"), StringComparison.Ordinal);
    }

    [Fact]
    public void Shared_names_keep_their_stored_format_and_any_bytes()
    {
        const string Stored = "a@1,b@1=f,g%2C%3B%3D%25%C3%BF;b@1=nocase";
        var list = ExtensionList.Parse("a@1,b@1");

        SharedNames read = list.WithShared($"{Stored};a@1,removed@1=h").Shared;

        Assert.Equal(Stored, $"{read}");
        Assert.Equal("f g,;=%\uDCFF", string.Join(' ', read.Excluded.Select(static each => each.Name)));
        Assert.Equal("nocase", Assert.Single(read.CollationsOf(["b@1"])));
    }

    [Fact]
    public async Task The_decisions_of_release_0_5_0_hold_until_the_upgrade_and_its_extensions_keep_their_results()
    {
        const string Results = "SELECT kit_version(), 'a' = 'b' COLLATE NOCASE";
        await using TestDatabase database = await OpenAsync(RuleSets.Sixth);
        Assert.Null(await SetAsync(database, "sums@1"));
        await database.ExecuteAsync("CREATE TABLE t(name); CREATE INDEX i ON t(name COLLATE NOCASE)");

        Assert.Equal(
            "two of the extensions define kit_version; enable only one of them",
            await SetAsync(database, "sums@1,words@1")
        );
        Assert.Contains("requires Graft 0.6.0", await SetAsync(database, "mixed@2"), StringComparison.Ordinal);
        Assert.Contains(
            "16 of NAME@VERSION with",
            await SetAsync(database, "sums@1:total_of"),
            StringComparison.Ordinal
        );

        await database.ReopenAsync(static options => options with { Rules = RuleSets.Seventh });
        Fingerprint next = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Seventh).Fingerprint;
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(new Consensus.NodeId(1), next));
        Assert.Null((await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next))).Refusal);

        Assert.Equal("2|1", await database.RowsAsync(Results));
        Assert.Null(await SetAsync(database, "mixed@2:dice,sums@1"));
        Assert.Equal("2|1", await database.RowsAsync(Results));
        Assert.Null(await SetAsync(database, "sums@1,words@1"));
        AssertFails(await database.QueryAsync("SELECT kit_version()"), "both sums@1 and words@1 define it");
        Assert.Contains("redefine the collation nocase", await SetAsync(database, "none"), StringComparison.Ordinal);
    }

    [Fact]
    public void An_extension_sets_no_hooks_and_its_excluded_data_is_destroyed_with_the_connection()
    {
        SqliteLibrary library = SqliteLibrary.Load(null);
        ExtensionSet set = ExtensionCheck.Load([Kit[0]], library).WithAll();
        int before = KitExtensions.LiveStates;

        using (SqliteConnection connection = SqliteConnection.OpenInMemory(library))
        {
            set.AddTo(connection);
            connection.Execute("CREATE VIRTUAL TABLE notes USING fts5(body)");
            Assert.Equal(before + 4, KitExtensions.LiveStates);
        }

        Assert.Equal(before, KitExtensions.LiveStates);
    }

    [Theory]
    [InlineData("a@1:")]
    [InlineData("a@1:f g")]
    [InlineData("a:f@1")]
    [InlineData("a@1:f,a@1:g")]
    public void A_malformed_declaration_is_rejected(string setting) => Assert.Null(ExtensionList.TryParse(setting));

    [Fact]
    public void The_longest_setting_fits_into_a_health_report()
    {
        string longest = "a@1:" + new string('f', 3996);

        Network.NodeVitals vitals = ExtensionFacts.Enabled.Set(new(), $"{ExtensionList.Parse(longest)}");

        Assert.Equal(longest, ExtensionFacts.Enabled.Text(vitals));
        Assert.Null(ExtensionList.TryParse($"{longest}f"));
    }

    private static void AssertFails(SqlAnswer answer, string reason) =>
        Assert.Contains(reason, answer.FirstFailure?.Message, StringComparison.Ordinal);

    private static Task<TestDatabase> OpenAsync(SqlRules? rules = null) =>
        TestDatabase.OpenAsync(options => options with { Extensions = Kit, Rules = rules ?? RuleSets.Newest });

    private static async Task<string?> SetAsync(TestDatabase database, string setting) =>
        (await database.AgreeAsync(ExtensionList.Parse(setting).EncodeCommand())).Refusal?.Message;
}
