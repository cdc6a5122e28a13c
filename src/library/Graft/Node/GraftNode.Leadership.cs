namespace Graft;

/// <content>Events and leader priorities.</content>
public sealed partial class GraftNode
{
    internal LeaderPlacement Placement => _priorities;

    /// <summary>
    /// Returns a stream of the changes that this node observes in all of its groups: leaders, members, unreachable
    /// peers, snapshots and state machine versions.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Each enumeration is independent, and starts with the current leaders, active versions and unreachable peers. The
    /// stream ends when the node stops or fails.
    /// </para>
    /// <para>
    /// A reader never slows the node down. If a reader falls more than 1,024 events behind, the oldest events are
    /// replaced with one <see cref="EventsDroppedEvent"/>. Events are neither stored nor replicated.
    /// </para>
    /// </remarks>
    /// <param name="cancellation">Ends the enumeration with an <see cref="OperationCanceledException"/>.</param>
    public IAsyncEnumerable<NodeEvent> WatchAsync(CancellationToken cancellation = default) =>
        CallerContext.DetachAsync(_runtime.Callbacks.Broadcaster.ReadAsync(cancellation));

    /// <inheritdoc cref="Leaving.StepDownAsync"/>
    internal Task StepDownAsync() => _leaving.StepDownAsync();

    /// <summary>
    /// Keeps this node from taking over because of its priority while the application that it hosts is failing. The
    /// node can still win elections, and accepts requested transfers.
    /// </summary>
    /// <param name="hasFailed">Returns whether the application has failed recently. Called on any thread.</param>
    internal void DeclineLeadershipWhile(Func<bool> hasFailed) => _priorities.DeclineWhile(hasFailed);

    /// <summary>Announces a shutdown. The node is no longer ready, and never takes over by priority.</summary>
    internal void BeginDraining() => _runtime.Fitness.BeginDraining();
}
