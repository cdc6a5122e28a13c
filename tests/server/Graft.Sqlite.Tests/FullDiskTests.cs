using System.Text;

namespace Graft.Sqlite.Tests;

public class FullDiskTests : BothModesTests
{
    private const long Mebi = 1 << 20;

    [Theory]
    [InlineData(true, "DELETE FROM t")]
    [InlineData(true, " -- old\n delete from t where a<9; DROP TABLE u;")]
    [InlineData(true, "BEGIN; DELETE FROM t; COMMIT")]
    [InlineData(true, "WITH old(a) AS (SELECT a FROM t) DELETE FROM t WHERE a IN old")]
    [InlineData(true, "SELECT 1")]
    [InlineData(false, "INSERT INTO t VALUES('DELETE')")]
    [InlineData(false, "DELETE FROM t; INSERT INTO t VALUES(1)")]
    [InlineData(false, "WITH old(a) AS (SELECT 1) INSERT INTO t SELECT a FROM old")]
    [InlineData(false, "UPDATE t SET a=1")]
    [InlineData(false, "CREATE TRIGGER x AFTER DELETE ON t BEGIN DELETE FROM t; END")]
    public void Statements_that_free_space_are_recognized(bool makesRoom, string sql) =>
        Assert.Equal(makesRoom, DiskFullCommandFilter.FreesSpace(Encoding.UTF8.GetBytes(sql)));

    [Fact]
    [Trait("Tier", "All")]
    public async Task On_a_full_disk_rows_can_be_deleted_and_their_space_is_reused()
    {
        long free = 1000 * Mebi;
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                FreeBytes = () => free,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(b)");
        for (int i = 0; i < 60; i++)
        {
            await database.ExecuteAsync("INSERT INTO t VALUES(zeroblob(1000000))");
        }

        free = 40 * Mebi;
        await UntilAsync(database, isFull: true);

        Assert.False(Takes(database, "INSERT INTO t VALUES(1)"));
        Assert.True(Takes(database, "DELETE FROM t"));
        Assert.False(Takes(database, "VACUUM"));

        // A VACUUM needs room even while other writes are accepted, and a server puts the sender in front of it.
        byte[] vacuum = SqlWire.Encode(TestDatabase.Request("VACUUM"));
        Assert.False(database.Machine.HasRoomFor(vacuum, isDiskFull: false));
        Assert.False(database.Machine.HasRoomFor(CommandSender.Anonymous.Wrap(vacuum), isDiskFull: false));

        await database.ExecuteAsync("DELETE FROM t");
        await UntilAsync(database, isFull: false);

        Assert.True(Takes(database, "INSERT INTO t VALUES(1)"));
        Assert.True(Takes(database, "VACUUM"));

        // Too little space even for the WAL.
        free = 10 * Mebi;
        await UntilAsync(database, isFull: true);
        Assert.True(Takes(database, "VACUUM"));
        await database.ExecuteAsync("VACUUM");

        Assert.InRange(
            database.ReplicatesEffects
                ? (await database.FileAsync()).Length
                : new FileInfo(Assert.Single(Directory.GetFiles(database.Directory, "state-*.db"))).Length,
            0,
            Mebi
        );
    }

    [Fact]
    public async Task A_backup_leaves_room_for_writes()
    {
        long free = 1000 * Mebi;
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                FreeBytes = () => free,
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(b); INSERT INTO t VALUES(zeroblob(3000000))");
        await database.Machine.CheckpointAsync();
        await database.Machine.BackupAsync(Stream.Null, cancellation: TestContext.Current.CancellationToken);

        free = 49 * Mebi;

        QueryFailedException failed = await Assert.ThrowsAsync<QueryFailedException>(async () =>
            await database.Machine.BackupAsync(Stream.Null, cancellation: TestContext.Current.CancellationToken)
        );
        Assert.Contains("not have enough free space for the temporary copy", failed.Message, StringComparison.Ordinal);
    }

    private static bool Takes(TestDatabase database, string sql) =>
        database.Machine.HasRoomFor(SqlWire.Encode(TestDatabase.Request(sql)), database.Machine.IsDiskFull);

    // Free space is polled at most four times per second.
    private static async Task UntilAsync(TestDatabase database, bool isFull)
    {
        while (database.Machine.IsDiskFull != isFull)
        {
            await database.ExecuteAsync("SELECT 1");
        }
    }
}
