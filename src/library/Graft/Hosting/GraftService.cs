using Graft.Storage;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Graft;

/// <summary>
/// Starts and stops a node together with the host. Stops the host if the node cannot start, has failed, or was removed
/// and asked to stop.
/// </summary>
/// <remarks>
/// The node starts concurrently with the host's other services. Joining may take minutes, and a host that is still
/// starting responds to no probes and exits with an unhandled exception if asked to stop. Regardless of where
/// <c>AddGraft</c> is called, the node begins starting before the other services and stops after them, because some of
/// them call the node during their own startup and shutdown.
/// </remarks>
internal sealed partial class GraftService(
    IOptions<GraftOptions> options,
    HostedMachines machines,
    HostedNode hosted,
    IHostApplicationLifetime lifetime,
    ILogger<GraftNode> logger
) : IHostedLifecycleService, IDisposable
{
    private static readonly TimeSpan StopDelay = TimeSpan.FromMilliseconds(100);

    // If the node has failed to start, calls are rejected after this delay even if the host hasn't started. Otherwise a
    // service that waits for the node during startup would block the host forever.
    private static readonly TimeSpan RefusalDelay = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stop = new();
    private GraftNode? _node;
    private Task _starting = Task.CompletedTask;
    private Exception? _startError;
    private bool _hasLifecycle;
    private Task _watch = Task.CompletedTask;
    private Task _watchRemoved = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _hasLifecycle = true;
        _starting = StartNodeAsync();
        return Task.CompletedTask;
    }

    // Code that starts services manually calls only this method, not StartingAsync.
    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (!_hasLifecycle)
        {
            _starting = StartNodeAsync();
        }

        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        hosted.Node?.BeginDraining();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => _hasLifecycle ? Task.CompletedTask : StopNodeAsync();

    public Task StoppedAsync(CancellationToken cancellationToken) => StopNodeAsync();

    public void Dispose() => _stop.Dispose();

    private async Task StopNodeAsync()
    {
        CallerContext.Leave();
        Cancel(_stop);
        await _starting;
        if (_node is not { } node)
        {
            if (_startError is { } error)
            {
                hosted.Refuse(error);
            }

            return;
        }

        _node = null;
        await node.DisposeAsync();
        await _watch;
        if (_watchRemoved.IsCompleted)
        {
            await _watchRemoved;
        }

        if (node.Parting is { } parting)
        {
            Log.Parted(logger, parting);
        }

        Log.Stopped(logger, node.Id);
    }

    private async Task StartNodeAsync()
    {
        CallerContext.Leave();
        try
        {
            NodeOptions nodeOptions = options.Value.ToNodeOptions();
            hosted.Timeout = nodeOptions.DefaultTimeout;
            nodeOptions.Logger ??= logger;
            nodeOptions.HostedGroups = [.. machines.Groups];
            GraftNode node = await GraftNode.StartAsync(
                nodeOptions,
                group => machines.New(group, nodeOptions.Groups),
                _stop.Token
            );
            _node = node;
            Log.Started(logger, node.Id, node.Cluster, Describe(node.Origin), node.Address.ToString());
            hosted.Node = node;
            _watch = WatchAsync(node);
            _watchRemoved = WatchRemovedAsync(node, nodeOptions);
        }
        catch (OperationCanceledException cancelled) when (_stop.IsCancellationRequested)
        {
            Log.StoppedEarly(logger);
            hosted.Refuse(cancelled);
        }
#pragma warning disable CA1031 // Not awaited until shutdown, so any failure must stop the host here.
        catch (Exception error)
#pragma warning restore CA1031
        {
            Log.NotStarted(logger, error.Message, IsExpected(error) ? null : error);
            EndHost(error);
        }
    }

    // A separate method, because in an async method the analyzers require CancelAsync, which runs the callbacks outside
    // the node's scheduling context.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    // Exceptions whose message is sufficient. Others, such as those from the application's constructors, are logged
    // with their stack trace.
    private static bool IsExpected(Exception error) =>
        error
            is OptionsValidationException
                or ArgumentException
                or IOException
                or GraftException
                or StorageRefusedException
                or StorageFailedException
                or DiskException
                or SnapshotException
                or FoundingRefusedException;

    // Stop the host only after startup has completed. Otherwise the other services would see a canceled startup, and
    // most of them throw. Calls to the node are not rejected any earlier either, unless RefusalDelay expires: a
    // background service that lets the rejection escape stops the host, and a web server whose startup is canceled that
    // way kills the process with a signal instead of the exit code.
    private void EndHost(Exception? error = null)
    {
        Environment.ExitCode = 1;
        _startError = error;
        if (error is not null && !lifetime.ApplicationStarted.IsCancellationRequested)
        {
            _ = RefuseLateAsync(error);
        }

        lifetime.ApplicationStarted.Register(() => _ = EndStartedHostAsync());
    }

    private async Task RefuseLateAsync(Exception error)
    {
        await Task.Delay(RefusalDelay, TimeProvider.System, CancellationToken.None);
        hosted.Refuse(error);
    }

    // ApplicationStarted callbacks run in reverse registration order, and the host logs the startup from one of them.
    // Without the delay, the shutdown would be logged before the startup.
    private async Task EndStartedHostAsync()
    {
        await Task.Delay(StopDelay, TimeProvider.System, CancellationToken.None);
        lifetime.StopApplication();
        if (_startError is { } error)
        {
            hosted.Refuse(error);
        }
    }

    private static string Describe(NodeOrigin origin) =>
        origin switch
        {
            NodeOrigin.Founded => "newly bootstrapped",
            NodeOrigin.Joined => "newly joined",
            NodeOrigin.Removed => "no longer a member",
            _ => "restarted from its data directory, without joining again",
        };

    private async Task WatchAsync(GraftNode node)
    {
        if (await node.Failed is { } failure)
        {
            try
            {
                Log.Failed(logger, node.Id, failure.Message, failure);
            }
            finally
            {
                // Stop the host even if logging failed. Otherwise the process would keep running with a dead node.
                EndHost();
            }
        }
        else if (_node is not null)
        {
            // The node stopped itself: the first removal notification had no stop request, but a later one did.
            lifetime.StopApplication();
        }
    }

    private async Task WatchRemovedAsync(GraftNode node, NodeOptions nodeOptions)
    {
        Removal removal = await node.Removed;

        // If another group asks first, the node stops itself once it has left all groups.
        bool stops = removal.ShallStop && removal.Group == GraftNode.DefaultGroup;
        Log.Removed(
            logger,
            node.Id,
            removal.Group,
            removal.Index,
            removal.ShallStop
                ? "The node is stopping, as requested."
                : $"The node is now idle. {UnlistedMembers.AdviseRemoved(nodeOptions)}"
        );
        if (stops)
        {
            lifetime.StopApplication();
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            1001,
            LogLevel.Information,
            "{Node} of cluster {Cluster} ({Origin}) started and is listening on {Address}."
        )]
        internal static partial void Started(
            ILogger logger,
            Consensus.NodeId node,
            Consensus.ClusterId cluster,
            string origin,
            string address
        );

        [LoggerMessage(1002, LogLevel.Information, "{Node} has stopped and closed its log cleanly.")]
        internal static partial void Stopped(ILogger logger, Consensus.NodeId node);

        [LoggerMessage(1004, LogLevel.Critical, "{Node} has failed and no longer serves requests: {Reason}")]
        internal static partial void Failed(ILogger logger, Consensus.NodeId node, string reason, Exception failure);

        [LoggerMessage(
            1005,
            LogLevel.Warning,
            "{Node} was removed from {Group} by the configuration at index {Index}. {Then}"
        )]
        internal static partial void Removed(
            ILogger logger,
            Consensus.NodeId node,
            Consensus.GroupId group,
            Consensus.LogIndex index,
            string then
        );

        [LoggerMessage(1006, LogLevel.Information, "{Parting}")]
        internal static partial void Parted(ILogger logger, string parting);

        [LoggerMessage(1008, LogLevel.Critical, "The node failed to start. {Reason}")]
        internal static partial void NotStarted(ILogger logger, string reason, Exception? bug);

        [LoggerMessage(
            1009,
            LogLevel.Information,
            "The node was stopped before startup completed. Any unfinished work resumes at the next start."
        )]
        internal static partial void StoppedEarly(ILogger logger);
    }
}
