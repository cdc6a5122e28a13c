namespace Graft.Tests;

public sealed class DownloadSlotsTests
{
    [Fact]
    public async Task A_freed_slot_goes_to_the_first_download_that_is_still_waiting()
    {
        var slots = new DownloadSlots();
        IDisposable[] taken = await Task.WhenAll(
            Enumerable.Range(0, DownloadSlots.Count).Select(_ => slots.AcquireAsync(CancellationToken.None))
        );
        Task<IDisposable> abandoned = slots.AcquireAsync(new CancellationToken(canceled: true));
        Task<IDisposable> first = slots.AcquireAsync(CancellationToken.None);
        Task<IDisposable> second = slots.AcquireAsync(CancellationToken.None);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await abandoned);
        Assert.False(first.IsCompleted);

        taken[0].Dispose();

        using IDisposable slot = await first;
        Assert.False(second.IsCompleted);
    }
}
