namespace Graft.Server.Tests;

public sealed class QueueCapacityTests
{
    private static CancellationToken Over => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Capacity_is_granted_in_request_order()
    {
        var room = new QueueCapacity(requestsMax: 10, bytesMax: 100);
        Assert.True(await room.EnterAsync(90, TimeSpan.FromMinutes(1), Over));
        Task<bool> large = room.EnterAsync(50, TimeSpan.FromMinutes(1), Over);
        Task<bool> small = room.EnterAsync(5, TimeSpan.FromMinutes(1), Over);
        Assert.False(large.IsCompleted || small.IsCompleted);

        room.Leave(90);

        Assert.True(await large && await small);
    }

    [Fact]
    public async Task An_oversized_request_is_admitted_when_the_queue_is_empty()
    {
        var room = new QueueCapacity(requestsMax: 10, bytesMax: 100);
        Assert.True(await room.EnterAsync(1, TimeSpan.FromMinutes(1), Over));
        Task<bool> huge = room.EnterAsync(1000, TimeSpan.FromMinutes(1), Over);
        Assert.False(huge.IsCompleted);

        room.Leave(1);

        Assert.True(await huge);
    }

    [Fact]
    public async Task A_cancelled_request_does_not_block_others()
    {
        var room = new QueueCapacity(requestsMax: 1, bytesMax: 100);
        Assert.True(await room.EnterAsync(1, TimeSpan.FromMinutes(1), Over));
        using var gone = new CancellationTokenSource();
        Task<bool> first = room.EnterAsync(1, TimeSpan.FromMinutes(1), gone.Token);
        Task<bool> second = room.EnterAsync(1, TimeSpan.FromMinutes(1), Over);
        await gone.CancelAsync();
        Assert.False(await first);

        room.Leave(1);

        Assert.True(await second);
    }

    [Fact]
    public async Task Closing_rejects_waiting_and_new_requests()
    {
        var room = new QueueCapacity(requestsMax: 1, bytesMax: 100);
        Assert.True(await room.EnterAsync(1, TimeSpan.FromMinutes(1), Over));
        Task<bool> waiting = room.EnterAsync(1, TimeSpan.FromMinutes(1), Over);

        room.Close();

        Assert.False(await waiting);
        Assert.False(await room.EnterAsync(1, TimeSpan.FromMinutes(1), Over));
    }
}
