namespace Graft.Server.Tests;

public sealed class MemoryBudgetTests
{
    [Fact]
    public void One_address_never_has_all_of_it()
    {
        var room = new MemoryBudget(100);

        Assert.True(room.TryReserve("a", 75));
        Assert.False(room.TryReserve("a", 1));
        Assert.True(room.TryReserve("b", 25));
        Assert.False(room.TryReserve("c", 1));
        room.Release("a", 75);
        Assert.True(room.TryReserve("c", 75));
    }

    [Fact]
    public async Task Freed_memory_goes_to_the_first_waiter()
    {
        var room = new MemoryBudget(100);
        Assert.True(room.TryReserve("a", 60));
        Task waiting = room.ReserveAsync("b", 50, TestContext.Current.CancellationToken);

        Assert.False(room.TryReserve("c", 10));
        Assert.False(waiting.IsCompleted);
        room.Release("a", 60);
        await waiting;
        Assert.True(room.TryReserve("c", 10));
    }

    [Fact]
    public async Task An_address_that_has_its_share_holds_up_no_other()
    {
        var room = new MemoryBudget(100);
        Assert.True(room.TryReserve("a", 70));
        Task greedy = room.ReserveAsync("a", 20, TestContext.Current.CancellationToken);

        await room.ReserveAsync("b", 20, TestContext.Current.CancellationToken);

        Assert.False(greedy.IsCompleted);
        room.Release("a", 70);
        await greedy;
    }

    [Fact]
    public async Task An_address_that_waits_for_its_own_share_leaves_others_what_is_free()
    {
        var room = new MemoryBudget(100);
        Assert.True(room.TryReserve("a", 70));
        Task greedy = room.ReserveAsync("a", 20, TestContext.Current.CancellationToken);

        Assert.True(room.TryReserve("b", 20));
        Assert.False(room.TryReserve("a", 1));
        room.Release("a", 70);
        await greedy;
    }

    [Fact]
    public async Task Cancelling_a_wait_admits_later_waiters_that_fit()
    {
        var room = new MemoryBudget(100);
        using var over = new CancellationTokenSource();
        Assert.True(room.TryReserve("a", 60));
        Task first = room.ReserveAsync("b", 50, over.Token);
        Task second = room.ReserveAsync("c", 40, TestContext.Current.CancellationToken);
        await over.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        await second;
    }

    [Fact]
    public async Task A_cancelled_wait_reserves_nothing()
    {
        var room = new MemoryBudget(100);
        using var over = new CancellationTokenSource();
        Assert.True(room.TryReserve("a", 75));
        Task waiting = room.ReserveAsync("b", 50, over.Token);
        await over.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);

        room.Release("a", 75);
        Assert.True(room.TryReserve("a", 75));
        Assert.True(room.TryReserve("b", 25));
    }
}
