using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Sqlite.Tests;

/// <summary>A load in progress does not halt a node.</summary>
public sealed class LoadUnderWayTests
{
    private const string Many =
        "CREATE TABLE many(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 2000) "
        + "INSERT INTO many SELECT hex(zeroblob(40)) FROM n";

    /// <summary>
    /// The last entry of a load writes the database several times: assembled from chunks, converted to Graft's page
    /// size, and with the node's internal rows.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [InlineData("PRAGMA page_size=1024")]
    [InlineData("PRAGMA page_size=4096")]
    public async Task A_load_waits_for_space_at_any_point_where_the_disk_fills_up(string pages)
    {
        byte[] bytes = LoadedDatabaseTests.Make($"{pages}; {Many}");
        int waits = 0;
        bool hasWaited = true;
        for (int room = 0; hasWaited; room += 32 << 10)
        {
            hasWaited = await LoadAsync(bytes, room);
            waits += hasWaited ? 1 : 0;
        }

        // The assembled file just fits here, but the files created alongside it do not.
        for (int more = 0; more <= 4 * SimulatedDisk.BytesPerName; more += SimulatedDisk.BytesPerName / 2)
        {
            Assert.True(await LoadAsync(bytes, bytes.Length + more));
        }

        // More writes follow the assembled file.
        Assert.InRange(waits, (bytes.Length >> 15) + 2, 100);
    }

    // Returns whether the load had to wait for disk space.
    private static async Task<bool> LoadAsync(byte[] bytes, int room)
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        bool hasWaited = false;
        bool HasRoom()
        {
            disk.QuotaBytes = null;
            return hasWaited = true;
        }

        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Statements, options =>
            options with
            {
                Disk = disk,
                OnDiskFull = HasRoom,
            }
        );
        byte[] hash = await SnapshotTests.SendAsync(database, bytes);
        disk.QuotaBytes = disk.UsedBytes + room;

        Assert.Null((await SnapshotTests.ExecuteAloneAsync(database, Upload.EncodeEnd(hash))).Refusal);
        Assert.Equal("2000", await database.RowsAsync("SELECT count(*) FROM many"));
        return hasWaited;
    }
}
