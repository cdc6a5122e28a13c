using System.Security.Cryptography;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the executions that replace the whole file: a load, a <c>VACUUM</c> and the switch.</summary>
public sealed class ReplacementTests
{
    private const string Count = "SELECT count(*) FROM t";

    [Theory]
    [InlineData(ReplicationMode.Statements)]
    [InlineData(ReplicationMode.Effects)]
    public async Task Queries_are_served_during_every_fsync_of_a_replacementAsync(ReplicationMode mode)
    {
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(mode);
        bool isSwitch = mode == ReplicationMode.Statements;
        await replica.ApplyAsync(
            await replica.ExecuteAsync(
                isSwitch ? replica.Machine.SwitchCommand(onlyIfNew: false) : await UploadAsync(replica)
            )
        );
        List<(bool IsServed, Task<string> Rows)> queries = [];
        replica.Disk.WhileStalled = () =>
        {
            Task<string> rows = replica.RowsAsync(Count);
            queries.Add((rows.IsCompleted, rows));
        };
        replica.Disk.SetRate(DiskCall.Flush, DiskFault.Stall, 1000);
        replica.Disk.SetRate(DiskCall.FlushDirectory, DiskFault.Stall, 1000);

        await replica.CommitAsync();
        replica.Disk.StopFaults();

        // A load is visible before its first fsync, so a linearizable read doesn't wait either.
        Assert.NotEmpty(queries);
        foreach ((bool isServed, Task<string> rows) in queries)
        {
            Assert.Equal((true, isSwitch ? "3" : "4"), (isServed, await rows));
        }
    }

    [Theory]
    [InlineData(ReplicationMode.Statements)]
    [InlineData(ReplicationMode.Effects)]
    public async Task A_flipped_bit_in_the_leaders_copy_fails_the_executionAsync(ReplicationMode mode)
    {
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(mode);
        bool isSwitch = mode == ReplicationMode.Statements;
        await replica.WriteAsync("UPDATE t SET a='needle'");
        byte[] command = isSwitch ? replica.Machine.SwitchCommand(onlyIfNew: false) : await UploadAsync(replica);
        SimulatedDisk disk = replica.Disk;
        bool isFlipped = false;
        disk.WhileStalled = () =>
        {
            string? copy = disk.VisibleFiles.FirstOrDefault(static name =>
                name.StartsWith("image-", StringComparison.Ordinal) && name.EndsWith(".db", StringComparison.Ordinal)
            );
            if (!isFlipped && copy is not null && disk.ReadVisible(copy).AsSpan().IndexOf("needle"u8) is > 0 and var at)
            {
                isFlipped = true;
                using IDiskFile file = disk.Open(copy, DiskAccess.ReadWrite);
                file.Write("o"u8, at);
            }
        };
        disk.SetRate(DiskCall.Write, DiskFault.Stall, 1000);

        SqliteException failure = await Assert.ThrowsAsync<SqliteException>(() => replica.ExecuteAsync(command));

        Assert.Equal((true, ResultCode.InputOutput), (isFlipped, ResultCode.Primary(failure.Code)));
        await replica.ApplyAsync(await replica.ExecuteAsync(command));
        await replica.CommitAsync();
        Assert.Equal("'needle'", await replica.RowsAsync("SELECT DISTINCT a FROM t"));
    }

    // Uploads a database with four rows, and returns the command that loads it.
    private static async Task<byte[]> UploadAsync(DrivenReplica replica)
    {
        await replica.WriteAsync("INSERT INTO t(a) VALUES ('needle')");
        using var backup = new MemoryStream();
        await replica.Machine.BackupAsync(backup, vacuum: false, CancellationToken.None);
        await replica.WriteAsync("DELETE FROM t");
        byte[] file = backup.ToArray();
        byte[] hash = SHA256.HashData(file);
        await replica.WriteAsync(Upload.EncodeBegin(new Upload(hash, file.Length, 1000)));

        // The chunks don't end at a page boundary.
        await replica.WriteAsync(Upload.EncodePiece(hash, 0, file.AsSpan(0, 5000)));
        await replica.WriteAsync(Upload.EncodePiece(hash, 5000, file.AsSpan(5000)));
        return Upload.EncodeEnd(hash);
    }
}
