using System.Globalization;
using Graft.Consensus;
using Graft.Storage;
using Graft.Swarm;

namespace Graft.Simulation.Tests;

/// <summary>
/// Tests the swarm command's own reporting. A run that tests nothing must not look like a meaningful one.
/// </summary>
public sealed class SwarmTests
{
    private static readonly string[] Core = ["VoteGivenTwice", "NoNoOp"];
    private static readonly string[] Disk = ["TornBatchAccepted"];

    [Theory]
    [InlineData("", "", null, null)]
    [InlineData("NoNoOp", "NoNoOp", "NoNoOp", null)]
    [InlineData("TornBatchAccepted", "TornBatchAccepted", "TornBatchAccepted", null)]
    [InlineData("VoteGivenTwise", "VoteGivenTwise", null, "VoteGivenTwise")]
    [InlineData("NoNoOp", "", "NoNoOp", null)] // the kill table plants in one project only
    [InlineData("", "Id", null, "Id")]
    public void A_name_that_neither_project_knows_is_unknown(
        string core,
        string storage,
        string? planted,
        string? unknown
    )
    {
        (string, string[])[] lists = [(core, Core), (storage, Disk)];

        Assert.Equal((planted, unknown), (PlantedBug.FindPlanted(lists), PlantedBug.FindUnknown(lists)));
    }

    [Fact]
    public void The_lists_of_both_projects_are_read()
    {
        Assert.Contains("VoteGivenTwice", PlantedBug.ReadList(typeof(RaftCore).Assembly).Names);
        Assert.Contains("TornBatchAccepted", PlantedBug.ReadList(typeof(WriteAheadLog).Assembly).Names);
    }

    [Theory]
    [InlineData("", 30, "./swarm --layer core --seeds 1 --from 74 --trace")]
    [InlineData(
        "-p:PlantedBug=NoNoOp ",
        5,
        "./swarm -p:PlantedBug=NoNoOp --layer core --seeds 1 --from 74 --seconds 5 --trace"
    )]
    public void A_seed_is_replayed_with_the_bug_that_was_planted(string property, int seconds, string command) =>
        Assert.Equal(command, CoreLayer.ReplayCommand("core", property, 74, seconds));

    [Theory]
    [InlineData(
        """{"runtimeOptions":{"tfm":"net11.0"}}""",
        """{"runtimeOptions":{"tfm":"net11.0","configProperties":{"Graft.PlantedBug":"TimeGoesBack"}}}"""
    )]
    [InlineData(
        """{"runtimeOptions":{"configProperties":{"System.GC.Server":false}}}""",
        """{"runtimeOptions":{"configProperties":{"System.GC.Server":false,"Graft.PlantedBug":"TimeGoesBack"}}}"""
    )]
    public void The_kill_table_plants_a_bug_in_its_own_project_and_leaves_the_hosts_other_settings(
        string configuration,
        string planted
    ) => Assert.Equal(planted, KillTable.Plant(configuration, new KillTable.Bug("Graft", "TimeGoesBack", "O04")));

    [Fact]
    public void Each_planted_bug_is_in_exactly_one_part()
    {
        Arguments[] parts = [Parse("1/3")!, Parse("2/3")!, Parse("3/3")!];

        Assert.All(Enumerable.Range(0, 7), bug => Assert.Single(parts, part => part.IsInPart(bug)));
        Assert.All((string[])["0/3", "4/3", "1/0", "1"], static text => Assert.Null(Parse(text)));

        static Arguments? Parse(string part) => Arguments.Parse(["--kill-table", "--part", part], out _);
    }

    [Theory]
    [InlineData("node", 15)]
    [InlineData("node --effects", 60)]
    [InlineData("sqlite", 60)]
    [InlineData("sqlite --statements", 0)]
    public void Most_seeds_use_the_default_mode_of_their_layer_unless_a_mode_is_forced(string layer, int withEffects)
    {
        Arguments arguments = Arguments.Parse(["--seeds", "60", "--layer", .. layer.Split(' ')], out _)!;

        Assert.Equal(withEffects, Enumerable.Range(1, 60).Count(seed => arguments.UsesEffects((ulong)seed)));
    }

    [Theory]
    [InlineData("node --statements")]
    [InlineData("input --statements")]
    [InlineData("sqlite --statements --effects")]
    [InlineData("sqlite --write-lock --statements")]
    public void Statement_replication_can_be_forced_only_where_nothing_contradicts_it(string layer)
    {
        Assert.Null(Arguments.Parse(["--seeds", "1", "--layer", .. layer.Split(' ')], out string? problem));

        Assert.StartsWith("--statements ", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void A_fifth_of_the_usual_SQL_seeds_take_the_write_lock()
    {
        int count = Enumerable
            .Range(1, 60)
            .Select(static seed => (ulong)seed)
            .Count(static seed => NodeLayer.RunsTransactions(seed, usesEffects: true));

        Assert.InRange(count, 12, 60);
    }

    [Fact]
    public void A_build_property_that_is_not_the_first_argument_is_rejected()
    {
        Assert.Null(Arguments.Parse(["--layer", "core", "--seeds", "1", "-p:PlantedBug=NoNoOp"], out string? problem));

        Assert.Contains("must be the first argument", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void A_long_list_is_broken_between_its_items()
    {
        string[] items =
        [
            .. Enumerable
                .Range(1000, 100)
                .Select(number => string.Create(CultureInfo.InvariantCulture, $"Item {number}")),
        ];

        string[] lines = Columns.Wrap("items:", items).Split(Environment.NewLine);

        Assert.InRange(lines.Length, 9, 12);
        Assert.All(lines, line => Assert.InRange(line.Length, 1, 120));
        Assert.Equal("items: " + string.Join(", ", items), string.Join(" ", lines.Select(line => line.Trim())));
        Assert.Equal("items:", Columns.Wrap("items:", []));
    }
}
