namespace Graft.Coordination;

/// <summary>
/// A background service that runs on one node of the cluster at a time, and fails over to another node.
/// </summary>
/// <remarks>
/// <para>
/// Register it with <c>AddLeaderService</c>. All such services in a cluster run on the same node, the leader.
/// </para>
/// <para>
/// A paused process may briefly continue after another node has taken over. The only protection is to have the target
/// system check <see cref="LeaderTerm.Fence"/>.
/// </para>
/// </remarks>
public abstract class LeaderService
{
    /// <summary>
    /// The names of this service's work, which are the same in every application that registers the service.
    /// </summary>
    internal virtual IEnumerable<string> Work => [GetType().FullName!];

    /// <summary>Waits at host shutdown for any work that outlives <see cref="ExecuteAsync"/>.</summary>
    internal virtual Task FinishAsync() => Task.CompletedTask;

    /// <summary>
    /// Runs the service. Called each time this node becomes leader, and never concurrently with itself.
    /// </summary>
    /// <remarks>
    /// If this method returns, it is not called again until leadership changes. If the method throws, the exception is
    /// logged and the method is restarted on this node, with a delay that doubles from one second up to one minute. The
    /// host keeps running, because the host is also a node: if every leader exited on the same exception, the cluster
    /// would lose one node after another.
    /// </remarks>
    /// <param name="term">Contains the fencing token for all external changes made by this call.</param>
    /// <param name="ended">
    /// Cancelled as soon as this node loses leadership or the host stops. Return promptly, because another node may
    /// already have taken over.
    /// </param>
    protected internal abstract Task ExecuteAsync(LeaderTerm term, CancellationToken ended);
}
