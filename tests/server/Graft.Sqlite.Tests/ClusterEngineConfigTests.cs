namespace Graft.Sqlite.Tests;

public sealed class ClusterEngineConfigTests
{
    private static Fingerprint Another => new("0123456789abcdef0123456789abcdef", "SQLite 9.9.9");

    [Theory]
    [InlineData("ATOMIC_INTRINSICS=0", "ATOMIC_INTRINSICS=1")]
    [InlineData("MUTEX_W32", "MUTEX_PTHREADS")]
    public void Only_released_rules_tell_the_Windows_build_from_the_Linux_build(string windows, string linux)
    {
        Assert.Equal(linux, FingerprintProbe.Normalize(windows, RuleSets.Fifth));
        Assert.Equal(windows, FingerprintProbe.Normalize(windows, RuleSets.Fourth));
    }

    [Fact]
    public async Task Requests_are_rejected_until_the_engine_is_agreed()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(agrees: false);
        Assert.False(database.Machine.HasAgreed);
        SqlAnswer early = await database.ExecuteAsync("CREATE TABLE t(a)");
        Assert.Contains("hasn't agreed", early.Refusal!.Message, StringComparison.Ordinal);
        Assert.Null((await database.AgreeAsync(database.Machine.Proposal)).Refusal);
        Assert.Null((await database.ExecuteAsync("CREATE TABLE t(a)")).FirstFailure);
    }

    [Fact]
    public async Task The_first_engine_proposal_wins_and_a_different_one_is_rejected()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        Assert.Null((await database.AgreeAsync(SqlCommandCodec.Encode(database.Machine.InForce!))).Refusal);
        SqlAnswer other = await database.AgreeAsync(SqlCommandCodec.Encode(Another));
        Assert.Contains("9.9.9", other.Refusal!.Message, StringComparison.Ordinal);
        Assert.Contains(database.Machine.LibraryVersion, other.Refusal.Message, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync("CREATE TABLE t(a)")).FirstFailure);
    }

    [Fact]
    public async Task A_node_restarted_with_other_options_keeps_the_agreed_settings()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(p REFERENCES p)");

        await database.ReopenAsync(static options => options with { ForeignKeys = false });

        Assert.NotNull((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
    }

    [Fact]
    public async Task A_node_without_a_foreign_key_setting_uses_the_clusters_bootstrap_setting()
    {
        await using TestDatabase founder = await TestDatabase.OpenAsync(static options =>
            options with
            {
                ForeignKeys = false,
            }
        );
        await founder.ExecuteAsync("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(p REFERENCES p)");

        // Restart the first node without the setting, and join a second one with an empty disk.
        await founder.ReopenAsync(static options => new SqliteOptions
        {
            Directory = options.Directory,
            Inline = true,
            Time = options.Time,
            DigestBytesPerSecond = long.MaxValue,
        });
        await using TestDatabase joined = await TestDatabase.OpenAsync(agrees: false);
        Assert.Null((await joined.AgreeAsync(founder.Machine.Proposal)).Refusal);
        await joined.ExecuteAsync("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(p REFERENCES p)");

        foreach (TestDatabase database in (TestDatabase[])[founder, joined])
        {
            Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
            Assert.Equal("0", await database.RowsAsync("PRAGMA foreign_keys"));
            Assert.True(database.Machine.IsOwnInForce);
            Assert.False(database.Machine.EnforcesForeignKeys);
        }
    }

    [Fact]
    public async Task A_proposal_for_an_incompatible_engine_halts_the_node()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(agrees: false);
        await Assert.ThrowsAsync<SqliteLibraryException>(() => database.AgreeAsync(SqlCommandCodec.Encode(Another)));
        await database.ReopenAsync();
        Assert.False(database.Machine.HasAgreed);
    }

    /// <summary>
    /// Mimics how SQLite 3.35 sees a STRICT table: the unknown keyword is an error, which must not be reported as
    /// corruption.
    /// </summary>
    [Fact]
    public async Task A_schema_from_a_newer_sqlite_is_reported_as_a_version_mismatch()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a)");
        string path = Assert.Single(Directory.GetFiles(database.Directory, "state-*.db"));
        await database.Machine.DisposeAsync();
        using (
            SqliteConnection other = SqliteConnection.Open(
                SqliteLibrary.Load(null),
                path,
                OpenFlags.ReadWrite | OpenFlags.NoMutex,
                vfs: null
            )
        )
        {
            other.Execute(
                "PRAGMA writable_schema=ON; UPDATE sqlite_master SET sql='CREATE TABLE t(a) NEWER' WHERE name='t'"
            );
        }

        SqliteLibraryException told = await Assert.ThrowsAsync<SqliteLibraryException>(() => database.ReopenAsync());
        Assert.Contains(database.Machine.LibraryVersion, told.Message, StringComparison.Ordinal);
        Assert.Contains("--sqlite", told.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void FingerprintsTellSettingsApartAndAreOtherwiseTheSame()
    {
        SqliteLibrary library = SqliteLibrary.Load(null);
        Fingerprint[] all =
        [
            .. RuleSets.All.SelectMany(rules =>
                new[]
                {
                    FingerprintProbe.Of(library, foreignKeys: true, rules),
                    FingerprintProbe.Of(library, foreignKeys: false, rules),
                }
            ),
        ];
        Assert.Equal(all[0], FingerprintProbe.Of(library, foreignKeys: true, RuleSets.First));
        Assert.Equal(
            2 * RuleSets.All.Count,
            all.Select(static one => one.Value).Distinct(StringComparer.Ordinal).Count()
        );
    }
}
