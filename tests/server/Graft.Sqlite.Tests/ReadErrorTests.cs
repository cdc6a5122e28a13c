using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Sqlite.Tests;

/// <summary>SQLite's integrity check reports a failed read like corruption. Graft has to tell them apart.</summary>
public sealed class ReadErrorTests
{
    // Table pages, overflow pages and free pages: SQLite words a read error differently for each.
    private const string Pages =
        "CREATE TABLE t(a); CREATE INDEX ta ON t(length(a)); CREATE TABLE dropped(a);"
        + " INSERT INTO t VALUES (zeroblob(10000)); INSERT INTO dropped VALUES (zeroblob(10000)); DROP TABLE dropped";

    [Fact]
    public async Task A_read_error_fails_an_integrity_check_instead_of_being_reported_as_corruption()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await OpenAsync(disk);

        int failures = await FailEachReadAsync(disk, database, async () =>
        {
            try
            {
                Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
            }
            catch (SqliteException failed)
            {
                Assert.Equal(ResultCode.InputOutput, ResultCode.Primary(failed.Code));
            }
        });

        Assert.True(failures > 5, $"Only {failures} reads failed.");
    }

    [Fact]
    public async Task A_transient_read_error_during_a_corruption_check_does_not_discard_the_database()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await OpenAsync(disk);

        int failures = await FailEachReadAsync(disk, database, async () =>
        {
            database.Machine.CheckIntegrity();
            disk.StopFaults();
            Assert.Null((await database.ExecuteAsync("SELECT 1")).FirstFailure);
        });

        Assert.True(failures > 5, $"Only {failures} reads failed.");
    }

    [Fact]
    public async Task A_database_with_a_permanently_unreadable_page_is_discarded()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        await using TestDatabase database = await OpenAsync(disk);
        string file = disk.VisibleFiles.Single(static name => name.EndsWith(".db", StringComparison.Ordinal));
        string root = await database.RowsAsync("SELECT rootpage FROM sqlite_master WHERE name='t'");
        long page = long.Parse(root, CultureInfo.InvariantCulture);
        disk.MakeUnreadable(file, (page - 1) * FixedSettings.PageSize, 512);

        database.Machine.CheckIntegrity();

        SqliteException failed = await Assert.ThrowsAsync<SqliteException>(() => database.ExecuteAsync("SELECT 1"));
        Assert.True(database.Machine.IsDiscarded);
        Assert.Contains("disk I/O error", failed.Message, StringComparison.Ordinal);
    }

    private static async Task<TestDatabase> OpenAsync(SimulatedDisk disk)
    {
        TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Disk = disk,
            }
        );
        await database.ExecuteAsync(Pages);
        await database.Machine.CheckpointAsync();
        return database;
    }

    // Runs the action with its first read failing, then with its second, and so on. Returns how many reads failed.
    private static async Task<int> FailEachReadAsync(SimulatedDisk disk, TestDatabase database, Func<Task> action)
    {
        for (int failures = 0; ; failures++)
        {
            await database.ReopenAsync();
            disk.FailCall(DiskCall.Read, failures + 1);
            await action();
            disk.StopFaults();
            if (disk.Count(DiskFault.Fail) == failures)
            {
                return failures;
            }
        }
    }
}
