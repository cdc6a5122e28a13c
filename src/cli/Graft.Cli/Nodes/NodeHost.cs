using Graft.Network;
using Graft.Run;
using Graft.Server;

namespace Graft.Cli;

/// <summary>
/// Hosts a node, including the database and HTTP API, in this process. No other CLI type refers to
/// <see cref="GraftServer"/>, so other commands don't load that class.
/// </summary>
internal sealed class NodeHost : IAsyncDisposable
{
    // Long enough to send the response to the client that asked the node to stop.
    private static readonly TimeSpan ShutdownDelay = TimeSpan.FromMilliseconds(500);

    private readonly GraftServer _server;
    private readonly ProgramNode? _program;

    private NodeHost(GraftServer server, ProgramNode? program) => (_server, _program) = (server, program);

    internal NodeAddress Address => _server.Address;

    internal string Id => _server.Node.Id.ToString();

    /// <summary>The node's name, or else its ID.</summary>
    internal string Name => _server.Node.Name ?? Id;

    /// <summary>Whether a member reported that this node was removed while offline.</summary>
    internal bool IsRemoved => _server.Node.Origin == NodeOrigin.Removed;

    /// <summary>
    /// Completes with a message if the nodes that this node was configured to join belong to another cluster.
    /// </summary>
    internal Task<string> OtherCluster => _server.OtherCluster;

    /// <summary>This node's entry in the default group's configuration, if any.</summary>
    internal Consensus.Member? Member => _server.Node.Group().Members.Find(_server.Node.Id);

    internal string Cluster => _server.Node.Cluster.ToString();

    internal static async Task<NodeHost> StartAsync(NodeStart start, CancellationToken cancellation)
    {
        if (start.Unchanged is not { } unchanged)
        {
            PathClaims.ThrowIfReplicated(start.Server.DataDirectory!);
            return new NodeHost(await GraftServer.StartAsync(start.Server, cancellation), program: null);
        }

        ProgramNode program = await ProgramNode.StartAsync(start.Server, unchanged, cancellation);
        return new NodeHost(program.Server, program);
    }

    /// <summary>Stops the <c>graft run</c> application while the node keeps running.</summary>
    /// <returns>The application's exit code, or zero if the application wasn't running on this node.</returns>
    internal async Task<int> EndProgramAsync() => _program is null ? 0 : await _program.EndProgramAsync();

    public ValueTask DisposeAsync() => _program?.DisposeAsync() ?? _server.DisposeAsync();

    /// <summary>Waits until the node accepts writes, which requires a leader confirmed by a majority.</summary>
    /// <param name="timeout">The timeout.</param>
    /// <param name="stop">Cancels the wait.</param>
    /// <returns>Whether the node accepted writes within the timeout.</returns>
    internal async Task<bool> WaitUntilWritableAsync(TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            await _server.Node.Group().WaitAsync(ReadConsistency.Linearizable, timeout, stop);
            return true;
        }
        catch (ReadFailedException halted) when (halted.Reason == RejectReason.ApplyHalted)
        {
            // A halted node still forwards writes, and logs the reason for halting separately.
            return true;
        }
        catch (Exception failed) when (failed is GraftException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Keeps a removed node running for as long as a <c>graft run</c> application needs its vote.</summary>
    /// <returns>False if the node was added back or has failed, both of which <see cref="RunAsync"/> handles.</returns>
    /// <exception cref="FailureException">The node was stopped first.</exception>
    internal async Task<bool> FinishRemovalAsync(CancellationToken stop)
    {
        if (_program is null)
        {
            return true;
        }

        try
        {
            Task<bool> released = _program.UntilReleasedAsync(stop);
            return await Task.WhenAny(released, _server.Node.Failed, _program.Failed) == released && await released;
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(
                new Failure(FailureCode.Incomplete, "this node stopped before its removal was complete")
                {
                    Facts =
                    [
                        "the application's data may still need this node's vote",
                        "unless graft status --check passes, keep the data directory and start the node again",
                    ],
                }
            );
        }
    }

    /// <summary>
    /// Runs until the node is stopped or fails. A node that is removed without being asked to stop stays idle, and can
    /// be added again.
    /// </summary>
    /// <param name="onIdle">Called when the node becomes idle.</param>
    /// <param name="stop">Stops the node.</param>
    internal async Task<NodeEnd> RunAsync(Action onIdle, CancellationToken stop)
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CancellationTokenRegistration registered = stop.Register(() => stopped.TrySetResult());
        GraftNode node = _server.Node;
        Task<Exception> program = _program?.Failed ?? new TaskCompletionSource<Exception>().Task;
        Task first = await Task.WhenAny(stopped.Task, node.Failed, node.Removed, program);
        if (first == node.Removed)
        {
            if (await FinishRemovalAsync(stop))
            {
                if ((await node.Removed).ShallStop)
                {
                    await Task.Delay(ShutdownDelay, CancellationToken.None);
                    return new NodeEnd(NodeEndKind.Removed, "");
                }

                onIdle();
            }

            first = await Task.WhenAny(stopped.Task, node.Failed, program);
        }

        if (first == program)
        {
            return new NodeEnd(NodeEndKind.Failed, $"The node can no longer run the application. {await program}");
        }

        if (first == node.Failed)
        {
            return await node.Failed switch
            {
                null => new NodeEnd(NodeEndKind.Removed, ""),
                OutdatedDirectoryException verdict => new NodeEnd(NodeEndKind.Outdated, verdict.Message),
                { } failure => new NodeEnd(NodeEndKind.Failed, failure.Message),
            };
        }

        return new NodeEnd(NodeEndKind.Stopped, "");
    }
}
