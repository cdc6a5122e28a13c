using System.Security.Cryptography;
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
    public void An_intact_backup_with_a_newer_system_state_fails_verification() =>
        MemoryCluster.Play(async world =>
        {
            byte[] backup = await BackUpAsync(await world.StartAsync("a"));
            backup[BackupFormat.HeaderBytes + BackupFormat.GroupHeaderBytes] = 99;
            SHA256.HashData(backup.AsSpan(..^SHA256.HashSizeInBytes), backup.AsSpan(^SHA256.HashSizeInBytes));

            InvalidDataException newer = Assert.Throws<InvalidDataException>(() => Verify(backup));

            Assert.Contains("The backup is intact", newer.Message, StringComparison.Ordinal);
            Assert.Contains("format version 99", newer.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void A_restore_that_is_interrupted_while_a_node_waits_for_its_peers_never_starts() =>
        MemoryCluster.Play(async world =>
        {
            byte[] backup = await BackUpAsync(await world.StartAsync("a"));
            await world.StopAsync("a");
            world.Configure = static (_, options) =>
            {
                options.Found = false;
                options.Peers.Add(MemoryCluster.At("a"));
                options.Peers.Add(MemoryCluster.At("b"));
            };
            Task<GraftNode> waiting = world.StartAsync("b");
            await world.World.DelayAsync(TimeSpan.FromSeconds(1));
            using var unreadable = new MemoryStream(backup[..^40]);
            Assert.Throws<InvalidDataException>(() =>
                BackupRestorer.Restore(unreadable, Verify(backup), world.Disks["b"], seed: 5, segmentBytes: 1 << 20)
            );

            await world.StartAsync("a");

            IOException refused = await Assert.ThrowsAsync<IOException>(() => waiting);
            Assert.Contains("was interrupted", refused.Message, StringComparison.Ordinal);
        });

    [Fact]
    public void A_backup_is_recorded_only_after_the_destination_is_flushed() =>
        MemoryCluster.Play(async world =>
        {
            GraftNode node = await world.StartAsync("a");
            int recorded = 0;
            node.Runtime.Callbacks.BackedUp += () => recorded++;
            using var full = new FullStream();

            await Assert.ThrowsAsync<IOException>(() => node.BackupAsync(full, false, CancellationToken.None));
            Assert.Equal(0, recorded);
            await BackUpAsync(node);
            Assert.Equal(1, recorded);
        });

    [Theory]
    [InlineData(false, ReplyStatus.Rejected)]
    [InlineData(true, ReplyStatus.Done)]
    public void A_custom_guard_permits_downloads_only_by_implementing_AdmitBackup(bool permits, ushort expected) =>
        MemoryCluster.Play(async world =>
        {
            var options = new NodeOptions
            {
                Listen = MemoryCluster.At("a"),
                Found = true,
                ForceNew = true,
                SegmentBytes = 1 << 20,
                CommandBytesMax = 1 << 10,
            };
            var seams = new NodeSeams
            {
                Disk = new MemoryDisk(),
                Time = world.World.Time,
                Seed = 1,
                Network = world.Network.At("a"),
                Context = world.World,
                Guard = permits ? new BackupGuard() : new QueryGuard(),
            };
            world.Nodes["a"] = await GraftNode.StartAsync(
                options,
                seams,
                static _ => new TestMachine(),
                CancellationToken.None
            );

            Assert.Equal(expected, await StartDownloadAsync(world));
        });

    [Fact]
    public void Abandoned_downloads_are_limited_and_expire() =>
        MemoryCluster.Play(async world =>
        {
            await world.StartAsync("a");
            for (int i = 0; i < BackupService.DownloadsMax; i++)
            {
                Assert.Equal(ReplyStatus.Done, await StartDownloadAsync(world));
            }

            Assert.Equal(ReplyStatus.Rejected, await StartDownloadAsync(world));
            await world.World.DelayAsync(TimeSpan.FromSeconds(61));
            Assert.Equal(ReplyStatus.Done, await StartDownloadAsync(world));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_partial_backup_omits_a_slow_snapshot_only_on_request(bool limitSnapshots) =>
        MemoryCluster.Play(async world =>
        {
            var slow = new TestMachine();
            world.Others = (_, id) => id == Second ? slow : new TestMachine();
            GraftNode node = await world.StartAsync("a");
            await node.CreateGroupAsync(Second, default, CancellationToken.None);
            await node.CreateGroupAsync(new GroupId(3), default, CancellationToken.None);
            slow.CaptureGate = world.World.DelayAsync(TimeSpan.FromSeconds(20));
            await using CallConnection connection = await CallConnection.OpenAsync(
                new CallConnectionOptions(),
                world.Network.At("client"),
                MemoryCluster.At("a"),
                world.World.Time,
                CancellationToken.None
            );

            List<byte> backup = [];
            byte[] start = BackupService.EncodeStart(false, TimeSpan.FromSeconds(2), true, true, limitSnapshots);
            for (CallReply reply = await CallAsync(start); !reply.Body.IsEmpty; reply = await CallAsync([]))
            {
                Assert.Equal(ReplyStatus.Done, reply.Status);
                backup.AddRange(reply.Body.ToArray());
            }

            GroupId[] missing = limitSnapshots ? [Second] : [];
            Assert.Equal(missing, Verify([.. backup]).MissingGroups);
            await slow.CaptureGate;

            ValueTask<CallReply> CallAsync(byte[] body) =>
                connection.CallAsync(
                    CallMethod.Backup,
                    GraftNode.DefaultGroup,
                    body,
                    TimeSpan.FromMinutes(1),
                    CancellationToken.None
                );
        });

    private static async Task<ushort> StartDownloadAsync(MemoryCluster world)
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

    private sealed class FullStream : MemoryStream
    {
        public override Task FlushAsync(CancellationToken cancellationToken) =>
            throw new IOException("No space left on device.");
    }

    // Has only the members of release 0.2.0, and hides the state from all clients.
    private class QueryGuard : INodeGuard
    {
        public Credential? Credential => null;

        public bool Asks(Login login) => false;

        public Verifier? Find(Login login, string remote) => null;

        public void Tell(Login login, string remote, bool isProved) { }

        public HelloRefusal? Judge(Hello hello) => null;

        public void Admit(Hello caller, ushort method) { }

        public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command) => command;

        public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query) =>
            throw new RejectedException(RejectReason.Unauthorized, "Queries are not permitted.");

        public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) => answer;
    }

    private sealed class BackupGuard : QueryGuard, INodeGuard
    {
        public void AdmitBackup(Hello caller) { }
    }
}
