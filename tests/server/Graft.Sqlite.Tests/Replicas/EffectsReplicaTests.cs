using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Pages;
using Graft.Simulation.Disks;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Tests one state machine under effects replication, without a node.</summary>
public sealed class EffectsReplicaTests
{
    private const string Count = "SELECT count(*) FROM t";
    private const string Large = "INSERT INTO t(a) VALUES (randomblob(20000))";

    [Fact]
    public async Task A_follower_that_applies_the_effects_has_the_same_pagesAsync()
    {
        await using DrivenReplica leader = await CreateAsync();
        await using DrivenReplica follower = await DrivenReplica.OpenAsync();
        await follower.RestoreAsync(await leader.ImageAsync(), leader.Index);
        UInt128 before = await follower.DigestAsync();

        foreach (string sql in (string[])[Large, "CREATE INDEX ta ON t(a)", "DELETE FROM t WHERE id=1", "VACUUM"])
        {
            DrivenReplica.Logged logged = await leader.ExecuteAsync(sql);
            foreach (DrivenReplica replica in (DrivenReplica[])[leader, follower])
            {
                await replica.ApplyAsync(logged);
                await replica.CommitAsync();
            }
        }

        Assert.Equal(await leader.ImageAsync(), await follower.ImageAsync());
        Assert.NotEqual(before, await follower.DigestAsync());
        Assert.Equal("3\n'ok'", await follower.RowsAsync($"{Count}; PRAGMA integrity_check"));
    }

    [Fact]
    public async Task A_checkpoint_makes_the_pages_the_rows_and_the_last_execution_durableAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        await replica.ApplyAsync(await replica.ExecuteAsync(Large));
        await replica.CommitAsync(DrivenReplica.Row(5, 50));

        await replica.Machine.CheckpointAsync();

        await using DrivenReplica restarted = await replica.AfterPowerLossAsync();
        Assert.Equal(ReplicationMode.Effects, restarted.Machine.Replication);
        Assert.Equal(replica.Index, restarted.Machine.Durable.Value);
        Assert.Equal(new ExecutionId(1, replica.Index), restarted.Machine.LastExecution);
        Assert.Equal([50], Assert.Single(restarted.OpenedWith).Value!.Value.ToArray());
        Assert.Equal("4", await restarted.RowsAsync(Count));
    }

    [Fact]
    public async Task Queries_see_neither_staged_parts_nor_uncommitted_effectsAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        DrivenReplica.Logged logged = await replica.ExecuteAsync(Large);
        byte[] before = await replica.ImageAsync();
        Assert.NotEmpty(logged.Parts);

        await replica.StageAsync(logged);
        Assert.Equal(before, await replica.ImageAsync());
        await replica.Node.DiscardPartsAsync();
        await replica.CommitAsync();
        Assert.Equal(before, await replica.ImageAsync());

        await replica.ApplyAsync(logged);
        Assert.Equal("3", await replica.RowsAsync(Count));
        await replica.CommitAsync();
        Assert.Equal("4", await replica.RowsAsync(Count));
    }

    [Theory]
    [InlineData(Large)]
    [InlineData("VACUUM")]
    public async Task Effects_with_a_wrong_checksum_are_never_committedAsync(string sql)
    {
        await using DrivenReplica replica = await CreateAsync();
        DrivenReplica.Logged logged = await replica.ExecuteAsync(sql);
        UInt128 before = await replica.DigestAsync();
        logged.Parts[0][100] ^= 1;

        Exception? failure = await Record.ExceptionAsync(() => replica.ApplyAsync(logged));

        Assert.True(failure is DeltaException or InvalidDataException, $"{failure}");
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await replica.CommitAsync());
        Assert.Equal(before, await replica.DigestAsync());
    }

    [Fact]
    public async Task A_change_of_accounts_or_settings_is_durable_and_visible_at_its_commitAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        await replica.WriteAsync(SqlWire.Encode(SqlTimeZone.Find("+05:30")));
        await replica.WriteAsync(SqlWire.EncodeDropTableCascade(isOn: true));
        byte[] change = SqlWire.Encode(new AccountChange.Put(0, "ada", AccountRights.None, null));

        Assert.True(await replica.ApplyAsync(await replica.ExecuteAsync(change)));
        Assert.False(replica.Machine.TryLeaveOpen());
        await replica.CommitAsync();

        await using DrivenReplica restarted = await replica.AfterPowerLossAsync();
        foreach (DrivenReplica each in (DrivenReplica[])[replica, restarted])
        {
            Assert.Equal(["ada"], each.Machine.Accounts.Accounts.Keys);
            Assert.True(each.Machine.DropTableCascade);
            Assert.Equal(SqlTimeZone.Find("+05:30").Name, each.Machine.TimeZone!.Name);
            Assert.Equal("'17:30:00'", await each.RowsAsync("SELECT time('2026-07-01 12:00', 'localtime')"));
        }
    }

    [Fact]
    public async Task A_node_without_the_agreed_library_applies_and_reads_but_does_not_executeAsync()
    {
        await using DrivenReplica leader = await CreateAsync();
        await using DrivenReplica follower = await DrivenReplica.OpenAsync();
        byte[] image = await leader.ImageAsync();
        int fingerprint = image.AsSpan().IndexOf(Encoding.UTF8.GetBytes(leader.Machine.InForce!.Value));
        image[fingerprint] = (byte)(image[fingerprint] == '0' ? '1' : '0');

        await follower.RestoreAsync(Resealed(image), leader.Index);

        Assert.True(leader.Node.CanExecute);
        Assert.False(follower.Node.CanExecute);
        Assert.Equal("3", await follower.RowsAsync(Count));
    }

    /// <summary>Both databases have the same schema cookie, and keep different tables on the same pages.</summary>
    [Fact]
    public async Task No_reader_keeps_the_schema_of_a_replaced_databaseAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        await replica.WriteAsync("CREATE TABLE u(a)");
        await using DrivenReplica other = await DrivenReplica.OpenAsync();
        await other.SwitchAsync();
        await other.WriteAsync("CREATE TABLE u(a); INSERT INTO u VALUES (7); CREATE TABLE t(a)");
        Assert.Equal(await replica.RowsAsync("PRAGMA schema_version"), await other.RowsAsync("PRAGMA schema_version"));
        Assert.Equal("3", await replica.RowsAsync(Count));

        await replica.RestoreAsync(await other.ImageAsync(), 100);

        Assert.Equal("0", await replica.RowsAsync(Count));
    }

    [Fact]
    public async Task An_image_keeps_the_version_that_was_capturedAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        byte[] expected = await replica.ImageAsync();
        using IStateImage image = await replica.Machine.CaptureAsync();
        await replica.WriteAsync(Large);
        await replica.WriteAsync("VACUUM");

        using var bytes = new MemoryStream();
        await image.WriteAsync(bytes, CancellationToken.None);

        Assert.Equal(expected, bytes.ToArray());
    }

    [Theory]
    [InlineData(20)]
    [InlineData(EffectsImageHeader.Bytes + 4096)]
    [InlineData(EffectsImageHeader.Bytes + 5000)]
    public async Task A_truncated_image_leaves_the_database_unchangedAsync(int length)
    {
        await using DrivenReplica replica = await CreateAsync();
        byte[] image = await replica.ImageAsync();

        await Assert.ThrowsAsync<InvalidDataException>(() => replica.RestoreAsync(image[..length], 100));

        await replica.WriteAsync(Large);
        Assert.Equal("4", await replica.RowsAsync(Count));
    }

    [Fact]
    public async Task Structural_damage_raises_an_alarm_and_snapshots_continueAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        byte[] image = await replica.ImageAsync();
        Assert.False(EffectsImageHeader.Read(image).IsDamaged);
        image[^FixedSettings.PageSize] = 99;
        await replica.RestoreAsync(Resealed(image), 100);

        byte[] damaged = await replica.ImageAsync();

        Assert.True(EffectsImageHeader.Read(damaged).IsDamaged);
        await Assert.ThrowsAsync<SqliteException>(() => replica.RowsAsync(Count));
        await replica.WriteAsync("CREATE TABLE u(a)");
        Assert.Contains("damaged on all nodes", Assert.Single(replica.Alarms), StringComparison.Ordinal);
        Assert.NotNull(replica.Machine.StructuralDamage);
        Assert.False(replica.Machine.IsDiscarded);
    }

    [Theory]
    [InlineData("CREATE TABLE g(a, b TEXT AS (a || 'x'))")]
    [InlineData("CREATE VIRTUAL TABLE f USING fts5(a)")]
    public async Task Damage_is_found_in_tables_whose_expressions_are_not_evaluatedAsync(string sql)
    {
        await using DrivenReplica replica = await CreateAsync();
        await replica.WriteAsync(sql);
        byte[] image = await replica.ImageAsync();
        Assert.False(EffectsImageHeader.Read(image).IsDamaged);

        image[^FixedSettings.PageSize] = 99;
        await replica.RestoreAsync(Resealed(image), 100);

        Assert.True(EffectsImageHeader.Read(await replica.ImageAsync()).IsDamaged);
    }

    [Fact]
    public async Task A_schema_that_the_agreed_engine_cannot_parse_marks_the_image_as_damagedAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        byte[] image = await replica.ImageAsync();
        image[image.AsSpan().IndexOf("TABLE t(id"u8)] = (byte)'X';
        await replica.RestoreAsync(Resealed(image), 100);

        Assert.True(EffectsImageHeader.Read(await replica.ImageAsync()).IsDamaged);
        Assert.Contains("malformed database schema", replica.Machine.StructuralDamage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Damage_that_is_found_after_its_file_was_replaced_raises_no_alarmAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        byte[] sound = await replica.ImageAsync();
        byte[] damaged = [.. sound];
        damaged[^FixedSettings.PageSize] = 99;
        await replica.RestoreAsync(Resealed(damaged), 100);
        using IStateImage image = await replica.Machine.CaptureAsync();
        await replica.RestoreAsync(sound, 200);

        using var bytes = new MemoryStream();
        await image.WriteAsync(bytes, CancellationToken.None);

        Assert.True(EffectsImageHeader.Read(bytes.ToArray()).IsDamaged);
        Assert.Null(replica.Machine.StructuralDamage);
        Assert.Empty(replica.Alarms);
    }

    [Fact]
    public async Task Writing_an_image_makes_its_state_durableAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        await replica.WriteAsync(Large);
        Assert.NotEqual(replica.Index, replica.Machine.Durable.Value);

        await replica.ImageAsync();

        await using DrivenReplica restarted = await replica.AfterPowerLossAsync();
        Assert.Equal("4", await restarted.RowsAsync(Count));
    }

    [Fact]
    public async Task Queries_run_while_a_replacement_is_fsyncedAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        await replica.ApplyAsync(await replica.ExecuteAsync("VACUUM"));
        bool? wasServed = null;
        replica.Disk.WhileStalled = () => wasServed ??= replica.RowsAsync(Count).IsCompletedSuccessfully;
        replica.Disk.SetRate(DiskCall.Flush, DiskFault.Stall, 1000);

        await replica.CommitAsync();

        Assert.True(wasServed);
    }

    [Fact]
    public async Task An_idle_node_retries_a_failed_load_of_its_accountsAsync()
    {
        var time = new Graft.Tests.Support.VirtualTime();
        int failures = 2;
        await using DrivenReplica first = await CreateAsync();
        await using DrivenReplica replica = await first.AfterPowerLossAsync(options =>
            options with
            {
                Time = time,
                InjectSettingsFault = () => _ = failures-- > 0 ? throw new IOException("transient") : 0,
            }
        );

        time.MoveToNext().ForEach(static fire => fire());
        Assert.False(replica.Machine.KnowsAccounts);
        time.MoveToNext().ForEach(static fire => fire());

        Assert.True(replica.Machine.KnowsAccounts);
        Assert.Single(replica.Alarms);
    }

    [Fact]
    public void Only_the_newest_failed_state_is_kept()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        foreach (int number in (int[])[7, 2])
        {
            disk.Open($"state-{number:x16}.db", Graft.Storage.DiskAccess.Create).Dispose();
            new Generations(disk, "/").Fail();
        }

        Assert.Equal(["state-0000000000000002.db.failed"], disk.ListFiles(""));
    }

    [Fact]
    public async Task A_node_that_cannot_read_its_accounts_forgets_them_and_keeps_runningAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        byte[] sound = await replica.ImageAsync();
        byte[] image = [.. sound];

        // Page 3 is the root of _graft_setting.
        image[EffectsImageHeader.Bytes + (2 * FixedSettings.PageSize)] = 99;
        await replica.RestoreAsync(Resealed(image), 100);

        Assert.False(replica.Machine.KnowsAccounts);
        Assert.Contains("rejects logins", Assert.Single(replica.Alarms), StringComparison.Ordinal);
        await Assert.ThrowsAsync<SqliteException>(async () =>
            await replica.Machine.QueryAsync(SqlWire.EncodeAccountsQuery(), CancellationToken.None)
        );
        await replica.CommitAsync();
        await replica.RestoreAsync(sound, 200);
        Assert.True(replica.Machine.KnowsAccounts);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_bad_page_or_a_failed_fsync_the_next_start_has_no_stateAsync(bool isBadPage)
    {
        await using DrivenReplica replica = await DrivenReplica.CreateAsync(ReplicationMode.Statements);
        await replica.Machine.CheckpointAsync();
        await replica.SwitchAsync(DrivenReplica.Row(5, 50));
        SimulatedDisk disk = replica.Disk;
        if (isBadPage)
        {
            disk.FlipBit(disk.VisibleFiles.Single(IsBaseFile), 100, 0);
            disk.EvictCache();
            replica.Machine.CheckIntegrity();
        }
        else
        {
            await replica.WriteAsync(Large);
            disk.FailCall(DiskCall.Flush, 1);
        }

        await Assert.ThrowsAsync<PageStoreException>(async () => await replica.Machine.CheckpointAsync());

        Assert.True(replica.Machine.IsDiscarded);
        Assert.Contains("page store has failed", Assert.Single(replica.Alarms), StringComparison.Ordinal);
        await using DrivenReplica restarted = await replica.AfterPowerLossAsync(static options =>
            options with
            {
                TracksRebuild = true,
            }
        );
        Assert.Empty(restarted.OpenedWith);
        Assert.False(restarted.Machine.HasAgreed);
        Assert.True(restarted.Machine.IsRebuilding);
        Assert.Contains("discarded", Assert.Single(restarted.Alarms), StringComparison.Ordinal);
        Assert.Contains(restarted.Disk.VisibleFiles, static path => IsBaseFile(Path.ChangeExtension(path, null)));
        await restarted.SwitchAsync();

        static bool IsBaseFile(string path) =>
            path.StartsWith("pages/base-", StringComparison.Ordinal) && path.EndsWith(".db", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_is_a_plain_database_without_internal_tablesAsync()
    {
        await using DrivenReplica replica = await CreateAsync();
        await using DrivenReplica statements = await DrivenReplica.CreateAsync(ReplicationMode.Statements);
        using MemoryStream backup = new(),
            dump = new(),
            expected = new();

        await replica.Machine.BackupAsync(backup, vacuum: true, CancellationToken.None);
        await replica.Machine.DumpAsync(dump, [], CancellationToken.None);

        await statements.Machine.DumpAsync(expected, [], CancellationToken.None);
        Assert.Equal(expected.ToArray(), dump.ToArray());
        Assert.True(OwnPages.AreIn(backup.ToArray()));
        Assert.Equal(2 * FixedSettings.PageSize, backup.Length);
    }

    [Theory]
    [InlineData(2.5, false)]
    [InlineData(3.5, true)]
    public async Task Vacuum_needs_space_for_three_copiesAsync(double copies, bool hasRoom)
    {
        await using DrivenReplica source = await CreateAsync();
        await source.Machine.CheckpointAsync();
        long free = (long)(copies * source.Machine.DatabaseBytes);
        await using DrivenReplica replica = await source.AfterPowerLossAsync(options =>
            options with
            {
                FreeBytes = () => free,
            }
        );

        bool isAdmitted = replica.Machine.HasRoomFor(SqlWire.Encode(TestDatabase.Request("VACUUM")), isDiskFull: true);

        Assert.Equal(hasRoom, isAdmitted);
    }

    /// <summary>Uses real threads and files. Streams and backups start on any thread, even during a commit.</summary>
    [Fact]
    [Trait("Tier", "All")]
    public async Task Reads_on_other_threads_never_fail_or_go_back_during_a_switch_and_replacementsAsync()
    {
        string root = TestDatabase.NewRoot();
        try
        {
            await using DrivenReplica replica = await DrivenReplica.CreateAsync(ReplicationMode.Statements, options =>
                options with
                {
                    Directory = root,
                    Disk = null,
                    Inline = false,
                    Time = null,
                }
            );
            Task writing = Task.Run(() => WriteAsync(replica), TestContext.Current.CancellationToken);
            Task reading = Task.Run(() => ReadAsync(replica, writing), TestContext.Current.CancellationToken);
            while (!writing.IsCompleted)
            {
                await replica.Machine.BackupAsync(Stream.Null, vacuum: false, CancellationToken.None);
            }

            await Task.WhenAll(writing, reading);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }

        static async Task WriteAsync(DrivenReplica replica)
        {
            await replica.SwitchAsync();
            for (int round = 0; round < TestTier.Size(quick: 3, all: 10, soak: 100); round++)
            {
                await replica.WriteAsync(Large);
                await replica.WriteAsync("VACUUM");
            }

            await replica.ImageAsync();
        }

        static async Task ReadAsync(DrivenReplica replica, Task writing)
        {
            for (int seen = 3; !writing.IsCompleted; )
            {
                int count = int.Parse(await replica.RowsAsync(Count), CultureInfo.InvariantCulture);
                Assert.InRange(count, seen, int.MaxValue);
                seen = count;
            }
        }
    }

    private static Task<DrivenReplica> CreateAsync() => DrivenReplica.CreateAsync(ReplicationMode.Effects);

    // Gives a modified image a valid checksum, as if the leader had produced those pages.
    private static byte[] Resealed(byte[] image)
    {
        ulong checksum = 0;
        uint page = 0;
        foreach (byte[] bytes in image.Skip(EffectsImageHeader.Bytes).Chunk(FixedSettings.PageSize))
        {
            checksum = unchecked(checksum + PageHash.Of(++page, bytes));
        }

        BinaryPrimitives.WriteUInt64LittleEndian(image.AsSpan(20), checksum);
        return image;
    }
}
