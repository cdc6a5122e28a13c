using System.Buffers;
using System.Buffers.Binary;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft.Tests;

/// <summary>Tests typed state machines with an <see cref="IGraftSerializer{T}"/>.</summary>
public sealed class SerializerTests
{
    private static readonly JsonTypeInfo<long> Json = JsonSerializerOptions.Web.GetTypeInfo<long>();

    [Fact]
    public void Typed_and_raw_commands_are_applied_through_any_node_and_invalid_bytes_are_rejected() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new TypedStateMachine<long, long>(new Sum(), Codec());
            await world.StartThreeAsync();
            long expected = 0;

            foreach (GraftNode node in world.Nodes.Values)
            {
                Assert.Equal(expected += 5, await Typed(node, Codec()).ProposeAsync(5, CancellationToken.None));
                WriteResult raw = await node.Group()
                    .WriteAsync(new byte[] { 2, 0, 0, 0, 0, 0, 0, 0 }, default, CancellationToken.None);
                Assert.Equal(expected += 2, BinaryPrimitives.ReadInt64LittleEndian(raw.Answer.Span));
                RejectedException invalid = await Assert.ThrowsAsync<RejectedException>(() =>
                    MemoryCluster.WriteAsync(node, "bad")
                );
                Assert.Equal(RejectReason.Malformed, invalid.Reason);
            }
        });

    [Fact]
    public void Raw_bytes_that_wait_for_their_node_to_become_the_leader_are_applied() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (_, _) => new TypedStateMachine<long, long>(new Sum(), Codec());
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            await world.StopAsync("a");
            await world.StopAsync("b");
            GraftNode[] nodes = [await world.StartAsync("a"), await world.StartAsync("b")];
            Assert.DoesNotContain(nodes, static node => node.Group().HasLeaderRole);

            await ContextTasks.WhenAllAsync(
                nodes.Select(static node => MemoryCluster.WriteAsync(node, "\u0001\0\0\0\0\0\0\0"))
            );

            Assert.Equal(2, await Typed(nodes[0], Codec()).ProposeAsync(0, CancellationToken.None));
        });

    [Fact]
    public void A_node_with_an_older_serializer_halts_instead_of_diverging() =>
        MemoryCluster.Play(async world =>
        {
            world.Around = static (name, _) =>
                new TypedStateMachine<long, long>(new Sum(), Codec(name == "c" ? 10 : 100));
            await world.StartThreeAsync();

            await Typed(world.Nodes["a"], Codec()).ProposeAsync(50, CancellationToken.None);
            await world.World.UntilAsync(() => world.Nodes["c"].Group().Halted is not null, "the old node halts");

            Assert.Contains(
                "upgrade the application",
                world.Nodes["c"].Group().Halted!.Message,
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void Neither_format_misreads_or_skips_a_committed_command_of_the_other()
    {
        var json = new JsonCodec<long, long>(Json, Json);

        // With its marker, this JSON has the eight bytes that the serializer accepts.
        Assert.Throws<UnknownCommandException>(() =>
            Codec(long.MaxValue).TryReadCommitted(json.WriteCommand(123456), out _)
        );
        Assert.Throws<UnknownCommandException>(() => json.TryReadCommitted(Codec().WriteCommand(1), out _));
    }

    [Fact]
    public async Task A_command_that_cannot_be_read_back_is_not_proposed_and_an_unreadable_result_reports_its_entry()
    {
        var node = new InMemoryRaftNode<Sum, long, long>(new Sum(), new Binary(100), new Binary(100));

        await Assert.ThrowsAsync<CommandRefusedException>(async () =>
            await node.ProposeAsync(101, CancellationToken.None)
        );
        Assert.Equal(100, await node.ProposeAsync(100, CancellationToken.None));
        InvalidDataException unreadable = await Assert.ThrowsAsync<InvalidDataException>(async () =>
            await node.ProposeAsync(1, CancellationToken.None)
        );

        Assert.StartsWith("The command was applied at entry 2", unreadable.Message, StringComparison.Ordinal);
    }

    private static SerializerCodec<long, long> Codec(long max = 100) => new(new Binary(max), new Binary(long.MaxValue));

    private static RaftNode<Sum, long, long> Typed(GraftNode node, SerializerCodec<long, long> codec) =>
        new(codec, new HostedNode { Node = node });

    // Reads only values up to a limit, like a version of an application that lacks a newer command.
    private sealed class Binary(long max) : IGraftSerializer<long>
    {
        public void Serialize(long value, IBufferWriter<byte> destination)
        {
            BinaryPrimitives.WriteInt64LittleEndian(destination.GetSpan(sizeof(long)), value);
            destination.Advance(sizeof(long));
        }

        public long Deserialize(ReadOnlySpan<byte> source) =>
            source.Length == sizeof(long) && BinaryPrimitives.ReadInt64LittleEndian(source) is var value && value <= max
                ? value
                : throw new FormatException("The value is unknown.");
    }

    private sealed class Sum : IStateMachine<long, long>
    {
        private long _total;

        public long Apply(long command, AppliedAt at) => _total += command;

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, _total);

        public void Load(Stream snapshot) => _total = JsonSerializer.Deserialize<long>(snapshot);
    }
}
