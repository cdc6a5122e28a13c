using Grpc.Core;

namespace Graft.Grpc;

/// <summary>Sends one read, with retries and failover.</summary>
/// <remarks>
/// A slow query looks like a node that is stuck. So every attempt may use the call's whole timeout, an overdue attempt
/// keeps running while the next node is tried, and the first result wins.
/// </remarks>
internal sealed class HedgedRead(NodeChannels nodes, RetryDeadline retry, TimeSpan attemptTimeout, TimeProvider time)
{
    private readonly Dictionary<NodeChannel, Task<Attempt>> _running = [];

    /// <exception cref="GraftException">The error of the last attempt.</exception>
    internal async Task<V1.ReadResponse> RunAsync(V1.ReadRequest request, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            while (true)
            {
                NodeChannel node = nodes.Current;
                if (_running.Count == 0 || (!_running.ContainsKey(node) && !retry.IsExpired))
                {
                    _running.Add(node, SendAsync(node, request, ended.Token));
                }

                TimeSpan half = retry.Left / 2;
                Attempt? attempt = await WaitAsync(half > attemptTimeout ? half : attemptTimeout, cancellation);
                if (attempt?.Response is { } response)
                {
                    return response;
                }

                cancellation.ThrowIfCancellationRequested();
                if (attempt?.Failure is not { } failure)
                {
                    nodes.FailOver(node);
                    continue;
                }

                _running.Remove(attempt.Node);
                if (!CallEnd.IsRetryable(failure))
                {
                    throw failure;
                }

                // While an attempt is running, there is no pause: failing over leads back to that attempt's node.
                var overloaded = failure as OverloadedException;
                if (overloaded is null || _running.Count > 0)
                {
                    nodes.FailOver(attempt.Node);
                }

                if (_running.Count == 0 && !await retry.PauseAsync(overloaded?.RetryAfter ?? default, cancellation))
                {
                    throw failure;
                }
            }
        }
        finally
        {
            await ended.CancelAsync();
        }
    }

    // Returns the first attempt that ends; null after the timeout.
    private async Task<Attempt?> WaitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await Task.WhenAny(_running.Values).Unwrap().WaitAsync(timeout, time, cancellation);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    private async Task<Attempt> SendAsync(NodeChannel node, V1.ReadRequest request, CancellationToken cancellation)
    {
        try
        {
            var options = new CallOptions(
                deadline: retry.DeadlineOfAttempt(retry.Left),
                cancellationToken: cancellation
            );
            return new Attempt(node, await node.Group.ReadAsync(request, options), null);
        }
        catch (RpcException failure)
        {
            return new Attempt(node, null, CallEnd.Read(failure, node, default));
        }
    }

    private sealed record Attempt(NodeChannel Node, V1.ReadResponse? Response, GraftException? Failure);
}
