using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Graft.Consensus;
using static Graft.Tests.ReleaseEdits;

namespace Graft.Tests;

/// <summary>The cases of the command history that a pair of releases doesn't reach.</summary>
public sealed class CommandHistoryTests
{
    private static readonly AppRelease Plain = Build(new Put("k"));
    private static readonly AppRelease WithNote = Build(new Noted("k"), new Noted("k", "n"));

    [Fact]
    public void The_default_that_one_follower_gave_to_stored_commands_cannot_change() =>
        Play(Plain, async (cluster, _) =>
        {
            await cluster.LeadAsync("a");
            await cluster.SendAsync("a", Plain.Commands[0]);
            Assert.Null(await cluster.DeployAsync("b", WithNote));

            string? halted = await cluster.DeployAsync("c", Build(new Redefaulted("k")));

            Assert.Contains(
                "'note' of Redefaulted the default \"x\" instead of \"\"",
                halted,
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void A_leader_is_checked_against_a_default_that_a_member_recorded_first()
    {
        CommandContract leader = Codec<Redefaulted>().Contract;
        var history = new CommandHistory { Own = leader };
        history.Follow(Plain.Contract.Encoded);
        history.Add(Plain.Commands[0].Bytes);
        history.AdoptDefaults(ContractTable.Empty.With(new NodeId(2), WithNote.Contract.Encoded));
        history.Follow(leader.Encoded);

        Assert.Throws<UnknownCommandException>(history.Verify);
    }

    [Fact]
    public void The_leader_stores_the_unknown_default_of_a_property_that_a_client_omits()
    {
        ReadOnlyMemory<byte> stored = Codec<CheckedId>().Admit("""{"key":"k"}"""u8.ToArray());

        Assert.True(Codec<CheckedId>().TryReadCommitted(stored.Span, out CheckedId? first));
        Assert.True(Codec<CheckedId>().TryReadCommitted(stored.Span, out CheckedId? second));
        Assert.Equal(first.Id, second.Id);
    }

    [Fact]
    public void A_validating_type_still_applies_the_sparse_commands_of_an_earlier_Graft_release() =>
        Play(Build(new CheckedSparse("k")), async (cluster, _) =>
        {
            await cluster.SendAsync("b", new SentCommand([.. "{\"key\":\"k\"}\t\n"u8], "done"));

            await cluster.RequireEqualStatesAsync(ReleaseCluster.Names);
        });

    [Fact]
    public void A_witness_with_renumbered_enum_members_restricts_only_its_own_commands()
    {
        AppRelease before = Build(new AppRelease.Box<Old.Speed>(Old.Speed.Fast));
        AppRelease after = Build(new AppRelease.Box<Inserted.Speed>(Inserted.Speed.Medium));
        Play(before, async (cluster, _) =>
        {
            await cluster.LeadAsync("a");
            await cluster.AddWitnessAsync("w", after);

            string message = await cluster.RequireRejectedAsync("w", after.Commands[0]);
            await cluster.SendAsync("b", before.Commands[0]);

            Assert.Contains("'Medium' of Speed", message, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_default_can_change_if_every_stored_command_contains_the_property() =>
        Play(WithNote, async (cluster, _) =>
        {
            await cluster.SendAsync("a", WithNote.Commands[0]);

            Assert.Null(await cluster.DeployAsync("c", Build(new Redefaulted("k"))));
        });

    [Fact]
    public void A_new_group_is_protected_from_a_member_that_is_down_without_waiting_for_it() =>
        Play(Plain, async (cluster, world) =>
        {
            await cluster.DeployAsync("a", WithNote);
            await cluster.DeployAsync("b", WithNote);
            await cluster.LeadAsync("a");
            await world.StopAsync("c");
            GroupId group = await cluster.CreateGroupAsync("a");
            await cluster.ReadAsync("a", group);
            TimeSpan start = world.World.Time.Elapsed;

            await cluster.RequireRejectedAsync("a", WithNote.Additions[0], group);
            await cluster.SendAsync("a", WithNote.Commands[0], group);

            Assert.InRange(world.World.Time.Elapsed - start, TimeSpan.Zero, TimeSpan.FromMilliseconds(500));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_first_group_of_a_command_type_waits_only_for_running_members(bool isOneDown) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (name, _) => (name == "b" ? Plain : WithNote).CreateMachine();
            await world.StartThreeAsync();
            var cluster = new ReleaseCluster(world);
            GraftNode node = world.Nodes["a"];
            await world.World.UntilAsync(() => node.Group().Members.IsVoter(world.Nodes["c"].Id), "c votes");
            await (isOneDown ? world.StopAsync("c") : Task.CompletedTask);
            GroupId group = await cluster.CreateGroupAsync("a");
            TimeSpan start = world.World.Time.Elapsed;

            await cluster.RequireRejectedAsync("a", WithNote.Additions[0], group);

            Assert.InRange(world.World.Time.Elapsed - start, TimeSpan.Zero, TimeSpan.FromSeconds(2));
        });

    [Fact]
    public void A_restarted_node_sends_no_command_before_the_leader_knows_its_contract()
    {
        AppRelease before = Build(new AppRelease.Box<Old.Speed>(Old.Speed.Slow));
        AppRelease after = Build(new AppRelease.Box<Inserted.Speed>(Inserted.Speed.Medium));
        Play(before, async (cluster, _) =>
        {
            await cluster.LeadAsync("a");
            await cluster.RestartAsync("c", after);

            string message = await cluster.RequireRejectedAsync("c", after.Commands[0]);

            Assert.Contains("of Speed", message, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void Nodes_with_different_releases_and_starting_points_have_the_same_history() =>
        Play(Plain, async (cluster, world) =>
        {
            await cluster.SendAsync("a", Plain.Commands[0]);
            await cluster.TakeSnapshotsAsync("b");
            await cluster.DeployAsync("b", WithNote);
            await cluster.LeadAsync("b");
            await cluster.SendAsync("b", WithNote.Commands[0]);
            await cluster.DeployAsync("c", Build(new Tagged("k")));
            await cluster.RequireEqualStatesAsync(ReleaseCluster.Names);

            List<string> histories = [];
            foreach (GraftNode node in world.Nodes.Values)
            {
                await node.Group().TakeSnapshotAsync();
                using Storage.SnapshotReader snapshot = (await node.Group().OpenSnapshotAsync())!;
                using var content = new SnapshotContentReader(snapshot);
                var state = new SystemState();
                state.Restore(content);
                histories.Add(Encoding.Latin1.GetString(state.History.Encode()));
            }

            Assert.Contains("tags", Assert.Single(histories.Distinct()), StringComparison.Ordinal);
        });

    [Fact]
    public void The_limits_for_commands_do_not_keep_a_contract_out_of_the_log() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.CommandBytesMax = 1 << 10;
            AppRelease large = Build(new Wide<int>(1, 1, 1, 1, 1, 1, 1, 1));
            var cluster = new ReleaseCluster(world);
            await cluster.StartAsync(large);
            await cluster.SendAsync("b", large.Commands[0]);
            await cluster.TakeSnapshotsAsync("c");

            Assert.True(large.Contract.Encoded.Length > 1 << 10);
            Assert.Contains("'a' of Put", await cluster.DeployAsync("c", Plain), StringComparison.Ordinal);
        });

    [Fact]
    public void A_full_write_queue_does_not_keep_a_contract_out_of_the_log() =>
        TestCluster.Play(
            1,
            async cluster =>
            {
                cluster.Nodes[0].Machines = Plain.CreateMachine;
                await cluster.StartAllAsync();
                await cluster.World.DelayAsync(TimeSpan.FromSeconds(1));

                byte[] command = Plain.Commands[0].Bytes;
                WriteResult result = await cluster.Leader.Actor.WriteAsync(
                    WriteForm.Command,
                    command,
                    default,
                    CancellationToken.None
                );

                Assert.Equal("\"done\"", TestCluster.Text(result.Answer));
            },
            settings: new GroupSettings { QueuedBytesMax = Plain.Commands[0].Bytes.Length + 1 }
        );

    [Fact]
    public void A_restored_backup_keeps_the_history() => Play(WithNote, async (cluster, world) =>
        {
            await cluster.SendAsync("a", WithNote.Additions[0]);
            using var backup = new MemoryStream();
            await world.Nodes["a"].BackupAsync(backup, cancellation: CancellationToken.None);
            backup.Position = 0;
            BackupInfo verified = GraftBackup.Verify(backup);
            backup.Position = 0;
            world.Disks["d"] = new Storage.MemoryDisk();
            BackupRestorer.Restore(backup, verified, world.Disks["d"], seed: 7, segmentBytes: 1 << 20);

            Assert.Contains("'note' of Put", await cluster.DeployAsync("d", Plain), StringComparison.Ordinal);
            Assert.Null(await cluster.DeployAsync("d", WithNote));
        });

    [Fact]
    public void A_removed_enum_member_may_be_in_the_history_but_not_in_a_command_to_apply()
    {
        CommandCodec<Old.Speed> before = Codec<Old.Speed>();
        CommandCodec<Reduced> after = Codec<Reduced>();
        byte[] fast = before.Write(Old.Speed.Fast);

        Assert.Empty(ContractComparison.Compare(before.Contract, after.Contract));
        Assert.Throws<UnknownCommandException>(() => after.TryReadCommitted(fast, out _));
        Assert.Throws<CommandRefusedException>(() => after.Write((Reduced)1));
    }

    [Fact]
    public void Skip_hides_an_undeclared_property_only_in_commands_from_before_the_history()
    {
        byte[] stored = Codec<Noted>().Write(new Noted("k", "n"));

        Assert.True(Codec<Lenient>().TryReadCommitted(stored, out _));
        Assert.True(Codec<PartlyDeclared>().TryReadCommitted(stored, out _));
        Assert.Throws<RejectedException>(() => Codec<Lenient>().Admit("""{"key":"k","note":"n"}"""u8.ToArray()));
        Assert.False(Codec<Trimmed>().Admit("""{"key":"k","note":"n"}"""u8.ToArray()).IsEmpty);
    }

    [Fact]
    public void A_varying_default_is_never_invented_even_without_a_history()
    {
        byte[] stored = Codec<Put>().Write(new Put("k"));

        Assert.Throws<UnknownCommandException>(() => Codec<Varying>().TryReadCommitted(stored, out _));
        Assert.Throws<RejectedException>(() => Codec<Varying>().Admit("""{"key":"k"}"""u8.ToArray()));
    }

    [Fact]
    public void A_contract_without_a_description_restricts_only_names()
    {
        CommandContract whole = Codec<Sized>().Contract;
        int description = ContractText.Encode(whole.Root.Shape, isIndented: false).Length;

        CommandContract names = CommandContract.TryRead(whole.Encoded[..^description])!;

        Assert.Null(names.FindUnreadable("""{"size":2.5,"speed":7}"""u8));
        Assert.NotNull(whole.FindUnreadable("""{"size":2.5,"speed":7}"""u8));
        Assert.Contains(
            "'note'",
            names.FindUnreadable("""{"size":2,"speed":1,"note":1}"""u8),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_quoted_number_is_unreadable_for_a_release_with_strict_numbers()
    {
        byte[] quoted = Codec<Quoting>().Write(new Quoting(5));

        Assert.Null(Codec<Quoting>().Contract.FindUnreadable(quoted));
        Assert.Contains("'size' of Strict", Codec<Strict>().Contract.FindUnreadable(quoted), StringComparison.Ordinal);
    }

    [Fact]
    public void Recording_a_command_that_uses_nothing_new_allocates_nothing()
    {
        CommandCodec<Sized[]> codec = Codec<Sized[]>();
        byte[] command = codec.Write([new Sized(1, Old.Speed.Fast), new Sized(2, Old.Speed.Slow)]);
        var history = new CommandHistory();
        history.Follow(codec.Contract.Encoded);
        Assert.True(history.Add(command));
        history.Add(command);

        long before = GC.GetAllocatedBytesForCurrentThread();
        bool isNew = history.Add(command);

        Assert.Equal((false, before), (isNew, GC.GetAllocatedBytesForCurrentThread()));
    }

    private static AppRelease Build<T>(T command, params T[] additions) =>
        AppRelease.Of<T>(static _ => $"done", command).Adding(additions).Build(nesting: 0);

    private static CommandCodec<T> Codec<T>() => new(JsonSerializerOptions.Web.GetTypeInfo<T>());

    private static void Play(AppRelease release, Func<ReleaseCluster, MemoryCluster, Task> story) =>
        MemoryCluster.Play(async world =>
        {
            var cluster = new ReleaseCluster(world);
            await cluster.StartAsync(release);
            await story(cluster, world);
        });

    internal sealed record Wide<T>(T A, long B, short C, byte D, uint E, ulong F, float G, decimal H);

    internal sealed record Redefaulted(string Key, string Note = "x");

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
    [GraftRemoved("other")]
    internal sealed record PartlyDeclared(string Key);

    internal sealed record Sized(int Size, Old.Speed Speed);

    [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
    internal sealed record Quoting(int Size);

    [JsonNumberHandling(JsonNumberHandling.Strict)]
    internal sealed record Strict(int Size);

    [GraftRemoved("Fast")]
    internal enum Reduced
    {
        Slow,
    }
}
