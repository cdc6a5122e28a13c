namespace Graft.EndToEnd.Tests;

/// <summary>A node keeps running even if the application blocks all thread pool threads.</summary>
[Trait("Tier", "All")]
public sealed class BlockedPoolTests
{
    // Twenty election timeouts.
    private const int Seconds = 10;

    [Fact]
    public async Task Nodes_whose_thread_pools_are_blocked_keep_their_leader()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using ProcessCluster cluster = await ProcessCluster.StartAsync([], cancellation);
        await cluster.FindLeaderAsync(cancellation);

        (ulong Before, ulong After)[] terms = await Task.WhenAll(
            Enumerable.Range(0, 3).Select(node => cluster[node].BlockPoolAsync(Seconds, cancellation))
        );

        Assert.All(terms, term => Assert.Equal(terms[0].Before, term.Before));
        Assert.All(terms, static term => Assert.Equal(term.Before, term.After));
    }
}
