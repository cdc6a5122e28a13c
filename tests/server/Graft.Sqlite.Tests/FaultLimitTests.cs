using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>SQLite's check stops after 100 faults. Faults that Graft ignores must not hide a damaged index.</summary>
public sealed class FaultLimitTests : IDisposable
{
    private const string Damage = "row 1000 missing from index numbers";
    private const string Mistyped = "(NUMERIC value in t.c), as after libSQL's ALTER COLUMN";

    // SQLite can't open this table, so the other tables are checked one at a time.
    private const string Unopenable =
        "CREATE TABLE gone(a); CREATE VIRTUAL TABLE last USING fts4(content=gone); DROP TABLE gone;";

    private const string SwapColumns =
        "INSERT INTO \"1st\" VALUES (1, 2); PRAGMA writable_schema=ON; "
        + "UPDATE sqlite_master SET sql=replace(sql, '(a)', '(b)') WHERE name='first';";

    private readonly string _path = $"{TestDatabase.NewRoot()}.db";

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData(99, "")]
    [InlineData(99, Unopenable)]
    [InlineData(100, "")]
    [InlineData(999, "")]
    public void A_damaged_index_is_found_after_ignored_faults(int nulls, string other)
    {
        Make(nulls, other);

        using DatabaseFile file = DatabaseFile.Open(_path);

        Assert.Equal(Damage, file.FindFault());
    }

    [Fact]
    public void An_intact_database_with_many_ignored_faults_passes()
    {
        Make(999, isDamaged: false);

        using DatabaseFile file = DatabaseFile.Open(_path);

        Assert.Null(file.FindFault());
    }

    [Fact]
    public void A_table_whose_check_stops_at_the_limit_is_not_reported_as_intact()
    {
        Make(100, Unopenable);

        using DatabaseFile file = DatabaseFile.Open(_path);
        DatabaseFileException failed = Assert.Throws<DatabaseFileException>(file.FindFault);

        Assert.Contains("the table t stops after 100", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_table_whose_name_starts_with_a_digit_is_checked_on_its_own_too()
    {
        Make(0, $"{Unopenable} CREATE TABLE \"1st\"(a, b); CREATE INDEX first ON \"1st\"(a); {SwapColumns}", false);

        using DatabaseFile file = DatabaseFile.Open(_path);

        Assert.Equal("row 1 missing from index first", file.FindFault());
    }

    [Fact]
    public void Faults_of_a_collated_index_leave_the_check_of_their_table_incomplete()
    {
        Make(0, $"{Unopenable} CREATE INDEX texts ON t(k);");

        using DatabaseFile file = DatabaseFile.Open(_path);
        CheckResult result = file.Check(lacksCollation: null, out _);

        Assert.Null(result.Fault);
        Assert.NotNull(result.WhyIncomplete);
    }

    [Fact]
    public void The_order_of_an_index_is_unknown_if_its_check_stops_at_the_limit()
    {
        Make(100, "CREATE INDEX texts ON t(k) WHERE id > 500;", isDamaged: false);

        using DatabaseFile file = DatabaseFile.Open(_path);

        Assert.False(file.HasOwnOrder());
    }

    [Fact]
    public void A_value_of_the_wrong_type_does_not_make_the_order_of_an_index_unknown()
    {
        Make(0, "CREATE INDEX texts ON t(k) WHERE id = 1; UPDATE t SET c = 5 WHERE id = 1;", isDamaged: false);

        using DatabaseFile file = DatabaseFile.Open(_path);

        Assert.True(file.HasOwnOrder());
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(false, Unopenable)]
    [InlineData(true, "")]
    [InlineData(true, Unopenable)]
    public void Only_from_rule_set_7_is_an_index_rebuilt_whose_damage_follows_the_limit(bool isNew, string other)
    {
        Make(100, other);
        SqlRules rules = isNew ? RuleSets.Seventh : RuleSets.Sixth;
        var check = new CorruptionCheck(Open, new VirtualTime());
        using SqliteConnection loaded = Open();

        string? corruption = check.Check(rules);
        string? refusal = LoadedDatabase.Refuse(loaded, rules, SqlErrors.For(rules), builds: true, out _);

        Assert.Null(corruption ?? refusal);
        Assert.Equal(isNew, check.HasBadIndexes);
        Assert.Equal(isNew ? "1000" : null, loaded.Scalar("SELECT id FROM t INDEXED BY numbers WHERE b = 0"));
    }

    // Released rule sets have loaded such files. Calling one corrupt would make every node discard its database.
    [Fact]
    public void A_value_of_the_wrong_type_past_the_limit_is_not_corruption()
    {
        Make(100, "UPDATE t SET c = 5 WHERE id = 1000;", isDamaged: false);
        using SqliteConnection loaded = Open();
        using DatabaseFile file = DatabaseFile.Open(_path);

        Assert.All(RuleSets.All.Take(1..7), rules => Assert.Null(LoadedDatabase.Refuse(loaded, rules)));
        Assert.Null(new CorruptionCheck(Open, new VirtualTime()).Check());
        Assert.Null(IntegrityCheck.Verdict(loaded).Fault);
        Assert.Null(file.FindFault());
    }

    [Theory]
    [InlineData("")]
    [InlineData(Unopenable)]
    public void From_rule_set_8_a_load_refuses_a_value_of_the_wrong_type_past_the_limit(string other)
    {
        Make(100, $"UPDATE t SET c = 5 WHERE id = 1000; {other}", isDamaged: false);
        using SqliteConnection loaded = Open();

        string? before = LoadedDatabase.Refuse(loaded, RuleSets.Seventh);
        string? now = LoadedDatabase.Refuse(loaded, RuleSets.Eighth);

        Assert.Null(before);
        Assert.Contains("values of another type (NUMERIC value in ", now, StringComparison.Ordinal);
        Assert.Null(new CorruptionCheck(Open, new VirtualTime()).Check(RuleSets.Eighth));
    }

    [Fact]
    public async Task A_node_keeps_its_database_if_fixing_the_nulls_reveals_a_value_of_the_wrong_type()
    {
        Make(100, "UPDATE t SET c = 5 WHERE id = 1000;", isDamaged: false);
        await using TestDatabase database = await TestDatabase.OpenAsync(static options =>
            options with
            {
                Rules = RuleSets.Sixth,
            }
        );
        Assert.Null((await SnapshotTests.LoadAsync(database, await ReadFileAsync())).Refusal);

        Assert.Null((await database.ExecuteAsync("UPDATE t SET n = 1 WHERE id <= 100")).FirstFailure);
        await database.RestoreAsync(await database.ImageAsync(), database.Index);
        await File.WriteAllBytesAsync(_path, await database.FileAsync(), TestContext.Current.CancellationToken);

        Assert.Null((await database.ExecuteAsync("DELETE FROM t WHERE id = 1")).FirstFailure);
        using SqliteConnection stored = Open();
        Assert.NotEqual("ok", stored.Scalar("PRAGMA quick_check"));
        Assert.Null(StoredDataCheck.Verdict(stored));
        Assert.Null(new CorruptionCheck(Open, new VirtualTime()).Check());
        Assert.Null(new CorruptionCheck(Open, new VirtualTime()).Check(RuleSets.Sixth));
    }

    // SQLite copies the records without checking their types (xferOptimization in insert.c).
    [Fact]
    public async Task A_value_of_the_wrong_type_that_plain_sql_stored_survives_a_snapshot_and_a_backup()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(a ANY) STRICT; CREATE TABLE u(a BLOB) STRICT; INSERT INTO t VALUES (5); "
                + "INSERT INTO u SELECT * FROM t"
        );

        await database.RestoreAsync(await database.ImageAsync(), database.Index);
        await using (FileStream backup = File.Create(_path))
        {
            await database.Machine.BackupAsync(backup, vacuum: false, TestContext.Current.CancellationToken);
        }

        Assert.Null((await SnapshotTests.LoadAsync(database, await ReadFileAsync())).Refusal);
        Assert.Equal("'non-BLOB value in u.a'", await database.RowsAsync("PRAGMA quick_check"));
        Assert.Null(ExternalFile.FindFault(_path, library: null, out _));
        using DatabaseFile file = DatabaseFile.Open(_path);
        Assert.Null(file.FindFault());
    }

    [Fact]
    public void Every_rule_set_refuses_to_load_a_value_that_an_update_would_convert()
    {
        Make(0, "UPDATE t SET c = 5;", isDamaged: false);

        using SqliteConnection loaded = Open();

        Assert.All(RuleSets.All, rules =>
            Assert.Contains(Mistyped, LoadedDatabase.Refuse(loaded, rules), StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Values_of_the_wrong_type_do_not_hide_damage_from_a_quick_check()
    {
        Make(
            0,
            "UPDATE t SET c = 5; CREATE VIRTUAL TABLE r USING rtree(id, x, y); INSERT INTO r VALUES (1, 2, 3); "
                + "DELETE FROM r_rowid;"
        );

        using SqliteConnection stored = Open();

        Assert.StartsWith("In RTree ", StoredDataCheck.Verdict(stored), StringComparison.Ordinal);
        Assert.StartsWith("In RTree ", ExternalFile.FindFault(_path, library: null, out _), StringComparison.Ordinal);
    }

    private Task<byte[]> ReadFileAsync() => File.ReadAllBytesAsync(_path, TestContext.Current.CancellationToken);

    private SqliteConnection Open() =>
        SqliteConnection.Open(SqliteLibrary.Load(null), _path, OpenFlags.ReadWrite | OpenFlags.NoMutex, vfs: null);

    // The first rows violate NOT NULL, and the last row is missing from an index.
    private void Make(int nulls, string other = "", bool isDamaged = true) =>
        DatabaseFile.Make(
            _path,
            $"""
            CREATE TABLE t(id INTEGER PRIMARY KEY, n DEFAULT 1, k TEXT COLLATE BINARY, a INTEGER, b INTEGER, c BLOB);
            CREATE INDEX numbers ON t(a);
            WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 1000)
            INSERT INTO t SELECT i, iif(i > {nulls}, 1, NULL), iif(i % 2, 'a', 'B') || i, i, i % 1000, NULL FROM s;
            {other}
            PRAGMA writable_schema=ON;
            UPDATE sqlite_master SET sql=replace(replace(replace(sql, 'DEFAULT 1', 'NOT NULL'), 'BINARY', 'NOCASE'),
                'c BLOB', 'c TEXT') WHERE name='t';
            UPDATE sqlite_master SET sql=replace(sql, 't(a)', 't(b)') WHERE {(isDamaged ? 1 : 0)};
            """
        );
}
