using Graft.Tests;

namespace Graft.Sqlite.Tests;

public sealed class NodeBudgetsTests
{
    private readonly NodeBudgets _budgets = new(memory: null, TimeProvider.System);

    [Fact]
    public void Databases_share_the_memory_of_transactions_but_users_of_the_same_name_share_no_quota()
    {
        var shop = new TransactionMemory(100, _budgets.TransactionCalls);
        var blog = new TransactionMemory(100, _budgets.TransactionCalls);

        Assert.Null(shop.Add(50, ("app", "host")));
        Assert.Null(blog.Add(50, ("app", "host")));
        Assert.NotNull(blog.Add(1, ("other", "host")));
    }

    [Fact]
    public void Only_the_database_that_began_an_upgrade_can_continue_or_end_it()
    {
        (object shop, object blog) = (new(), new());

        Assert.True(_budgets.TryBeginUpgrade(shop));
        _budgets.EndUpgrade(blog);
        Assert.Equal((false, true), (_budgets.TryBeginUpgrade(blog), _budgets.TryBeginUpgrade(shop)));
        _budgets.EndUpgrade(shop);
        Assert.True(_budgets.TryBeginUpgrade(blog));
    }

    [Fact]
    public void Resources_are_released_once_after_each_period_of_use() =>
        MemoryCluster.Play(static async cluster =>
        {
            int releases = 0;
            var timer = new IdleTimer(cluster.World.Time, () => releases++);
            for (int period = 0; period < 2; period++)
            {
                for (int use = 0; use < 5; use++)
                {
                    timer.RecordUse();
                    await cluster.World.DelayAsync(IdleTimer.Interval * 0.9);
                }

                Assert.Equal(period, releases);
                await cluster.World.DelayAsync(IdleTimer.Interval * 5);
                Assert.Equal(period + 1, releases);
            }
        });
}
