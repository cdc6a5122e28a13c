using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Simulates power loss at any file call, with any subset of unsynced writes surviving. The database must be at some
/// commit, and replaying the log must restore the rest.
/// </summary>
/// <remarks>See docs/internals/statement-replication.md, J2.</remarks>
public class PowerLossTests : BothModesTests
{
    private const string Many = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 60) ";
    private const int BatchesMax = 14;

    private static readonly string[] Requests =
    [
        $"{Many} INSERT INTO t(b) SELECT hex(randomblob(100)) FROM n",
        "DELETE FROM t WHERE a % 3 = 0",
        "UPDATE t SET b=b || random() WHERE a % 5 = 0",
        "INSERT INTO f SELECT b FROM t LIMIT 20",
        "CREATE TABLE IF NOT EXISTS u(x DEFAULT CURRENT_TIMESTAMP); INSERT INTO u DEFAULT VALUES",
        "INSERT INTO f(f) VALUES ('optimize')",
        "DROP TABLE IF EXISTS u",
        "INSERT INTO t(a) VALUES (1), (1)",
    ];

    public static TheoryData<ulong> Seeds => TestTier.Seeds(quick: 1, all: 2, soak: 4);

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public async Task AfterALossOfPowerAtAnyCallTheLogBringsTheStateBackAsync(ulong seed)
    {
        var random = new SeededRandom(seed);
        (List<SqlRequest> log, Dictionary<ulong, UInt128> digests, List<Remains> losses) = await HistoryAsync(random);
        Assert.InRange(losses.Count, 20, int.MaxValue);
        foreach (Remains left in losses)
        {
            left.Disk.Crash(CrashMode.Drawn);
            await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
                options with
                {
                    Disk = left.Disk,
                }
            );
            ulong found = database.Machine.Durable.Value;
            Assert.InRange(found, left.Durable, left.Applied);
            Assert.Equal("'ok'", await database.RowsAsync("PRAGMA integrity_check"));
            Assert.Equal(digests[found], await database.DigestAsync());

            database.RewindTo(found);
            foreach (SqlRequest request in log.Skip((int)found))
            {
                await database.ExecuteAsync(request);
            }

            Assert.Equal(digests[(ulong)log.Count], await database.DigestAsync());
        }
    }

    private async Task<(List<SqlRequest> Log, Dictionary<ulong, UInt128> Digests, List<Remains> Losses)> HistoryAsync(
        SeededRandom random
    )
    {
        // The WAL limit is small enough to force frequent checkpoints.
        var disk = new SimulatedDisk(random);
        await using TestDatabase database = await TestDatabase.OpenAsync(Mode, options =>
            options with
            {
                WalBytesMax = 100_000,
                Disk = disk,
            }
        );
        var log = new List<SqlRequest>
        {
            TestDatabase.Request(
                "CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX tb ON t(b); "
                    + "CREATE VIRTUAL TABLE f USING fts5(x)"
            ),
        };
        await database.ExecuteAsync(log[0]);
        await database.Machine.CheckpointAsync();
        var digests = new Dictionary<ulong, UInt128> { [1] = await database.DigestAsync() };
        var losses = new List<Remains>();
        ulong applied = 1;
        disk.WhileStalled = () => losses.Add(new Remains(disk.Fork(), database.Machine.Durable.Value, applied));

        // The page store writes a whole commit with one call, whereas SQLite writes each page with two.
        disk.SetRate(DiskCall.Write, DiskFault.Stall, database.ReplicatesEffects ? 1000 : 60);
        disk.SetRate(DiskCall.Flush, DiskFault.Stall, 500);
        for (int batch = 0; batch < BatchesMax; batch++)
        {
            SqlRequest[] requests =
            [
                .. Enumerable
                    .Range(0, random.Next(1, 3))
                    .Select(_ => TestDatabase.Request(Requests[random.Next(0, Requests.Length - 1)])),
            ];
            log.AddRange(requests);
            applied = (ulong)log.Count;
            await database.ExecuteAsync(requests);
            digests[applied] = await database.DigestAsync();
            if (random.Chance(300))
            {
                await database.Machine.CheckpointAsync();
            }
        }

        disk.StopFaults();
        return (log, digests, losses);
    }

    /// <summary>The state at the moment of a power loss.</summary>
    /// <param name="Disk">The disk, before unsynced writes are dropped.</param>
    /// <param name="Durable">The last index that the state machine reported as durable.</param>
    /// <param name="Applied">The last entry that may have been committed.</param>
    private sealed record Remains(SimulatedDisk Disk, ulong Durable, ulong Applied);
}
