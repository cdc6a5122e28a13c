using System.Diagnostics;
using Graft.Network;
using Graft.NodeProcess;

namespace Graft.Bench.Answers;

/// <summary>Clients that write continuously, to detect pauses in availability.</summary>
internal sealed class Writers : IAsyncDisposable
{
    private readonly NodeConnections[] _connections;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly Task _running;
    private long _last = Stopwatch.GetTimestamp();
    private TimeSpan _longest;

    internal Writers(IReadOnlyList<NodeAddress> nodes)
    {
        _connections = [.. Enumerable.Range(0, 6).Select(_ => new NodeConnections(nodes))];
        _running = Task.WhenAll(
            _connections
                .Index()
                .Select(each => Task.Run(() => WriteAsync((ulong)each.Index, each.Item), CancellationToken.None))
        );
    }

    /// <summary>Resets the longest pause.</summary>
    internal void Watch()
    {
        lock (_gate)
        {
            _longest = default;
        }
    }

    /// <summary>
    /// The longest interval between two acknowledgements since <see cref="Watch"/>, including the current interval.
    /// </summary>
    internal TimeSpan Longest
    {
        get
        {
            lock (_gate)
            {
                TimeSpan open = Stopwatch.GetElapsedTime(_last);
                return open > _longest ? open : _longest;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        foreach (NodeConnections each in _connections)
        {
            await each.DisposeAsync();
        }

        _stop.Dispose();
    }

    private async Task WriteAsync(ulong id, NodeConnections connections)
    {
        TimeSpan timeout = TimeSpan.FromSeconds(30);
        var caller = new NodeCaller(connections, (int)(id % 3));
        ulong session = await caller.OpenSessionAsync(timeout, CancellationToken.None);
        for (ulong number = 1; !_stop.IsCancellationRequested; number++)
        {
            var options = new WriteOptions
            {
                Session = session,
                Sequence = number,
                AnsweredBelow = number,
            };
            var write = new WriteCall(WriteForm.Command, options, LedgerCommand.Encode(id, number, id, 64));
            CallEnd end = await caller.WriteAsync(write, timeout, CancellationToken.None);
            if (end.Outcome != CallOutcome.Done)
            {
                throw new BenchmarkFailedException($"A write failed with outcome {end.Outcome}. {end.Text}");
            }

            lock (_gate)
            {
                TimeSpan pause = Stopwatch.GetElapsedTime(_last);
                _longest = pause > _longest ? pause : _longest;
                _last = Stopwatch.GetTimestamp();
            }
        }
    }
}
