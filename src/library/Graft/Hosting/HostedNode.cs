namespace Graft;

/// <summary>Provides access to a host's node, independent of the state machine types. Thread-safe.</summary>
/// <remarks>
/// Registered by <c>AddGraft</c>. The node starts in the background, because joining may take minutes.
/// <see cref="RaftNode{TMachine, TCommand, TResult}"/> exposes the same node with the types of the default group's
/// state machine.
/// </remarks>
public sealed class HostedNode
{
    private readonly TaskCompletionSource<GraftNode> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private GraftNode? _node;

    internal HostedNode() { }

    /// <summary>Gets the node, or null until startup has completed.</summary>
    public GraftNode? Node
    {
        get => Volatile.Read(ref _node);
        internal set
        {
            Volatile.Write(ref _node, value);
            _started.TrySetResult(value!);
        }
    }

    /// <summary>Completes when the node has started, or faults with the startup error.</summary>
    internal Task<GraftNode> Started => _started.Task;

    /// <summary>The startup error, or null if the node has started or is still starting.</summary>
    internal Exception? StartError => _started.Task.Exception?.InnerException;

    /// <summary>How long a call waits for the node to start.</summary>
    internal TimeSpan Timeout { get; set; } = new NodeOptions().DefaultTimeout;

    /// <summary>Records that the node will not start, and fails all waiters.</summary>
    internal void Refuse(Exception exception)
    {
        _started.TrySetException(exception);

        // Mark the exception as observed: the failure has already been logged, and there may be no waiter.
        _ = _started.Task.Exception;
    }

    /// <summary>Waits, without a timeout, until the node has started.</summary>
    /// <param name="cancellation">Cancels the wait. The node continues to start.</param>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled, or the host stopped before the node had started.
    /// </exception>
    /// <remarks>
    /// If the node cannot start, this method throws the same exceptions as <c>GraftNode.StartAsync</c>, or an
    /// <c>OptionsValidationException</c>.
    /// </remarks>
    public Task<GraftNode> StartedAsync(CancellationToken cancellation = default) => Started.WaitAsync(cancellation);

    /// <summary>
    /// Returns the node for use in a call, waiting up to the default call timeout for startup to complete.
    /// </summary>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="RejectedException">The node did not start in time, or cannot start.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public ValueTask<GraftNode> UntilUpAsync(CancellationToken cancellation = default) =>
        UntilUpWithinAsync(TimeSpan.Zero, cancellation);

    /// <summary>Like <see cref="UntilUpAsync"/>, with a timeout, or zero for the default.</summary>
    internal async ValueTask<GraftNode> UntilUpWithinAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        CallerContext.Leave();
        if (Node is { } up)
        {
            return up;
        }

        try
        {
            return await Started.WaitAsync(timeout > TimeSpan.Zero ? WaitTime.Clamp(timeout) : Timeout, cancellation);
        }
        catch (TimeoutException)
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                "Timed out waiting for this node to start. The node is still starting or joining the cluster."
            );
        }
        catch (Exception exception) when (exception == StartError)
        {
            throw new RejectedException(RejectReason.Stopping, $"This node failed to start. {exception.Message}");
        }
    }
}
