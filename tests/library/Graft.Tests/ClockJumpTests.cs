namespace Graft.Tests;

/// <summary>Tests log timestamps when wall clocks jump.</summary>
public sealed class ClockJumpTests
{
    // Nodes report their clocks in milliseconds.
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(5);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(28_800)]
    [InlineData(90)]
    [InlineData(31_536_000)]
    [InlineData(-28_800)]
    public void A_jump_of_the_leaders_clock_that_most_others_do_not_confirm_never_reaches_the_log(int seconds) =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, SkewedTime> clocks = GiveClocks(world);
            await world.StartThreeAsync();
            await WriteForAsync(world, "a", seconds: 3);

            clocks["a"].Skew = TimeSpan.FromSeconds(seconds);
            await WriteForAsync(world, "a", seconds: 6);
            clocks["a"].Skew = TimeSpan.Zero;
            await WriteForAsync(world, "a", seconds: 3);
        });

    [Theory]
    [InlineData("a", 28_800)]
    [InlineData("a", -28_800)]
    [InlineData("b", 28_800)]
    [InlineData("b", -28_800)]
    public void Of_two_clocks_that_agreed_the_one_that_jumps_is_wrong(string wrong, int seconds) =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, SkewedTime> clocks = GiveClocks(world);
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            await WriteForAsync(world, "a", seconds: 3);

            clocks[wrong].Skew = TimeSpan.FromSeconds(seconds);

            await WriteForAsync(world, "a", seconds: 6);
        });

    [Fact]
    public void Log_time_advances_slowly_until_the_clock_catches_up() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, SkewedTime> clocks = GiveClocks(world);
            await world.StartAsync("a");
            clocks["a"].Skew = TimeSpan.FromMinutes(1);
            await WriteAsync(world, "a");
            clocks["a"].Skew = TimeSpan.Zero;
            DateTimeOffset ahead = await WriteAsync(world, "a");

            await world.World.DelayAsync(TimeSpan.FromSeconds(20));
            DateTimeOffset later = await WriteAsync(world, "a");
            string explained = (await world.Nodes["a"].Group().StatusAsync()).Explain();
            await world.World.DelayAsync(TimeSpan.FromSeconds(110));

            Assert.InRange(later - ahead, TimeSpan.FromSeconds(9), TimeSpan.FromSeconds(11));
            Assert.Contains("s ahead of the nodes' clocks", explained, StringComparison.Ordinal);
            await WriteForAsync(world, "a", seconds: 1);
        });

    [Fact]
    public void A_clock_that_is_set_back_a_little_does_not_make_the_time_stand_still() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, SkewedTime> clocks = GiveClocks(world);
            await world.StartAsync("a");
            await WriteForAsync(world, "a", seconds: 1);
            clocks["a"].Skew = -TimeSpan.FromSeconds(5);
            var times = new List<DateTimeOffset>();
            for (int i = 0; i < 4; i++)
            {
                await world.World.DelayAsync(TimeSpan.FromSeconds(1));
                times.Add(await WriteAsync(world, "a"));
            }

            Assert.Equal(times.Distinct().Order(), times);
        });

    private static Dictionary<string, SkewedTime> GiveClocks(MemoryCluster world)
    {
        var clocks = new Dictionary<string, SkewedTime>(StringComparer.Ordinal);
        world.Clock = time => clocks[((char)('a' + clocks.Count)).ToString()] = new SkewedTime(time, TimeSpan.Zero);
        return clocks;
    }

    // Asserts that each write is stamped with the true simulated time.
    private static async Task WriteForAsync(MemoryCluster world, string node, int seconds)
    {
        for (int i = 0; i < seconds * 10; i++)
        {
            DateTimeOffset begun = world.World.Time.GetUtcNow();
            DateTimeOffset written = await WriteAsync(world, node);
            Assert.InRange(written, begun - Tolerance, world.World.Time.GetUtcNow() + Tolerance);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(100));
        }
    }

    private static async Task<DateTimeOffset> WriteAsync(MemoryCluster world, string node)
    {
        await MemoryCluster.WriteAsync(world.Nodes[node], "x");

        // The leader has applied the write, but leadership may have moved.
        return world.Machines.Values.Max(static machine =>
            machine.Places.Count > 0 ? machine.Places[^1].Time : default
        );
    }
}
