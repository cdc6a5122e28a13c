using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests undos, restores and imports in a database that uses extensions.</summary>
[Trait("Tier", "All")]
[Trait("Needs", "VecJs")]
[Trait("Needs", "spatialite")]
public sealed class ExtensionCommandTests : IDisposable
{
    private readonly ScratchDirectory _scratch = new();
    private SqliteExtension[] _extensions = [];

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData("CREATE TABLE t(n); CREATE INDEX i ON t(text_bytes(n))", "DELETE FROM t", "")]
    [InlineData("CREATE TABLE t(n, size AS (digit_sum(n))); CREATE INDEX i ON t(size)", "DELETE FROM t", "")]
    [InlineData("CREATE TABLE t(n)", "DELETE FROM t WHERE digit_sum(n) = 6", "")]
    [InlineData("CREATE TABLE t(n)", "DELETE FROM t", "CREATE TABLE later AS SELECT text_bytes(1)")]
    public async Task An_undo_that_needs_an_extension_says_so_and_changes_nothing(
        string schema,
        string mistake,
        string later
    )
    {
        await using ArchivedServer server = await StartAsync();
        await server.WriteAsync($"{schema}; INSERT INTO t(n) VALUES (42)");
        ulong entry = await server.WriteAsync(mistake);
        await server.WriteAsync(later.Length > 0 ? later : "PRAGMA user_version=1");
        await server.SealAsync();
        string[] undo = ["archive", "undo", server.Archive, $"{entry}", "--yes"];

        TestTerminal refused = await RunAsync(server, FailureCode.Refused, undo);

        Assert.Contains("--extension pure@1=FILE", refused.Talk, StringComparison.Ordinal);
        Assert.Equal("0", await server.ReadAsync("SELECT count(*) FROM sqlite_master WHERE name GLOB '*undo*'"));
        await RunAsync(server, 0, [.. undo, .. NativeExtensions.FlagsOf(_extensions)]);
        Assert.Equal("42", await server.ReadAsync("SELECT n FROM t"));
    }

    [Fact]
    public async Task An_undo_needs_only_the_extensions_that_its_SQL_uses()
    {
        await using ArchivedServer server = await StartAsync(hasSibling: true);
        await server.WriteAsync("CREATE TABLE t(n); CREATE INDEX i ON t(sibling_sum(n)); INSERT INTO t VALUES (42)");
        ulong entry = await server.WriteAsync("DELETE FROM t WHERE sibling_sum(n) = 6");
        await RunAsync(server, FailureCode.Sql, "command", "INSERT INTO t VALUES (digit_sum(1))");
        await server.WriteAsync("PRAGMA user_version=1");
        await server.SealAsync();

        await RunAsync(
            server,
            0,
            "archive",
            "undo",
            server.Archive,
            $"{entry}",
            "--yes",
            "--extension",
            $"{_extensions[^1]}"
        );

        Assert.Equal("42", await server.ReadAsync("SELECT n FROM t"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_undo_needs_the_extension_that_replaces_a_collation(bool isOld)
    {
        await using ArchivedServer server = await StartOrderedAsync(isOld);
        ulong entry = await server.WriteAsync("DELETE FROM t WHERE k = 'bb'");
        await server.SealAsync();
        string[] undo = ["archive", "undo", server.Archive, $"{entry}", "--yes"];

        TestTerminal refused = await RunAsync(server, FailureCode.Refused, undo);
        await RunAsync(server, 0, [.. undo, .. NativeExtensions.FlagsOf(_extensions)]);

        Assert.Contains("replaces the collation", refused.Talk, StringComparison.Ordinal);
        Assert.Equal("ccc bb a", await server.ReadAsync("SELECT k FROM t ORDER BY k"));
    }

    // Like a node of release 0.5.0, an old node without the extensions reports no collations.
    [Theory]
    [InlineData("DELETE FROM t WHERE k = 'bb'", "PRAGMA user_version=1")]
    [InlineData("DELETE FROM t; DELETE FROM u", "PRAGMA user_version=1")]
    [InlineData("DELETE FROM t WHERE k = 'bb'", "DELETE FROM t; DELETE FROM u")]
    public async Task An_undo_with_unknown_collations_is_refused_if_a_copy_has_another_order(
        string mistake,
        string later
    )
    {
        await using ArchivedServer server = await StartOrderedAsync(isOld: true);
        ulong entry = await server.WriteAsync(mistake);
        await server.WriteAsync(later);
        await server.SealAsync();
        await server.RestartWithoutExtensionsAsync();
        string[] undo = ["archive", "undo", server.Archive, $"{entry}", "--dry-run"];

        TestTerminal refused = await RunAsync(server, FailureCode.Refused, undo);
        await RunAsync(server, 0, [.. undo, .. NativeExtensions.FlagsOf(_extensions)]);

        Assert.Contains("may be sorted with an extension's collation", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("--extension order@1=FILE", refused.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_undo_with_unknown_collations_needs_no_flag_if_the_copies_have_SQLites_order()
    {
        _extensions = NativeExtensions.Create(_scratch.CreateDirectory("extensions"));
        await using ArchivedServer server = await StartEffectsAsync(isOld: true);
        await RunAsync(server, 0, "configuration", "set", "extensions=vec@0.1.9");
        await server.WriteAsync(
            "CREATE VIRTUAL TABLE v USING vec0(e float[2]); CREATE TABLE t(k COLLATE NOCASE UNIQUE)"
        );
        await server.WriteAsync("INSERT INTO t VALUES ('a'), ('B'), ('c')");
        ulong entry = await server.WriteAsync("DELETE FROM t WHERE k = 'b'");
        await server.SealAsync();
        await server.RestartWithoutExtensionsAsync();

        TestTerminal plan = await RunAsync(server, 0, "archive", "undo", server.Archive, $"{entry}", "--dry-run");

        Assert.Contains("1 deleted row will be restored", plan.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_backup_with_unknown_collations_is_saved_but_neither_verified_nor_corrupt(bool isAll)
    {
        await using ArchivedServer server = await StartOrderedAsync(isOld: true);
        await server.RestartWithoutExtensionsAsync();
        string path = _scratch.PathOf("saved");
        string[] backup = ["backup", path, .. isAll ? (string[])["--all"] : []];

        TestTerminal saved = await RunAsync(server, FailureCode.Incomplete, backup);
        TestTerminal dumped = await RunAsync(server, 0, "dump");

        Assert.True(Path.Exists(path));
        Assert.Contains("was saved, but can't be verified", saved.Talk, StringComparison.Ordinal);
        Assert.All([saved, dumped], static each =>
        {
            Assert.Contains("run PRAGMA integrity_check", each.Talk, StringComparison.Ordinal);
            Assert.DoesNotMatch("corrupt|--extension|verified,", each.Out + each.Talk);
        });
    }

    [Theory]
    [InlineData(true, "none")]
    [InlineData(false, "vec@0.1.9")]
    public async Task A_damaged_NOCASE_index_is_corrupt_if_the_node_reports_no_replaced_collation(
        bool isOld,
        string enabled
    )
    {
        _extensions = NativeExtensions.Create(_scratch.CreateDirectory("extensions"));
        await using ArchivedServer server = await StartEffectsAsync(isOld);
        await RunAsync(server, 0, "configuration", "set", $"extensions={enabled}");
        await server.WriteAsync("CREATE TABLE t(k COLLATE BINARY UNIQUE); INSERT INTO t VALUES ('a'), ('B'), ('c')");
        await using var proxy = new RewritingProxy(server.Server.Address, ("t(k COLLATE ", "NOCASE"));
        string path = _scratch.PathOf("saved.db");

        TestTerminal refused = await new TestTerminal().ExpectAsync(
            (int)FailureCode.Refused,
            "backup",
            path,
            "-c",
            proxy.Address
        );

        Assert.Contains("is corrupt", refused.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("collation", refused.Talk, StringComparison.Ordinal);
        Assert.False(Path.Exists(path));
    }

    [Fact]
    public async Task A_check_that_stops_at_SQLites_limit_verifies_neither_a_backup_nor_an_archive()
    {
        await using ArchivedServer server = await StartEffectsAsync();
        string path = _scratch.PathOf("nulls.db");
        DatabaseFile.Make(
            path,
            "CREATE TABLE gone(a); CREATE VIRTUAL TABLE last USING fts4(content=gone); DROP TABLE gone; "
                + "CREATE TABLE t(n); WITH s(i) AS (SELECT 1 UNION SELECT i + 1 FROM s LIMIT 100) INSERT INTO t SELECT "
                + "NULL FROM s; PRAGMA writable_schema=ON; UPDATE sqlite_master "
                + "SET sql=replace(sql, 't(n', 't(n NOT NULL')"
        );
        await RunAsync(server, 0, "restore", path, "--yes");
        await server.SealAsync();
        string older = _scratch.PathOf("older.db");
        await File.WriteAllTextAsync(older, "an older backup", TestContext.Current.CancellationToken);

        TestTerminal[] checks =
        [
            await RunAsync(server, FailureCode.Incomplete, "backup", _scratch.PathOf("saved.db")),
            await RunAsync(server, FailureCode.Refused, "backup", older, "--force"),
            await RunAsync(server, 0, "restore", server.Archive, "--to", _scratch.PathOf("restored.db")),
            await new TestTerminal().ExpectAsync((int)FailureCode.Refused, "archive", "verify", server.Archive),
        ];

        Assert.All(checks, static each => Assert.Contains("stops after 100", each.Talk, StringComparison.Ordinal));
        Assert.Equal("an older backup", await File.ReadAllTextAsync(older, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task A_safety_copy_is_checked_with_the_commands_extensions()
    {
        await using ArchivedServer server = await StartOrderedAsync();
        string path = _scratch.PathOf("saved.db");
        await RunAsync(server, 0, "backup", path);
        string[] restore = ["restore", path, "--yes", "--safety-copy", _scratch.PathOf("safety.db")];

        TestTerminal restored = await RunAsync(server, 0, [.. restore, .. NativeExtensions.FlagsOf(_extensions)]);

        Assert.DoesNotContain("index order", restored.Out + restored.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_fault_in_an_integer_index_is_accepted_only_if_a_collation_is_known_to_be_replaced(bool isOld)
    {
        await using ArchivedServer server = await StartOrderedAsync(isOld);
        await server.WriteAsync(
            "CREATE TABLE p(n INTEGER, k TEXT COLLATE RTRIM); CREATE INDEX part ON p(n) WHERE k < 'b'; "
                + "INSERT INTO p SELECT length(k), k FROM t"
        );
        await server.SealAsync();
        await server.RestartWithoutExtensionsAsync();
        FailureCode code = isOld ? FailureCode.Refused : 0;
        string[] restore = ["restore", server.Archive, "--to", _scratch.PathOf("b.db")];

        TestTerminal[] copies =
        [
            await RunAsync(server, code, "backup", _scratch.PathOf("a.db")),
            await new TestTerminal().ExpectAsync((int)code, restore),
        ];

        string[] expected = isOld
            ? ["is corrupt, or an extension replaces a collation", "is corrupt, or checking it needs --extension"]
            : ["index order not checked", "index order not checked"];
        Assert.All(copies, (each, i) => Assert.Contains(expected[i], each.Out + each.Talk, StringComparison.Ordinal));
        Assert.DoesNotContain("--extension", copies[0].Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("file", false)]
    [InlineData("directory", false)]
    [InlineData("archive", false)]
    [InlineData("file", true)]
    [InlineData("directory", true)]
    [InlineData("archive", true)]
    public async Task A_restore_needs_the_extension_that_replaces_a_collation_but_a_backup_does_not(
        string kind,
        bool isOld
    )
    {
        await using ArchivedServer server = await StartOrderedAsync(isOld);
        await server.SealAsync();
        string path = _scratch.PathOf("saved");
        string[] all = kind == "directory" ? ["--all"] : [];
        TestTerminal saved = await (
            kind == "archive"
                ? new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--to", path)
                : RunAsync(server, 0, ["backup", path, .. all])
        );
        await using ArchivedServer target = await StartEffectsAsync();
        if (kind == "file")
        {
            await RunAsync(target, 0, "configuration", "set", "extensions=order@1");
        }

        string[] restore = ["restore", kind == "archive" ? server.Archive : path, "--yes", .. all];

        TestTerminal refused = await RunAsync(target, FailureCode.Refused, restore);
        TestTerminal restored = await RunAsync(target, 0, [.. restore, .. NativeExtensions.FlagsOf(_extensions)]);

        Assert.Contains("index order not checked", saved.Out, StringComparison.Ordinal);
        Assert.Contains("--extension order@1=FILE", refused.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("rebuilt", restored.Talk, StringComparison.Ordinal);
        await AssertOrderedAsync(target);
    }

    [Fact]
    public async Task A_dump_is_restored_in_the_order_of_a_replaced_collation()
    {
        await using ArchivedServer server = await StartOrderedAsync();
        string path = _scratch.PathOf("dump.sql");
        string dump = (await RunAsync(server, 0, "dump")).Out;
        await File.WriteAllTextAsync(path, dump, TestContext.Current.CancellationToken);

        await RunAsync(server, 0, "restore", path, "--yes", "--safety-copy", _scratch.PathOf("safety.db"));

        await AssertOrderedAsync(server);
    }

    [Fact]
    public async Task A_restore_of_keys_that_differ_only_in_a_replaced_collation_names_the_flag()
    {
        await using ArchivedServer server = await StartOrderedAsync();
        await server.WriteAsync("INSERT INTO t VALUES ('a    ')");
        string path = _scratch.PathOf("saved.db");
        await RunAsync(server, 0, "backup", path);

        TestTerminal refused = await RunAsync(server, FailureCode.Refused, "restore", path, "--dry-run");

        Assert.Contains("add --extension", refused.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("off", false)]
    [InlineData("on", false)]
    [InlineData("off", true)]
    [InlineData("on", true)]
    public async Task An_archive_is_neither_verified_nor_vacuumed_without_its_collation(string changes, bool isOld)
    {
        await using ArchivedServer server = await StartOrderedAsync(isOld);
        await RunAsync(server, 0, "configuration", "set", $"changes={changes}");
        await server.WriteAsync("INSERT INTO u VALUES ('dddd')");
        await server.SealAsync();
        string[] verify = ["archive", "verify", server.Archive];

        TestTerminal without = await new TestTerminal().ExpectAsync((int)FailureCode.Refused, verify);
        TestTerminal with = await new TestTerminal().ExpectAsync(
            0,
            [.. verify, .. NativeExtensions.FlagsOf(_extensions)]
        );

        Assert.Contains("--extension order@1=FILE", without.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("index order", with.Out + with.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_archive_of_release_0_5_0_is_vacuumed_and_fully_checked_if_its_indexes_have_SQLites_order()
    {
        _extensions = NativeExtensions.Create(_scratch.CreateDirectory("extensions"));
        await using ArchivedServer server = await StartEffectsAsync(isOld: true);
        await RunAsync(server, 0, "configuration", "set", "extensions=vec@0.1.9");
        await RunAsync(server, 0, "configuration", "set", "changes=on");
        await server.WriteAsync(
            "CREATE VIRTUAL TABLE v USING vec0(e float[2]); CREATE TABLE t(k COLLATE NOCASE UNIQUE)"
        );
        await server.WriteAsync("INSERT INTO t VALUES ('a'), ('B'), ('c')");
        await server.SealAsync();

        TestTerminal verified = await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive, "--json");

        Assert.DoesNotContain("order", verified.Out + verified.Talk, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task The_JSON_of_each_copy_reports_that_its_index_order_was_not_checked()
    {
        await using ArchivedServer server = await StartOrderedAsync();

        // The verification of an archive fails if an index seems inconsistent.
        await server.WriteAsync("DELETE FROM t; DELETE FROM u");
        await server.SealAsync();

        TestTerminal[] copies =
        [
            await RunAsync(server, 0, "backup", _scratch.PathOf("a.db"), "--json"),
            await RunAsync(server, 0, "backup", _scratch.PathOf("b"), "--all", "--json"),
            await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--to", _scratch.PathOf("c"), "--json"),
            await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive, "--json"),
        ];

        Assert.All(copies, static each =>
            Assert.Contains("\"indexOrderUnchecked\":true", each.Out, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_directory_from_an_archive_of_release_0_5_0_is_restored_with_its_collation()
    {
        await using ArchivedServer server = await StartOrderedAsync(isOld: true);
        await server.SealAsync();
        string path = _scratch.PathOf("saved");
        await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--all", "--to", path);
        await using ArchivedServer target = await StartEffectsAsync();
        string[] restore = ["restore", path, "--all", "--yes"];

        TestTerminal refused = await RunAsync(target, FailureCode.Refused, restore);
        await RunAsync(target, 0, [.. restore, .. NativeExtensions.FlagsOf(_extensions)]);

        Assert.Contains("--extension order@1=FILE", refused.Talk, StringComparison.Ordinal);
        await AssertOrderedAsync(target);
    }

    [Fact]
    public async Task A_backup_is_fully_checked_if_no_extension_replaces_a_collation()
    {
        await using ArchivedServer server = await StartAsync();

        TestTerminal saved = await RunAsync(server, 0, "backup", _scratch.PathOf("saved.db"));

        Assert.Contains("verified, no errors found", saved.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CREATE INDEX sums ON t(digit_sum(n))", "digit_sum")]
    [InlineData("ALTER TABLE t ADD COLUMN kind TEXT AS (json_type(n, 'no path'))", "no path")]
    public async Task A_backup_names_a_table_that_it_could_not_check(string change, string reason)
    {
        await using ArchivedServer server = await StartAsync();
        await server.WriteAsync($"CREATE TABLE t(n); INSERT INTO t VALUES (42); {change}");

        TestTerminal saved = await RunAsync(server, 0, "backup", _scratch.PathOf("saved.db"));
        TestTerminal json = await RunAsync(server, 0, "backup", _scratch.PathOf("other.db"), "--json");

        Assert.Matches($@"verified, except for tables .* \(t: .*{reason}", saved.Out);
        Assert.Contains(
            "\"tablesUnchecked\":1",
            json.Out.Replace(" ", "", StringComparison.Ordinal),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_archive_is_not_called_intact_if_a_table_could_not_be_checked()
    {
        await using ArchivedServer server = await StartEffectsAsync();
        await server.WriteAsync(
            "CREATE TABLE t(n); INSERT INTO t VALUES (42); ALTER TABLE t ADD kind TEXT AS (json_type(n, 'no path'))"
        );
        await server.SealAsync();

        TestTerminal verified = await new TestTerminal().ExpectAsync(0, "archive", "verify", server.Archive);

        Assert.Contains("the table t can't be checked", verified.Talk, StringComparison.Ordinal);
        Assert.Contains("the checked part of the database is intact", verified.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dump_cannot_call_a_shared_name_whichever_files_the_command_has()
    {
        await using ArchivedServer server = await StartAsync(hasSibling: true);
        (string shared, string own) = (_scratch.PathOf("shared.sql"), _scratch.PathOf("own.sql"));
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await File.WriteAllTextAsync(shared, "CREATE TABLE t AS SELECT digit_sum(42) AS n;", cancellation);
        await File.WriteAllTextAsync(own, "CREATE TABLE t AS SELECT sibling_sum(42) AS n;", cancellation);
        string[] one = NativeExtensions.FlagsOf(_extensions[^1..]);

        foreach (string[] flags in new[] { one, NativeExtensions.FlagsOf(_extensions) })
        {
            TestTerminal refused = await RunAsync(server, FailureCode.Refused, ["restore", shared, .. flags]);
            Assert.Contains("both pure@1 and sibling@1 define it", refused.Talk, StringComparison.Ordinal);
        }

        await RunAsync(server, 0, ["restore", own, .. one]);
        Assert.Equal("6", await server.ReadAsync("SELECT n FROM t"));
    }

    [Fact]
    public async Task An_undo_that_uses_no_extension_needs_no_flag()
    {
        await using ArchivedServer server = await StartAsync();
        await server.WriteAsync("CREATE TABLE u(n); CREATE INDEX i ON u(digit_sum(n))");
        await server.WriteAsync("CREATE TABLE t(n); INSERT INTO t VALUES (42)");
        ulong entry = await server.WriteAsync("DELETE FROM t");
        await server.SealAsync();

        await RunAsync(server, 0, "archive", "undo", server.Archive, $"{entry}", "--yes");

        Assert.Equal("42", await server.ReadAsync("SELECT n FROM t"));
    }

    [Theory]
    [InlineData("csv")]
    [InlineData("tsv")]
    public async Task Every_type_of_vec0_column_is_imported_and_so_is_an_export(string format)
    {
        const string Columns =
            "shard int partition key, e float[2] distance_metric=cosine, small int8[2], bits bit[8], year INTEGER, "
            + "score float, seen boolean, zip text, +weight double, +raw blob, chunk_size=8";
        const string Rows = """
            rowid|shard|e|small|bits|year|score|seen|zip|weight|raw
            7|1|[1,2]|[-3,4]|x'0f'|2021|3|true|02134|1.5|x'00ff'
            9|2|[3,4.5]|[5,6]|x'f0'|2024|0.25|0|10115||

            """;
        const string Values =
            "SELECT concat_ws('|', rowid, quote(shard), vec_to_json(e), vec_to_json(small), hex(bits), quote(year), "
            + "quote(score), seen, quote(zip), quote(weight), quote(raw)) FROM ";
        await using ArchivedServer server = await StartAsync();
        await server.WriteAsync(
            $"CREATE VIRTUAL TABLE v USING vec0({Columns}); CREATE VIRTUAL TABLE w USING vec0({Columns})"
        );
        string file = _scratch.PathOf($"rows.{format}");
        string text =
            format == "tsv"
                ? Rows.Replace('|', '\t')
                : Rows.Replace("[", "\"[", StringComparison.Ordinal)
                    .Replace("]", "]\"", StringComparison.Ordinal)
                    .Replace('|', ',');
        await File.WriteAllTextAsync(file, text, TestContext.Current.CancellationToken);

        TestTerminal import = await RunAsync(server, 0, "import", file, "v");
        string export = (await RunAsync(server, 0, "query", "SELECT * FROM v", "-o", "csv")).Out;
        file = _scratch.PathOf("export.csv");
        await File.WriteAllTextAsync(file, export, TestContext.Current.CancellationToken);
        await RunAsync(server, 0, "import", file, "w");

        const string Expected =
            "\"7|1|[1.000000,2.000000]|[-3,4]|0F|2021|3.0|1|'02134'|1.5|X'00FF'\" "
            + "\"9|2|[3.000000,4.500000]|[5,6]|F0|2024|0.25|0|'10115'|NULL|NULL\"";
        Assert.Equal(Expected, await server.ReadAsync($"{Values}v ORDER BY rowid"));
        Assert.Equal(Expected, await server.ReadAsync($"{Values}w ORDER BY rowid"));
        Assert.DoesNotContain("as text", import.Talk, StringComparison.Ordinal);
    }

    private static Task<TestTerminal> RunAsync(ArchivedServer server, FailureCode code, params string[] typed) =>
        new TestTerminal().ExpectAsync((int)code, [.. typed, "-c", server.Peer]);

    private static async Task AssertOrderedAsync(ArchivedServer server)
    {
        Assert.Equal("ccc bb a", await server.ReadAsync("SELECT k FROM t ORDER BY k"));
        Assert.Equal("ccc bb a", await server.ReadAsync("SELECT k FROM u INDEXED BY i ORDER BY k"));
        Assert.Equal("ok", await server.ReadAsync("PRAGMA integrity_check"));
    }

    // An old server has the rule set of release 0.5.0, which doesn't store the replaced collations.
    private Task<ArchivedServer> StartEffectsAsync(bool isOld = false) =>
        ArchivedServer.StartAsync(
            replication: ReplicationMode.Effects,
            extensions: _extensions,
            rules: isOld ? RuleSets.Sixth : null
        );

    // The extension's RTRIM puts the longest text first.
    private async Task<ArchivedServer> StartOrderedAsync(bool isOld = false)
    {
        _extensions = [NativeExtensions.CreateOrder(_scratch.CreateDirectory("extensions"))];
        ArchivedServer server = await StartEffectsAsync(isOld);
        await RunAsync(server, 0, "configuration", "set", "extensions=order@1");
        await server.WriteAsync("CREATE TABLE t(k TEXT COLLATE RTRIM PRIMARY KEY) WITHOUT ROWID");
        await server.WriteAsync("CREATE TABLE u(k TEXT COLLATE RTRIM); CREATE INDEX i ON u(k)");
        await server.WriteAsync("INSERT INTO t VALUES ('a'), ('bb'), ('ccc'); INSERT INTO u SELECT k FROM t");
        return server;
    }

    private async Task<ArchivedServer> StartAsync(bool hasSibling = false)
    {
        string directory = _scratch.CreateDirectory("extensions");
        _extensions = NativeExtensions.Create(directory);
        _extensions = hasSibling ? [.. _extensions, NativeExtensions.CreateSibling(directory)] : _extensions;
        ArchivedServer server = await StartEffectsAsync();
        await RunAsync(server, 0, "configuration", "set", NativeExtensions.Setting + (hasSibling ? ",sibling@1" : ""));
        return server;
    }
}
