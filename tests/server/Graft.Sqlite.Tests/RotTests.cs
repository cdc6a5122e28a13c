using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests a corrupt database file. The operation that hits the corruption fails, and the node discards the file and
/// recovers from a snapshot and the log.
/// </summary>
public sealed class RotTests
{
    private const int PageBytes = 4096;

    // The root page of _graft_row.
    private const int OwnRowsPage = 2;

    [Fact]
    public async Task A_write_that_hits_corruption_throws_and_the_file_is_discarded()
    {
        (TestDatabase database, SimulatedDisk disk) = await RottenAsync();
        await using TestDatabase own = database;

        await ExpectGivenUpAsync(async () => await database.ExecuteAsync("UPDATE t SET a=a || 'x'"));

        await ExpectNewStartAsync(database, disk);
    }

    [Fact]
    public async Task TheErrorNamesTheEntryAsync()
    {
        (TestDatabase database, _) = await RottenAsync();
        await using TestDatabase own = database;

        SqlRequest[] requests = [TestDatabase.Request("SELECT 1"), TestDatabase.Request("UPDATE t SET a=a || 'x'")];
        SqliteException told = await Assert.ThrowsAsync<SqliteException>(() => database.ApplyAsync(requests));

        Assert.Contains($"(at entry {database.Index}", told.Message, StringComparison.Ordinal);
        Assert.Contains("UPDATE t SET a=a || ?", told.Message, StringComparison.Ordinal);
        Assert.Equal(1, told.Data["Graft.Position"]);
    }

    [Fact]
    public async Task A_query_that_hits_corruption_fails_and_the_next_write_reports_it()
    {
        (TestDatabase database, SimulatedDisk disk) = await RottenAsync();
        await using TestDatabase own = database;

        Assert.Contains(
            "malformed",
            (
                await Assert.ThrowsAsync<SqliteException>(() => database.RowsAsync("SELECT sum(length(a)) FROM t"))
            ).Message,
            StringComparison.Ordinal
        );

        await ExpectGivenUpAsync(async () => await database.ExecuteAsync("INSERT INTO u VALUES (1)"));
        await ExpectNewStartAsync(database, disk);
    }

    [Fact]
    public async Task Corruption_found_by_a_digest_is_reported_by_the_next_write()
    {
        (TestDatabase database, _) = await RottenAsync();
        await using TestDatabase own = database;

        await Assert.ThrowsAsync<SqliteException>(() => database.DigestAsync());

        await ExpectGivenUpAsync(async () => await database.CommitAsync());
    }

    /// <summary>A snapshot would let the log discard the entries needed to rebuild the state.</summary>
    [Fact]
    public async Task A_corrupt_file_does_not_become_a_snapshot()
    {
        (TestDatabase database, _) = await RottenAsync();
        await using TestDatabase own = database;

        await Assert.ThrowsAsync<SqliteException>(() => database.ImageAsync());

        await ExpectGivenUpAsync(async () => await database.CommitAsync());
    }

    [Fact]
    public async Task A_file_that_cannot_be_opened_is_discarded_at_startup()
    {
        (TestDatabase database, SimulatedDisk disk) = await RottenAsync();
        await using TestDatabase own = database;
        disk.LoseSector(Name(disk), 0, LostSectorContent.Zeros);

        await ExpectGivenUpAsync(() => database.ReopenAsync());

        await ExpectNewStartAsync(database, disk);
    }

    [Fact]
    public async Task A_file_with_corrupt_internal_rows_is_discarded_at_startup()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Disk = disk,
            }
        );
        await database.ExecuteAsync("CREATE TABLE u(a)");
        await database.Machine.CheckpointAsync();
        await database.ReopenAsync();

        // SQLite reads a page from the WAL while it is there, so corrupt both files.
        string name = Name(disk);
        foreach (string wal in disk.VisibleFiles.Where(file => file == $"{name}-wal").ToArray())
        {
            disk.LoseSector(wal, 0, LostSectorContent.Zeros);
        }

        disk.LoseSector(name, (OwnRowsPage - 1) * PageBytes, LostSectorContent.Zeros);

        await ExpectGivenUpAsync(() => database.ReopenAsync());
        await ExpectNewStartAsync(database, disk);
    }

    [Fact]
    public async Task Restoring_a_snapshot_clears_the_corruption()
    {
        await using TestDatabase sound = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await sound.ExecuteAsync("CREATE TABLE t(a); INSERT INTO t VALUES (1)");
        byte[] image = await sound.ImageAsync();
        (TestDatabase database, _) = await RottenAsync();
        await using TestDatabase own = database;
        await Assert.ThrowsAsync<SqliteException>(() => database.DigestAsync());

        await database.RestoreAsync(image, 9);

        Assert.Null((await database.ExecuteAsync("INSERT INTO t VALUES (2)")).FirstFailure);
    }

    [Fact]
    public void A_suspect_file_is_checked_even_if_its_predecessor_just_passed()
    {
        string path = ":memory:";
        var check = new CorruptionCheck(
            () => SqliteConnection.Open(SqliteLibrary.Load(null), path, OpenFlags.ReadOnly | OpenFlags.NoMutex, null),
            new VirtualTime()
        );
        Assert.Null(check.Check());

        path = typeof(RotTests).Assembly.Location;
        check.Forget();
        check.Suspect(new SqliteException(ResultCode.Corrupt, "database disk image is malformed"));

        Assert.Contains("not a database", check.Find(), StringComparison.Ordinal);
    }

    // Zeroes the header of the page in the middle of the file, which belongs to the table.
    private static async Task<(TestDatabase Database, SimulatedDisk Disk)> RottenAsync()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Disk = disk,
            }
        );
        await database.ExecuteAsync(
            "CREATE TABLE u(a); CREATE TABLE t(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
                + "WHERE i < 400) INSERT INTO t SELECT hex(randomblob(500)) FROM n"
        );
        await database.Machine.CheckpointAsync();

        // This write resets the WAL, which until now still holds every page.
        await database.ExecuteAsync("INSERT INTO u VALUES (0)");
        await database.ReopenAsync();
        string name = Name(disk);
        disk.LoseSector(name, disk.ReadVisible(name).Length / PageBytes / 2 * PageBytes, LostSectorContent.Zeros);
        return (database, disk);
    }

    private static string Name(SimulatedDisk disk) =>
        Assert.Single(disk.VisibleFiles, static name => name.EndsWith(".db", StringComparison.Ordinal));

    private static async Task ExpectGivenUpAsync(Func<Task> use)
    {
        SqliteException told = await Assert.ThrowsAsync<SqliteException>(use);
        Assert.Contains("was discarded: the file is corrupt", told.Message, StringComparison.Ordinal);
        Assert.Contains("The node restores the latest snapshot", told.Message, StringComparison.Ordinal);
    }

    private static async Task ExpectNewStartAsync(TestDatabase database, SimulatedDisk disk)
    {
        await database.ReopenAsync();
        Assert.Empty(database.OpenedWith);
        Assert.Contains(disk.VisibleFiles, static name => name.EndsWith(".failed", StringComparison.Ordinal));
        Assert.Null((await database.ExecuteAsync("CREATE TABLE t(a)")).FirstFailure);
    }
}
