using System.Globalization;
using System.Text.RegularExpressions;
using Graft.Consensus;
using Graft.Network;
using Graft.Testing;

namespace Graft.Tests;

/// <summary>Total memory across groups is bounded, and one group's usage never stalls another.</summary>
public sealed partial class MemoryTests
{
    private const string Poison = "poison";
    private const int Groups = 8;
    private const int Budget = 1 << 20;

    [Fact]
    [Trait("Tier", "All")]
    public void Groups_whose_state_machines_have_stopped_stop_no_other_group() =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (name, _) => new TestMachine { Poison = name == "a" ? null : Poison };
            world.Configure = static (_, options) =>
                (options.ReceivedBytesMax, options.EntryMemoryMax) = (Budget, Budget);
            await world.StartThreeAsync();
            string large = new('x', 100 << 10);
            for (ulong id = 2; id < 2 + Groups; id++)
            {
                GraftGroup group = await world
                    .Nodes["a"]
                    .CreateGroupAsync(new GroupId(id), cancellation: TestContext.Current.CancellationToken);
                await group.WriteAsync(TestCluster.Encode(Poison), default, TestContext.Current.CancellationToken);
                for (int i = 0; i < 10; i++)
                {
                    await group.WriteAsync(TestCluster.Encode(large), default, TestContext.Current.CancellationToken);
                }
            }

            Assert.Equal("1:one", await MemoryCluster.WriteAsync(world.Nodes["a"], "one"));

            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.All(world.Nodes.Values, static node => Assert.InRange(node.Runtime.EntryMemoryBytes, 0, Budget));
        });

    [Fact]
    public void The_documentation_lists_all_memory_limits_and_their_sum()
    {
        var options = new NodeOptions();
        var group = new GroupSettings();
        var core = new RaftOptions
        {
            Cluster = new ClusterId(1),
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Seed = 1,
        };
        var endpoint = new EndpointOptions
        {
            Node = new NodeId(1),
            Incarnation = new Incarnation(1),
            Listen = MemoryCluster.At("a"),
            ReceivedBytesMax = options.ReceivedBytesMax,
        };
        (string Setting, long Bytes, int Times)[] limits =
        [
            (nameof(endpoint.ReceivedBytesMax), endpoint.ReceivedBytesMax, 1),
            (nameof(endpoint.UnfinishedBytesMax), endpoint.UnfinishedBytesMax, 2),
            (nameof(endpoint.CallBytesMax), endpoint.CallBytesMax, 2),
            (nameof(options.EntryMemoryMax), options.EntryMemoryMax, 1),
            (nameof(options.LogCacheBytes), options.LogCacheBytes, 1),
            (nameof(endpoint.QueuedBytesMax), endpoint.QueuedBytesMax, 2),
            (nameof(group.QueuedBytesMax), group.QueuedBytesMax, 1),
            (nameof(core.UncommittedBytesMax), core.UncommittedBytesMax, 1),
            (nameof(group.ApplyBytesMax), 2L * (group.ApplyBytesMax + options.CommandBytesMax), 1),
        ];

        string[] rows =
        [
            .. File.ReadLines(Path.Combine(SourceTree.Root, "docs/internals/node.md"))
                .SkipWhile(static line => line != "## Memory")
                .Where(static line => Row().IsMatch(line))
                .Take(limits.Length + 1),
        ];

        Assert.Equal(
            limits.Select(static limit => $"{Mebibytes(limit.Bytes)} {limit.Setting}"),
            rows[..^1].Select(Read)
        );
        Assert.Contains(
            $"| **sum** | {limits.Sum(static limit => Mebibytes(limit.Bytes) * limit.Times)} MiB |",
            rows[^1],
            StringComparison.Ordinal
        );
    }

    private static long Mebibytes(long bytes) => (bytes + (1 << 20) - 1) >> 20;

    private static string Read(string row)
    {
        Match match = Row().Match(row);
        return $"{long.Parse(match.Groups["MiB"].Value, CultureInfo.InvariantCulture)} {match.Groups["Setting"].Value}";
    }

    [GeneratedRegex(
        @"^\|.*\| (2 × )?(?<MiB>\d+) MiB \| (`(?<Setting>\w+)`)? ?\|$",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Row();
}
