using Graft.Tests.Support;

namespace Graft.Tests;

public sealed class WorkSlotsTests
{
    private readonly VirtualTime _time = new();
    private readonly List<string> _granted = [];
    private readonly WorkSlots _slots;

    public WorkSlotsTests() => _slots = new WorkSlots(usual: 3, max: 5, _time);

    [Fact]
    public void Groups_take_turns_even_if_one_always_asks_first()
    {
        (WorkSlots.Share busy, WorkSlots.Share quiet) = (Join("busy"), Join("quiet"));
        Assert.True(busy.TryTake() && busy.TryTake() && busy.TryTake());
        Assert.False(quiet.TryTake());

        busy.Release();

        Assert.Equal((false, true), (busy.TryTake(), quiet.TryTake()));
        quiet.Release();
        Assert.Equal(["quiet", "busy"], _granted);
    }

    [Fact]
    public void Long_work_adds_slots_for_other_groups_up_to_the_maximum()
    {
        WorkSlots.Share busy = Join("busy");
        while (busy.TryTake()) { }

        Assert.DoesNotContain((string[])["a", "b", "c"], name => Join(name).TryTake());
        for (int stalls = 0; stalls < 10; stalls++)
        {
            _time.MoveToNext().ForEach(static fire => fire());
        }

        Assert.Equal(["a", "b"], _granted);
        Assert.Equal(5, _slots.Held);
    }

    [Fact]
    public void Added_slots_end_with_the_long_work()
    {
        (WorkSlots.Share busy, WorkSlots.Share quiet) = (Join("busy"), Join("quiet"));
        Assert.True(busy.TryTake() && busy.TryTake() && busy.TryTake() && !quiet.TryTake());
        _time.MoveToNext().ForEach(static fire => fire());
        Assert.True(quiet.TryTake());
        quiet.Release();
        Assert.True(quiet.TryTake());

        busy.Dispose();
        quiet.Dispose();

        Assert.Equal(3, Enumerable.Range(0, 5).Count(_ => Join("next").TryTake()));
    }

    [Fact]
    public async Task A_canceled_wait_and_an_unused_grant_pass_the_slot_on()
    {
        (WorkSlots.Share busy, WorkSlots.Share gone) = (Join("busy"), Join("gone"));
        Assert.True(busy.TryTake() && busy.TryTake() && busy.TryTake() && !gone.TryTake());
        using var stop = new CancellationTokenSource();
        Task canceled = _slots.EnterAsync(stop.Token).AsTask();
        ValueTask<IDisposable> last = _slots.EnterAsync(TestContext.Current.CancellationToken);

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        busy.Release();
        gone.Withdraw();
        (await last).Dispose();

        Assert.Equal((2, false), (_slots.Held, _slots.HasWaiters));
    }

    [Fact]
    public async Task Work_beyond_a_groups_quota_waits_outside_the_nodes_queue()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        var quota = new SlotQuota(_slots, max: 1, _time);
        IDisposable first = await quota.EnterAsync(token);

        Task<IDisposable> second = quota.EnterAsync(token).AsTask();

        Assert.Equal((false, 1, false), (second.IsCompleted, _slots.Held, _slots.HasWaiters));
        first.Dispose();
        (await second).Dispose();
        Assert.Equal(0, _slots.Held);
    }

    private WorkSlots.Share Join(string name) => new(_slots, () => _granted.Add(name));
}
