namespace Graft.Tests;

/// <summary>If the clock stops while the machine is suspended, no read may rely on elapsed time.</summary>
public sealed class SuspendedClockTests
{
    private static readonly ReadConsistency Bounded = ReadConsistency.Bounded(TimeSpan.FromHours(1));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Leases_need_a_suspend_aware_clock(bool isHalting) =>
        MemoryCluster.Play(async world =>
        {
            world.Clock = time => isHalting ? new HaltingClock(time) : time;
            await world.StartThreeAsync();
            await MemoryCluster.WriteAsync(world.Leader, "x");

            foreach (GraftNode node in world.Nodes.Values)
            {
                // The first read contacts a quorum with either clock, so the second could use its lease.
                await LevelAsync(node, ReadConsistency.Linearizable);
                Assert.Equal(
                    isHalting ? ReadConsistencyKind.Linearizable : ReadConsistencyKind.Lease,
                    await LevelAsync(node, ReadConsistency.Lease)
                );
                Assert.Equal(
                    isHalting ? ReadConsistencyKind.Linearizable : ReadConsistencyKind.Bounded,
                    await LevelAsync(node, Bounded)
                );
            }

            Assert.Equal(
                isHalting,
                world.Leader.Notes.Any(static note =>
                    note.Contains("stops while the machine is suspended", StringComparison.Ordinal)
                )
            );
        });

    [Fact]
    public void This_systems_clock_is_known_to_count_sleep_where_it_can()
    {
        bool isKnown = OperatingSystem.IsLinux() || OperatingSystem.IsMacOS() || OperatingSystem.IsWindows();

        Assert.Equal(isKnown, SuspendAwareTime.Instance.CountsSuspend);
        long first = SuspendAwareTime.Instance.GetTimestamp();
        Assert.True(SuspendAwareTime.Instance.GetTimestamp() >= first);
    }

    private static async Task<ReadConsistencyKind> LevelAsync(GraftNode node, ReadConsistency consistency) =>
        (await node.Group().QueryAsync(default, consistency, default, CancellationToken.None)).Level;
}
