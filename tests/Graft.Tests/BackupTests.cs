using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Tests;

/// <summary>Tests backups of state machines, and their restore into a new cluster.</summary>
public sealed class BackupTests
{
    private static readonly GroupId Second = new(2);
    private static readonly GroupId Deleted = new(3);

    [Fact]
    public void A_followers_backup_restores_every_group_into_a_cluster_that_empty_peers_join() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            await world.StartThreeAsync();
            GraftNode old = world.Nodes["a"];
            await old.CreateGroupAsync(Deleted, default, CancellationToken.None);
            await old.DeleteGroupAsync(Deleted, default, CancellationToken.None);
            GraftGroup second = await old.CreateGroupAsync(Second, default, CancellationToken.None);
            await second.WriteAsync("two"u8.ToArray(), default, CancellationToken.None);
            var first = new WriteOptions
            {
                Session = await old.Group().OpenSessionAsync(TimeSpan.FromHours(1)),
                Sequence = 1,
            };
            await MemoryCluster.WriteAsync(old, "one", first);

            byte[] backup = await BackUpAsync(world.Nodes["c"]);
            WriteResult lost = await old.Group().WriteAsync("lost"u8.ToArray(), default, CancellationToken.None);
            string[] names = [.. world.Nodes.Keys];
            await ContextTasks.WhenAllAsync(names.Select(world.StopAsync));
            Array.ForEach(names, name => world.Disks[name] = new MemoryDisk());
            ClusterId cluster = Restore(backup, world.Disks["c"]);
            world.Configure = (_, options) =>
            {
                options.Found = false;
                Array.ForEach(names, name => options.Peers.Add(MemoryCluster.At(name)));
            };
            GraftNode[] nodes = await ContextTasks.WhenAllAsync(names.Select(name => world.StartAsync(name)));
            await world.World.UntilAsync(
                () => nodes[0].Group(Second).Members is { IncomingVoters.Length: 3, IsJoint: false },
                "all nodes have joined the second group"
            );

            Assert.NotEqual(old.Cluster, cluster);
            Assert.All(nodes, node => Assert.Equal(cluster, node.Cluster));
            Assert.Equal("one", await MemoryCluster.ReadAsync(nodes[0]));
            QueryResult two = await nodes[0]
                .Group(Second)
                .QueryAsync(default, default, default, CancellationToken.None);
            Assert.Equal("two", Encoding.UTF8.GetString(two.Answer.Span));
            WriteResult next = await nodes[2].Group().WriteAsync("next"u8.ToArray(), default, CancellationToken.None);
            Assert.True(next.Index.Value > lost.Index.Value + 1_000_000);
            await Assert.ThrowsAsync<SessionExpiredException>(() =>
                MemoryCluster.WriteAsync(world.Leader, "one", first)
            );
            await Assert.ThrowsAsync<RejectedException>(() =>
                nodes[0].CreateGroupAsync(Deleted, default, CancellationToken.None)
            );
            MembersView members = await nodes[0].Group().Roster.ListAsync(default, CancellationToken.None);
            Assert.False(members.Membership.Contains(old.Id));
        });

    [Fact]
    public void Without_a_quorum_only_a_stale_backup_succeeds() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Nodes["a"], "one");
            await world.StopAsync("b");
            await world.StopAsync("c");

            await Assert.ThrowsAsync<ReadFailedException>(() => BackUpAsync(world.Nodes["a"]));
            Restore(await BackUpAsync(world.Nodes["a"], allowStale: true), world.Disks["d"] = new MemoryDisk());

            Assert.Equal("one", await MemoryCluster.ReadAsync(await world.StartAsync("d")));
        });

    [Fact]
    public void A_node_without_all_of_the_state_creates_no_backup() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (name, _) => name == "c" ? null : new TestMachine();
            world.Configure = static (name, options) =>
                options.JoinAs = name == "w" ? MemberKind.Witness : MemberKind.Voter;
            await world.StartThreeAsync();
            await world.Nodes["a"].CreateGroupAsync(Second, default, CancellationToken.None);
            GraftNode witness = await world.StartAsync("w", "a");

            ReadFailedException partial = await Assert.ThrowsAsync<ReadFailedException>(() =>
                BackUpAsync(world.Nodes["c"])
            );
            await Assert.ThrowsAsync<ReadFailedException>(() => BackUpAsync(witness, allowStale: true));

            Assert.Contains($"the group {Second}", partial.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void Every_changed_missing_or_extra_byte_is_detected() =>
        MemoryCluster.Play(async world =>
        {
            byte[] backup = await BackUpAsync(await world.StartAsync("a"));

            for (int i = 0; i < backup.Length; i++)
            {
                byte[] changed = [.. backup];
                changed[i] ^= 0x80;
                Assert.Throws<InvalidDataException>(() => Verify(changed));
                Assert.Throws<InvalidDataException>(() => Verify(backup[..i]));
            }

            Assert.Throws<InvalidDataException>(() => Verify([.. backup, 0]));
            Assert.Equal((world.Nodes["a"].Cluster, backup.Length), (Verify(backup).Cluster, Verify(backup).Bytes));
        });

    [Fact]
    public void A_restore_never_overwrites_data_and_an_interrupted_one_never_starts() =>
        MemoryCluster.Play(async world =>
        {
            byte[] backup = await BackUpAsync(await world.StartAsync("a"));
            await world.StopAsync("a");
            MemoryDisk interrupted = world.Disks["b"] = new MemoryDisk();
            using var unreadable = new MemoryStream(backup[..^40]);

            Assert.Throws<IOException>(() => Restore(backup, world.Disks["a"]));
            Assert.Throws<InvalidDataException>(() =>
                BackupRestorer.Restore(unreadable, Verify(backup), interrupted, seed: 5, segmentBytes: 1 << 20)
            );
            IOException refused = await Assert.ThrowsAsync<IOException>(() => world.StartAsync("b"));

            Assert.Contains("was interrupted", refused.Message, StringComparison.Ordinal);
            await world.StartAsync("a");
        });

    [Fact]
    public void Abandoned_downloads_are_limited_and_expire() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartAsync("a");
            for (int i = 0; i < BackupService.DownloadsMax; i++)
            {
                Assert.Equal(ReplyStatus.Done, await StartDownloadAsync());
            }

            Assert.Equal(ReplyStatus.Rejected, await StartDownloadAsync());
            await world.World.DelayAsync(TimeSpan.FromSeconds(61));
            Assert.Equal(ReplyStatus.Done, await StartDownloadAsync());

            async Task<ushort> StartDownloadAsync()
            {
                await using CallConnection connection = await CallConnection.OpenAsync(
                    new CallConnectionOptions(),
                    world.Network.At("client"),
                    MemoryCluster.At("a"),
                    world.World.Time,
                    CancellationToken.None
                );
                byte[] start = BackupService.EncodeStart(allowStale: false, readTimeout: default);
                return (
                    await connection.CallAsync(
                        CallMethod.Backup,
                        GraftNode.DefaultGroup,
                        start,
                        TimeSpan.FromSeconds(5),
                        CancellationToken.None
                    )
                ).Status;
            }
        });

    private static async Task<byte[]> BackUpAsync(GraftNode node, bool allowStale = false)
    {
        using var backup = new MemoryStream();
        BackupInfo info = await node.BackupAsync(backup, allowStale, CancellationToken.None);
        Assert.Equal(backup.Length, info.Bytes);
        return backup.ToArray();
    }

    private static BackupInfo Verify(byte[] backup)
    {
        using var stream = new MemoryStream(backup);
        return GraftBackup.Verify(stream);
    }

    private static ClusterId Restore(byte[] backup, MemoryDisk disk)
    {
        using var stream = new MemoryStream(backup);
        return BackupRestorer.Restore(stream, Verify(backup), disk, seed: 99, segmentBytes: 1 << 20);
    }
}
