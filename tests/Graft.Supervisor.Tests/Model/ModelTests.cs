using Graft.Testing;

namespace Graft.Supervisor.Tests;

/// <summary>
/// Tests the guard against a model of SQLite's WAL, locks and shared memory, with processes that can crash at any step
/// of a commit. Whenever SQLite acknowledges a transaction, the replicated copy must match the local reader's view.
/// </summary>
public sealed class ModelTests
{
    private static readonly int Seeds = TestTier.Size(quick: 600, all: 1500, soak: 3000);

    [Theory]
    [InlineData(512, false)]
    [InlineData(65536, false)]
    [InlineData(512, true)]
    public void The_replicated_copy_matches_the_local_database(int pageSize, bool hasOutside)
    {
        int confirmed = 0;
        for (int seed = 1; seed <= (pageSize > 512 ? Seeds / 10 : Seeds); seed++)
        {
            try
            {
                confirmed += Run(new ModelWorld(seed, pageSize, hasOutside));
            }
            catch (Exception failure) when (failure is Xunit.Sdk.XunitException or InvalidOperationException)
            {
                throw new InvalidOperationException($"Seed {seed}: {Replay(seed, pageSize, hasOutside)}", failure);
            }
        }

        Assert.True(confirmed > Seeds, $"only {confirmed} transactions were committed");
    }

    private static int Run(ModelWorld world)
    {
        for (int step = 0; step < 2000; step++)
        {
            world.Step();
        }

        world.Settle();
        return world.Confirmed;
    }

    // Reruns the seed with tracing enabled.
    private static string Replay(int seed, int pageSize, bool hasOutside)
    {
        List<string> history = [];
        var world = new ModelWorld(seed, pageSize, hasOutside) { History = history };
        Exception? failure = Record.Exception(() => Run(world));
        return $"{failure?.Message}\n{string.Join('\n', history.TakeLast(60))}";
    }
}
