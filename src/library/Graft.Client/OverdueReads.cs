using Graft.Network;

namespace Graft.Client;

/// <summary>The attempts of one read that keep running while the client tries other nodes.</summary>
/// <param name="endsRead">Whether a response is the read's result, or an error that must not be retried.</param>
/// <param name="cancellation">The caller's token.</param>
internal sealed class OverdueReads(Func<NodeChannel, CallReply, bool> endsRead, CancellationToken cancellation)
    : IAsyncDisposable
{
    private readonly CancellationTokenSource _ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);

    // Only the read's retry loop uses this list.
    private readonly List<(NodeChannel Line, Task Attempt)> _attempts = [];
    private Response? _final;

    /// <summary>Canceled once <see cref="Final"/> is set, or the caller cancels the read.</summary>
    internal CancellationToken Ended => _ended.Token;

    /// <summary>The first response that ends the read, or null if none has arrived.</summary>
    internal Response? Final => Volatile.Read(ref _final);

    internal bool IsRunning => _attempts.Exists(static entry => !entry.Attempt.IsCompleted);

    internal bool IsRunningOn(NodeChannel line) =>
        _attempts.Exists(entry => entry.Line == line && !entry.Attempt.IsCompleted);

    internal void Add(NodeChannel line, Func<CancellationToken, Task<CallReply>> keepWaiting) =>
        _attempts.Add((line, WatchAsync(line, keepWaiting)));

    /// <summary>Cancels the remaining attempts, so that the nodes stop working on the query.</summary>
    public async ValueTask DisposeAsync()
    {
        End();
        foreach ((_, Task attempt) in _attempts)
        {
            await attempt;
        }

        _ended.Dispose();
    }

    private void End() => _ended.Cancel();

    private async Task WatchAsync(NodeChannel line, Func<CancellationToken, Task<CallReply>> keepWaiting)
    {
        try
        {
            CallReply reply = await keepWaiting(Ended);
            if (endsRead(line, reply))
            {
                Interlocked.CompareExchange(ref _final, new Response(line, reply), null);
                End();
            }
        }
        catch (Exception exception) when (exception is CallException or OperationCanceledException)
        {
            // If the read has time left, the retry loop tries this node again.
        }
    }

    internal sealed record Response(NodeChannel Line, CallReply Reply);
}
