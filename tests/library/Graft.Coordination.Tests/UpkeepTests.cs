using Graft.Tests;

namespace Graft.Coordination.Tests;

/// <summary>Deadlines expire even when there are no writes.</summary>
public sealed class UpkeepTests
{
    [Fact]
    [Trait("Tier", "All")]
    public void The_leader_advances_log_time_at_a_deadline() =>
        MemoryCluster.Play(async world =>
        {
            var parts = new Dictionary<string, ClockPart>();
            world.Others = (name, group) =>
                group == CoordinationGroup.Id ? new CoordinationMachine(() => [parts[name] = new ClockPart()]) : null;
            await world.StartThreeAsync();
            GraftCoordination[] members =
            [
                .. world.Nodes.Values.Select(node => GraftCoordination.Of(node, world.World.Time)),
            ];
            DateTimeOffset due = world.World.Time.GetUtcNow() + TimeSpan.FromMinutes(1);

            await members[0].Caller.WriteAsync(ClockPart.WakeAt(due), CancellationToken.None);
            await world.World.UntilAsync(
                () => parts.Values.All(static part => part.Ended is not null),
                "it has ended on all"
            );

            Assert.All(parts.Values, part =>
                Assert.InRange(part.Ended!.Value - due, TimeSpan.Zero, TimeSpan.FromSeconds(0.1))
            );
        });

    /// <summary>A state part that waits for a deadline.</summary>
    private sealed class ClockPart : ICoordinationPart
    {
        public byte Kind => 9;

        public DateTimeOffset? NextDeadline { get; private set; }

        internal DateTimeOffset? Ended { get; private set; }

        internal static byte[] WakeAt(DateTimeOffset time) => [9, .. BitConverter.GetBytes(time.UtcTicks)];

        public void Advance(DateTimeOffset now, FencingNumber fence) => (Ended, NextDeadline) = (now, null);

        public bool Knows(ReadOnlySpan<byte> command) => command.Length == sizeof(long);

        public ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> command, AppliedAt at, FencingNumber fence)
        {
            NextDeadline = new DateTimeOffset(BitConverter.ToInt64(command), TimeSpan.Zero);
            return default;
        }

        public ReadOnlyMemory<byte> Query(ReadOnlySpan<byte> query) => default;

        public Action<BinaryWriter> Capture() => static _ => { };

        public void Restore(BinaryReader from) { }
    }
}
