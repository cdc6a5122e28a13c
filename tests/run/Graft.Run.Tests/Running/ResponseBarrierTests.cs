using Graft.Run.Files;

namespace Graft.Run.Tests;

public sealed class ResponseBarrierTests : IFileBarrier
{
    private const string Outcome = "The outcome of the file barrier.";

    private readonly ResponseBarrier _barrier;
    private int _pings;

    public ResponseBarrierTests() => _barrier = new ResponseBarrier(this, () => _pings++);

    [Fact]
    public async Task A_response_waits_for_a_ping_that_was_sent_after_the_response()
    {
        Task<string?> first = WaitAsync();
        Task<string?>[] later = [WaitAsync(), WaitAsync()];
        (bool, int) beforeReply = (first.IsCompleted, _pings);

        _barrier.OnPong();
        await first;
        (bool, int) afterReply = (Array.Exists(later, static each => each.IsCompleted), _pings);
        _barrier.OnPong();

        Assert.Equal(((false, 1), (false, 2), 2), (beforeReply, afterReply, _pings));
        Assert.All(await Task.WhenAll(later), static each => Assert.Equal(Outcome, each));
    }

    [Fact]
    public async Task After_the_supervisor_has_exited_the_file_barrier_decides()
    {
        Task<string?>[] earlier = [WaitAsync(), WaitAsync()];

        _barrier.Close();

        Assert.All(await Task.WhenAll([.. earlier, WaitAsync()]), static each => Assert.Equal(Outcome, each));
        Assert.Equal(1, _pings);
    }

    ValueTask<string?> IFileBarrier.WaitAsync(CancellationToken cancellation) => new(Outcome);

    private Task<string?> WaitAsync() => _barrier.WaitAsync(TestContext.Current.CancellationToken).AsTask();
}
