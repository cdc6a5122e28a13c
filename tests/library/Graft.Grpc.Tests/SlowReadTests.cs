using System.Collections.Concurrent;
using System.Globalization;

namespace Graft.Grpc.Tests;

/// <summary>A slow read gets its whole timeout, while another node is tried as well.</summary>
public sealed class SlowReadTests
{
    [Fact]
    public async Task An_overdue_attempt_keeps_its_whole_timeout_and_can_still_win()
    {
        await using GrpcNode node = await GrpcNode.StartAsync();
        using var handler = new SlowHandler();
        var options = new GraftGrpcClientOptions
        {
            Addresses = { node.Address, node.Address },
            ConfigureChannel = channel => channel.HttpHandler = handler,
        };
        using var client = new GraftGrpcClient(options, new EarlyTimer());

        await client.QueryAsync(
            "x"u8.ToArray(),
            ReadConsistency.Local,
            TimeSpan.FromHours(20),
            TestContext.Current.CancellationToken
        );

        Assert.Equal(2, handler.Timeouts.Count);
        Assert.All(handler.Timeouts, static timeout => Assert.InRange(timeout.TotalHours, 19, 21));
    }

    // The first timer fires at once.
    private sealed class EarlyTimer : TimeProvider
    {
        private bool _hasFired;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Interlocked.Exchange(ref _hasFired, true) ? dueTime : default, period);
    }

    // Holds the first request until a second one arrives, and never answers the second.
    private sealed class SlowHandler() : DelegatingHandler(new HttpClientHandler())
    {
        private readonly TaskCompletionSource _second = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _count;

        internal ConcurrentQueue<TimeSpan> Timeouts { get; } = new();

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            string timeout = request.Headers.GetValues("grpc-timeout").Single();
            double seconds = timeout[^1] switch
            {
                'H' => 3600,
                'M' => 60,
                'S' => 1,
                _ => 0.001,
            };
            Timeouts.Enqueue(TimeSpan.FromSeconds(seconds * long.Parse(timeout[..^1], CultureInfo.InvariantCulture)));
            if (Interlocked.Increment(ref _count) == 2)
            {
                _second.SetResult();
                await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
            }

            await _second.Task.WaitAsync(cancellationToken);
            return await base.SendAsync(request, cancellationToken);
        }
    }
}
