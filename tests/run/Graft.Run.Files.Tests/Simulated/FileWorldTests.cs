using Graft.Swarm;
using Graft.Testing;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>Seeded simulation of a replicated directory on a model of the file system.</summary>
[Trait("Tier", "All")]
public sealed class FileWorldTests
{
    [Fact]
    public async Task The_tree_is_always_a_past_state_and_no_deleted_or_unreplicated_file_is_lost()
    {
        int seeds = TestTier.Size(3, 15, 1000);
        long commits = 0;
        long syncs = 0;
        long trashed = 0;
        for (int seed = 1; seed <= seeds; seed++)
        {
            var world = new FileWorld((ulong)seed);
            Exception? failure = await Record.ExceptionAsync(world.RunAsync);
            Assert.True(failure is null, $"seed {seed}\n{world.Options}\n{failure}");
            commits += world.Commits;
            syncs += world.Syncs;
            trashed += world.Trashed;
        }

        Assert.True(commits > 20 * seeds, $"{commits} commits");
        Assert.True(syncs > seeds, $"{syncs} syncs");
        Assert.True(trashed > 10 * seeds, $"{trashed} files in the trash");
    }

    [Theory]
    [InlineData(13)]
    [InlineData(17)]
    [InlineData(26)]
    [InlineData(48)]
    [InlineData(49)]
    [InlineData(76)]
    [InlineData(205)]
    [InlineData(1325)]
    [InlineData(8793)]
    public Task A_seed_that_found_a_bug_passes(ulong seed) => new FileWorld(seed).RunAsync();

    [Fact]
    public void Each_planted_bug_of_the_directories_changes_some_line()
    {
        var planting = new PlantedBugs(typeof(Planted), "Graft.Run.Files");

        Assert.NotEmpty(planting.Listed);
        Assert.Equal(planting.Listed.Order(StringComparer.Ordinal), planting.Used.Order(StringComparer.Ordinal));
    }
}
