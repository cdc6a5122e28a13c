using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the change of one state machine's replication mode, by the switch and by restores.</summary>
public sealed class ModeChangeTests
{
    private const string Count = "SELECT count(*) FROM t";

    [Fact]
    public async Task The_switch_keeps_the_data_the_accounts_and_the_unchanged_rows_of_the_nodeAsync()
    {
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(ReplicationMode.Statements);
        await replica.WriteAsync(SqlWire.Encode(new AccountChange.Put(0, "ada", AccountRights.None, null)));
        await replica.CommitAsync(DrivenReplica.Row(1, 10), DrivenReplica.Row(2, 20), DrivenReplica.Row(3, 30));

        await replica.SwitchAsync(DrivenReplica.Row(2, null), DrivenReplica.Row(3, 31));

        await using DrivenReplica restarted = await replica.AfterPowerLossAsync();
        Assert.Equal(ReplicationMode.Effects, restarted.Machine.Replication);
        Assert.Equal([10, 31], restarted.OpenedWith.Select(static row => (int)row.Value!.Value.Span[0]));
        Assert.Equal(["ada"], restarted.Machine.Accounts.Accounts.Keys);
        Assert.Equal("3", await restarted.RowsAsync(Count));
    }

    [Fact]
    public async Task An_abandoned_switch_leaves_no_files_and_can_be_repeatedAsync()
    {
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(ReplicationMode.Statements);
        await replica.StageAsync(await replica.ExecuteAsync(replica.Machine.SwitchCommand(onlyIfNew: false)));
        await replica.Machine.CheckpointAsync();
        Assert.Equal("3", await replica.RowsAsync(Count));

        await replica.Node.DiscardPartsAsync();

        Assert.Empty(replica.Disk.ListFiles(Generations.StoreDirectory));
        await replica.WriteAsync("INSERT INTO t(a) VALUES (4)");
        Assert.Equal(ReplicationMode.Statements, replica.Machine.Replication);
        await replica.SwitchAsync();
        Assert.Equal("4", await replica.RowsAsync(Count));
    }

    [Fact]
    public async Task The_old_file_is_kept_across_restarts_until_a_snapshotAsync()
    {
        const string Old = "state-0000000000000001.db";
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(ReplicationMode.Statements);
        await replica.SwitchAsync();
        await using DrivenReplica restarted = await replica.AfterPowerLossAsync();
        Assert.Contains(Old, restarted.Disk.VisibleFiles);

        using var image = (IFlushingImage)await restarted.Machine.CaptureAsync();
        await image.WriteAsync(Stream.Null, CancellationToken.None);
        Assert.Contains(Old, restarted.Disk.VisibleFiles);
        image.OnSnapshotDurable();

        Assert.DoesNotContain(restarted.Disk.VisibleFiles, static name =>
            name.StartsWith(Old, StringComparison.Ordinal)
        );
    }

    /// <summary>Without the marker's companion file, this release opens the directory as earlier ones do.</summary>
    [Fact]
    public async Task An_earlier_release_refuses_a_switched_directory_and_keeps_the_markerAsync()
    {
        const string Marker = "state-0000000000000001.db";
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(ReplicationMode.Effects);
        SimulatedDisk disk = replica.Disk.Fork();
        disk.Kill();
        disk.Delete($"{Marker}-effects");

        SqliteLibraryException refusal = await Assert.ThrowsAsync<SqliteLibraryException>(() =>
            DrivenReplica.OpenAsync(disk)
        );

        Assert.Contains("requires Graft 0.3.0 or later", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(EffectsMarker.Encode(), disk.ReadVisible(Marker));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(ReplicationMode.Statements, ReplicationMode.Effects)]
    [InlineData(ReplicationMode.Effects, ReplicationMode.Statements)]
    [InlineData(ReplicationMode.Effects, ReplicationMode.Effects)]
    public async Task A_power_loss_during_a_restore_leaves_the_old_or_the_new_stateAsync(
        ReplicationMode before,
        ReplicationMode after
    )
    {
        await using DrivenReplica source = await DrivenReplica.CreateAsync(after);
        await source.WriteAsync("INSERT INTO t(a) VALUES (4)");
        byte[] image = await source.ImageAsync();
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(before);

        await LosePowerAtEachCallAsync(replica, () => replica.RestoreAsync(image, 100), (after, 100, "4"));

        Assert.Equal(await source.DigestAsync(), await replica.DigestAsync());
        Assert.Single(replica.Disk.VisibleFiles, static name => IsStateFile(name));
        await replica.WriteAsync("INSERT INTO t(a) VALUES (5)");
        Assert.Equal("5", await replica.RowsAsync(Count));

        static bool IsStateFile(string name) =>
            name.StartsWith("state-", StringComparison.Ordinal) && name.EndsWith(".db", StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_power_loss_during_the_switch_leaves_the_old_or_the_new_stateAsync()
    {
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(ReplicationMode.Statements);
        DrivenReplica.Logged logged = await replica.ExecuteAsync(replica.Machine.SwitchCommand(onlyIfNew: false));

        await LosePowerAtEachCallAsync(
            replica,
            () => SwitchAsync(replica),
            (ReplicationMode.Effects, replica.Index + 1, "3"),
            redo: SwitchAsync
        );

        async Task SwitchAsync(DrivenReplica each)
        {
            await each.ApplyAsync(logged);
            await each.CommitAsync();
        }
    }

    private static async Task LosePowerAtEachCallAsync(
        DrivenReplica replica,
        Func<Task> change,
        (ReplicationMode Mode, ulong Index, string Rows) after,
        Func<DrivenReplica, Task>? redo = null
    )
    {
        await replica.Machine.CheckpointAsync();
        (ReplicationMode, ulong, string) before = await StateOfAsync(replica);
        List<SimulatedDisk> losses = [];
        var random = new SeededRandom(1);
        SimulatedDisk disk = replica.Disk;
        CrashMode[] modes =
        [
            CrashMode.LoseAll,
            CrashMode.KeepAll,
            .. Enumerable.Repeat(CrashMode.Random, TestTier.Size(0, 10)),
        ];
        disk.WhileStalled = () => losses.AddRange(modes.Select(Crashed));

        // A rename or deletion stays pending until the next of these calls, so the crashes there cover it.
        DiskCall[] changes = [DiskCall.Write, DiskCall.Flush, DiskCall.FlushDirectory];
        Array.ForEach(changes, call => disk.SetRate(call, DiskFault.Stall, 1000));
        await change();
        disk.StopFaults();

        HashSet<(ReplicationMode, ulong, string)> found = [];
        foreach (SimulatedDisk left in losses)
        {
            await using DrivenReplica restarted = await DrivenReplica.OpenAsync(left);
            (ReplicationMode, ulong, string) state = await StateOfAsync(restarted);
            found.Add(state);
            if (state == before && redo is not null)
            {
                await redo(restarted);
                Assert.Equal(after, await StateOfAsync(restarted));
            }
        }

        await using DrivenReplica last = await replica.AfterPowerLossAsync();
        Assert.Equal(after, await StateOfAsync(last));
        found.Remove(after);
        Assert.Equal([before], found);

        SimulatedDisk Crashed(CrashMode mode)
        {
            SimulatedDisk left = disk.Fork();
            if (mode == CrashMode.Random)
            {
                left.CrashKeeping((_, _) => random.Chance(500));
            }
            else
            {
                left.Crash(mode);
            }

            return left;
        }
    }

    private static async Task<(ReplicationMode, ulong, string)> StateOfAsync(DrivenReplica replica) =>
        (replica.Machine.Replication, replica.Machine.Durable.Value, await replica.RowsAsync(Count));
}
