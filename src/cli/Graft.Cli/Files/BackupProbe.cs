using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Keeps a backup from waiting for a node that accepts connections, but doesn't respond.</summary>
internal static class BackupProbe
{
    private static readonly CallConnectionOptions Defaults = new();

    /// <summary>Connects to a node within the command's timeout.</summary>
    internal static ValueTask<CallConnection> OpenAsync(
        Invocation run,
        NodeAddress node,
        ClusterId cluster,
        CancellationToken cancellation
    ) =>
        OpenAsync(
            run,
            node,
            new CallConnectionOptions
            {
                Cluster = cluster,
                ConnectTimeout = run.TimeoutAtMost(Defaults.ConnectTimeout),
                HelloTimeout = run.TimeoutAtMost(Defaults.HelloTimeout),
            },
            cancellation
        );

    /// <summary>Asks a node whether it serves backups of state machines.</summary>
    /// <returns>The response, or null if there is none; and whether the timeout has expired.</returns>
    internal static async Task<(bool? ServesState, bool IsSilent)> AskAsync(
        Invocation run,
        NodeAddress node,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        using var expiry = new CancellationTokenSource(timeout, run.Terminal.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(expiry.Token, cancellation);

        // The connection's own timeouts would look like any other network error.
        TimeSpan later = timeout + Defaults.HelloTimeout;
        try
        {
            var options = new CallConnectionOptions { ConnectTimeout = later, HelloTimeout = later };
            await using CallConnection connection = await OpenAsync(run, node, options, ended.Token);
            CallReply reply = await connection.CallAsync(
                CallMethod.ProbeBackup,
                connection.Server.Group ?? GraftNode.DefaultGroup,
                default,
                later,
                ended.Token
            );

            // A status of the transport, such as Overloaded, doesn't show what the node serves.
            return (reply.Status < CallStatus.FirstReserved ? reply.Status == ReplyStatus.Done : null, false);
        }
        catch (Exception failed) when (failed is IOException or OperationCanceledException)
        {
            return (null, expiry.IsCancellationRequested);
        }
    }

    /// <summary>Moves the nodes before the first one that responds to the end of the list.</summary>
    internal static async Task<IReadOnlyList<NodeAddress>> PreferResponsiveAsync(
        Invocation run,
        IReadOnlyList<NodeAddress> nodes,
        CancellationToken cancellation
    )
    {
        for (int i = 0; nodes.Count > 1 && i < nodes.Count; i++)
        {
            if (await AskAsync(run, nodes[i], run.TimeoutAtMost(Defaults.HelloTimeout), cancellation) is (not null, _))
            {
                return [.. nodes.Skip(i), .. nodes.Take(i)];
            }
        }

        return nodes;
    }

    /// <summary>Runs an HTTP download, and ends it if the node is silent for an explicit <c>--timeout</c>.</summary>
    /// <remarks>The download itself is also silent while a healthy node copies its database.</remarks>
    internal static async Task<T> WhileResponsiveAsync<T>(
        Invocation run,
        Func<NodeAddress> node,
        Func<CancellationToken, Task<T>> download,
        CancellationToken cancellation
    )
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task watching = WatchAsync();
        try
        {
            return await download(ended.Token);
        }
        catch (Exception failed)
            when (failed is FailureException or OperationCanceledException
                && ended.IsCancellationRequested
                && !cancellation.IsCancellationRequested
            )
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, $"{node()} stopped responding during the backup")
                {
                    Facts = ["retry the backup, or increase --timeout"],
                    IsRetryable = true,
                }
            );
        }
        finally
        {
            End();
            await watching;
        }

        void End() => ended.Cancel();

        async Task WatchAsync()
        {
            try
            {
                do
                {
                    await Task.Delay(run.EndsAfter, run.Terminal.Time, ended.Token);
                } while (!(await AskAsync(run, node(), run.Timeout, ended.Token)).IsSilent);
                End();
            }
            catch (OperationCanceledException)
            {
                // The download has ended.
            }
        }
    }

    private static ValueTask<CallConnection> OpenAsync(
        Invocation run,
        NodeAddress node,
        CallConnectionOptions options,
        CancellationToken cancellation
    ) =>
        ReleaseCheck.OpenAsync(
            run.Selection.Apply(options) with
            {
                Credential = run.Credential,
            },
            run.CreateNetwork(),
            node,
            run.Terminal.Time,
            cancellation
        );
}
