using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Tests.Pipeline;

public sealed class ExecutionCrashMarkerTests
{
    private static readonly GroupId Group = new(1);

    private readonly MemoryDisk _disk = new();

    [Fact]
    public void After_a_clean_shutdown_nothing_is_written() =>
        Play(clock =>
        {
            Assert.Null(Start(clock, hasCrashed: false).Begin("command"u8));

            Assert.False(_disk.FileExists(ExecutionCrashMarker.PathOf(Group)));
            return Task.CompletedTask;
        });

    [Fact]
    public void A_crash_between_executions_blames_no_command() =>
        Play(clock =>
        {
            for (int i = 0; i < 5; i++)
            {
                ExecutionCrashMarker marker = Start(clock);

                Assert.Null(marker.Begin("command"u8));
                marker.End();
            }

            return Task.CompletedTask;
        });

    [Fact]
    public void A_refusal_survives_a_restart_and_ends_after_ten_minutes_or_with_a_new_program() =>
        Play(async clock =>
        {
            Start(clock).Begin("lethal"u8);
            Start(clock).Begin("lethal"u8);
            Assert.NotNull(Start(clock).Begin("lethal"u8));
            var upgraded = new ExecutionCrashMarker(
                MemoryCluster.CopyOf(_disk),
                Group,
                2,
                true,
                clock.WallTicks,
                clock,
                Ignore
            );

            ExecutionCrashMarker marker = Start(clock, hasCrashed: false);

            Assert.NotNull(marker.Begin("lethal"u8));
            Assert.Null(upgraded.Begin("lethal"u8));
            await Task.Delay(ExecutionCrashMarker.Period, clock.Time, CancellationToken.None);
            Assert.Null(marker.Begin("lethal"u8));
            Assert.False(_disk.FileExists(ExecutionCrashMarker.PathOf(Group)));
        });

    private static void Play(Func<NodeClock, Task> story) =>
        WorldContext.Run(1, world => story(new NodeClock(world.Time)), TimeSpan.FromHours(1));

    private static void Ignore(GroupAlarm alarm) => Assert.Equal(GroupAlarmKind.CommandRefused, alarm.Kind);

    private ExecutionCrashMarker Start(NodeClock clock, bool hasCrashed = true) =>
        new(_disk, Group, 1, hasCrashed, clock.WallTicks, clock, Ignore);
}
