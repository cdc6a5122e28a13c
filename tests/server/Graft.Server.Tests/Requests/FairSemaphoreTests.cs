namespace Graft.Server.Tests;

public sealed class FairSemaphoreTests
{
    [Fact]
    public async Task A_new_key_is_served_second_despite_another_keys_backlog()
    {
        var turns = new FairSemaphore<string>(1);
        List<string> order = [];
        await turns.EnterAsync("a", TestContext.Current.CancellationToken);
        Task[] all = [.. "aaaaab".Select(each => EnterAsync($"{each}"))];

        turns.Leave();
        await Task.WhenAll(all);

        Assert.Equal(["a", "b", "a", "a", "a", "a"], order);

        async Task EnterAsync(string key)
        {
            await turns.EnterAsync(key, TestContext.Current.CancellationToken);
            order.Add(key);
            turns.Leave();
        }
    }
}
