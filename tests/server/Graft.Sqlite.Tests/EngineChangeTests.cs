using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests engine changes on a single node. Changing a setting yields a new engine just as changing the library does, and
/// works on any host.
/// </summary>
public class EngineChangeTests : BothModesTests
{
    private const string OfTheSystem = "libsqlite3.so.0";

    private static readonly NodeId Node = new(1);

    private static Fingerprint Unknown => new("0123456789abcdef0123456789abcdef", "SQLite 9.9.9");

    private Engine WithoutForeignKeys => new(SqliteLibrary.Load(null), foreignKeys: false, Newest);

    [Fact]
    public async Task A_new_engine_takes_effect_at_its_entry_and_survives_a_restart()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(p REFERENCES p)");
        Assert.NotNull((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);

        Assert.Null((await ChangeAsync(database, WithoutForeignKeys.Fingerprint)).Refusal);

        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
        await database.ReopenAsync();
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (2)")).FirstFailure);
        Assert.Equal("1\n2", await database.RowsAsync("SELECT p FROM t"));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    [Fact]
    public async Task A_restored_snapshot_uses_the_engine_it_was_taken_with()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);
        await database.ExecuteAsync("CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(p REFERENCES p)");
        byte[] earlier = await database.ImageAsync();
        await ChangeAsync(database, WithoutForeignKeys.Fingerprint);
        byte[] later = await database.ImageAsync();

        await database.RestoreAsync(earlier, 1);
        Assert.NotNull((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
        await database.RestoreAsync(later, 9);
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
    }

    [Fact]
    public async Task An_engine_change_requires_an_offer_and_the_current_fingerprint()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode);

        SqlAnswer unasked = await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, Unknown));
        Assert.Contains(
            "all nodes must be started with SQLite 9.9.9",
            unasked.Refusal!.Message,
            StringComparison.Ordinal
        );

        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(Node, WithoutForeignKeys.Fingerprint));
        SqlAnswer late = await database.AgreeAsync(
            SqlCommandCodec.EncodeRenewal(Unknown.Value, WithoutForeignKeys.Fingerprint)
        );
        Assert.Contains("has already switched to", late.Refusal!.Message, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync("CREATE TABLE t(a)")).FirstFailure);
    }

    [Fact]
    public async Task A_node_without_the_new_engine_halts_before_the_change_and_can_reopen()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await database.ExecuteAsync("CREATE TABLE t(a)");

        SqliteLibraryException halted = await Assert.ThrowsAsync<SqliteLibraryException>(() =>
            ChangeAsync(database, Unknown)
        );

        Assert.Contains("9.9.9", halted.Message, StringComparison.Ordinal);
        Assert.Contains(database.Machine.LibraryVersion, halted.Message, StringComparison.Ordinal);
        await database.ReopenAsync();
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
    }

    /// <summary>A change of library or setting copies the database; a change of rule set leaves it in place.</summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public async Task An_engine_change_survives_power_loss_at_any_point(ulong seed, bool isOfRules)
    {
        var disk = new SimulatedDisk(new SeededRandom(seed));
        Fingerprint next = (
            isOfRules ? new Engine(SqliteLibrary.Load(null), foreignKeys: true, Newest) : WithoutForeignKeys
        ).Fingerprint;
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                Disk = disk,
                Rules = isOfRules ? RuleSets.First : Newest,
            }
        );
        await database.ExecuteAsync(
            "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE t(p REFERENCES p); CREATE TABLE r(x); "
                + "INSERT INTO r VALUES (random());"
                + "CREATE VIRTUAL TABLE gifts USING rtree(id, x0, x1); CREATE TABLE gifts_content(note)"
        );
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(Node, next));
        await database.Machine.CheckpointAsync();
        (string before, UInt128 digest) = (database.InForce, await database.DigestAsync());
        var losses = new List<SimulatedDisk>();
        disk.WhileStalled = () => losses.Add(disk.Fork());
        disk.SetRate(DiskCall.Write, DiskFault.Stall, 1000);
        disk.SetRate(DiskCall.Flush, DiskFault.Stall, 1000);
        disk.SetRate(DiskCall.FlushDirectory, DiskFault.Stall, 1000);
        byte[] change = SqlCommandCodec.EncodeRenewal(before, next);
        Assert.Null((await database.AgreeAsync(change)).Refusal);
        disk.StopFaults();
        losses.Add(disk.Fork());

        var found = new HashSet<string>(StringComparer.Ordinal);
        foreach (SimulatedDisk left in losses)
        {
            left.Crash(CrashMode.Drawn);
            await using TestDatabase again = await TestDatabase.OpenAsync(Mode, options =>
                options with
                {
                    Disk = left,
                }
            );
            Assert.Equal(digest, await again.DigestAsync());
            found.Add(again.InForce);
            if (again.InForce == before)
            {
                Assert.Null((await again.AgreeAsync(change)).Refusal);
            }

            Assert.Null(
                (
                    await again.ExecuteAsync(
                        isOfRules ? "INSERT INTO gifts_content VALUES (1)" : "INSERT INTO t VALUES (1)"
                    )
                ).FirstFailure
            );
            Assert.Equal("'ok'", await again.RowsAsync("PRAGMA integrity_check"));
        }

        Assert.Equal(2, found.Count);
    }

    /// <summary>Loads two libraries in one process and moves the state from one to the other and back.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task TwoLibrariesTakeTurnsAsync()
    {
        Engine other = OtherLibrary();
        string root = TestDatabase.NewRoot();
        await using TestDatabase database = await TestDatabase.OpenAsync(
            Mode,
            static options => options with { Inline = false },
            root: root
        );
        string bundled = database.Machine.LibraryVersion;
        await database.ExecuteAsync(
            "CREATE TABLE t(a, at DEFAULT CURRENT_TIMESTAMP); CREATE VIRTUAL TABLE f USING fts5(x); "
                + "INSERT INTO t(a) VALUES (sqlite_version()); INSERT INTO f VALUES ('one')"
        );

        // After an upgrade, the node keeps using its saved copy of the previous library.
        await database.ReopenAsync(static options => options with { Library = OfTheSystem });
        Assert.Equal(bundled, database.Machine.LibraryVersion);
        await database.ExecuteAsync("INSERT INTO t(a) VALUES (sqlite_version())");

        Assert.Null((await ChangeAsync(database, other.Fingerprint)).Refusal);
        Assert.Equal(other.Library.Version, database.Machine.LibraryVersion);
        await database.ExecuteAsync("INSERT INTO t(a) VALUES (sqlite_version()); INSERT INTO f VALUES ('two')");

        // After a downgrade, the node uses its saved copy of the newer library.
        await database.ReopenAsync(static options => options with { Library = null });
        await database.ExecuteAsync("INSERT INTO t(a) VALUES (sqlite_version())");
        Assert.Equal(
            $"'{bundled}'\n'{bundled}'\n'{other.Library.Version}'\n'{other.Library.Version}'",
            await database.RowsAsync("SELECT a FROM t ORDER BY rowid")
        );
        Assert.Equal("2", await database.RowsAsync("SELECT count(*) FROM f WHERE f MATCH 'one OR two'"));
        Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
    }

    /// <summary>
    /// Upgrades to a release with new rules and the same SQLite, then to one with a different SQLite, before the
    /// cluster has switched to either.
    /// </summary>
    [Fact]
    public async Task A_saved_library_works_with_an_older_rule_set_than_it_was_saved_for()
    {
        string version = OtherLibrary().Library.Version;
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Inline = false,
                Library = OfTheSystem,
                Rules = RuleSets.First,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");
        string inForce = database.InForce;
        string engines = Path.Combine(Path.GetDirectoryName(database.Directory)!, "engines");
        File.Delete(Path.Combine(engines, $"{inForce}.library"));
        await database.ReopenAsync(options => options with { Rules = Newest });
        Assert.False(File.Exists(Path.Combine(engines, $"{inForce}.library")));

        await database.ReopenAsync(static options => options with { Library = null });

        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
        Assert.Equal(
            (inForce, version, 1),
            (database.InForce, database.Machine.LibraryVersion, database.Machine.SqlRulesVersion)
        );
    }

    [Fact]
    public async Task AnOlderSqliteDoesNotTakeOverWhatItCannotReadAsync()
    {
        Engine other = OtherLibrary();
        Assert.SkipUnless(other.Library.VersionNumber < 3_043_000, $"{OfTheSystem} knows octet_length().");
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, static options =>
            options with
            {
                Inline = false,
            }
        );
        Assert.Null(
            (await database.ExecuteAsync("CREATE TABLE t(a); CREATE INDEX i ON t(octet_length(a))")).FirstFailure
        );
        await database.ReopenAsync(static options => options with { Library = OfTheSystem });

        SqlAnswer refused = await ChangeAsync(database, other.Fingerprint);

        Assert.Contains("octet_length", refused.Refusal?.Message, StringComparison.Ordinal);
        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (1)")).FirstFailure);
        await database.ExecuteAsync("DROP INDEX i");
        Assert.Null((await ChangeAsync(database, other.Fingerprint)).Refusal);
        Assert.Equal("1", await database.RowsAsync("SELECT a FROM t"));
    }

    private static async Task<SqlAnswer> ChangeAsync(TestDatabase database, Fingerprint next)
    {
        await database.AgreeAsync(SqlCommandCodec.EncodeOffer(Node, next));
        return await database.AgreeAsync(SqlCommandCodec.EncodeRenewal(database.InForce, next));
    }

    private Engine OtherLibrary()
    {
        try
        {
            return new Engine(SqliteLibrary.Load(OfTheSystem), foreignKeys: true, Newest);
        }
        catch (SqliteLibraryException)
        {
            Assert.Skip($"This machine has no {OfTheSystem}.");
            throw;
        }
    }
}
