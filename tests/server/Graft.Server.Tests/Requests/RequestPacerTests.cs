using Graft.Sqlite;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

public sealed class RequestPacerTests
{
    private const int BodyBytes = 100_000;

    private readonly VirtualTime _time = new();
    private readonly RequestPacer _pacer;

    // One client's three quarters hold the copies of three bodies.
    public RequestPacerTests() => _pacer = new RequestPacer(16 * BodyBytes, _time);

    [Fact]
    public async Task A_request_waits_until_an_earlier_one_ends()
    {
        IDisposable?[] running = [await WaitAsync(), await WaitAsync(), await WaitAsync()];
        Task<IDisposable?> waiting = WaitAsync();
        Assert.False(waiting.IsCompleted);

        running[1]!.Dispose();

        Assert.NotNull(await waiting.WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Requests_that_are_blocked_delay_others_for_only_a_second()
    {
        await Task.WhenAll(WaitAsync(), WaitAsync(), WaitAsync());
        Task<IDisposable?> waiting = WaitAsync();

        _time.MoveToNext().ForEach(static fire => fire());

        Assert.NotNull(await waiting.WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken));
        Assert.Equal(TimeSpan.FromSeconds(1), _time.Elapsed);
    }

    [Fact]
    public async Task Small_requests_and_other_clients_do_not_wait_behind_a_busy_client()
    {
        await Task.WhenAll(WaitAsync(), WaitAsync(), WaitAsync());
        Task<IDisposable?> waiting = WaitAsync();

        Assert.True(WaitAsync(bytes: 4096).IsCompletedSuccessfully);
        Assert.True(WaitAsync("other").IsCompletedSuccessfully);
        Assert.False(waiting.IsCompleted);
    }

    [Fact]
    public void A_request_larger_than_the_budget_runs_and_leaves_room_for_another()
    {
        Assert.True(WaitAsync(bytes: 100 * BodyBytes).IsCompletedSuccessfully);
        Assert.True(WaitAsync().IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_blocked_request_keeps_room_for_its_execution_until_it_ends()
    {
        // Requests may use 75% of the heap: the later copies of two bodies, and the first copies of one.
        var heap = new HeapLimit(8 * BodyBytes, static _ => 0, _time);
        var pacer = new RequestPacer(1000 * BodyBytes, _time) { Heap = heap };
        Task<IDisposable?> StartAsync() =>
            pacer.WaitAsync("client", BodyBytes, TestContext.Current.CancellationToken).AsTask();
        IDisposable?[] blocked = [await StartAsync(), await StartAsync()];
        _time.MoveToNext().ForEach(static fire => fire());

        await Assert.ThrowsAnyAsync<RejectedException>(StartAsync);
        blocked[0]!.Dispose();

        Assert.NotNull(await StartAsync());
    }

    private Task<IDisposable?> WaitAsync(string owner = "client", int bytes = BodyBytes) =>
        _pacer.WaitAsync(owner, bytes, TestContext.Current.CancellationToken).AsTask();
}
