namespace Graft.Sqlite.Tests;

public sealed class TransactionMemoryTests
{
    [Fact]
    public void One_user_leaves_a_quarter_to_the_others()
    {
        var memory = new TransactionMemory(100);

        Assert.Null(memory.Add(75, ("ada", "a")));
        Assert.Contains("per-user memory limit", memory.Add(1, ("ada", "a")), StringComparison.Ordinal);
        Assert.Null(memory.Add(20, ("bob", "a")));
        Assert.Contains("memory limit for open transactions", memory.Add(20, ("bob", "a")), StringComparison.Ordinal);

        memory.Add(-76, ("ada", "a"));
        Assert.Null(memory.Add(30, asker: null));
        Assert.Null(memory.Add(30, ("ada", "a")));
    }
}
