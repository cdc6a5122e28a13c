namespace Graft.Coordination;

/// <summary>Provides the replicated status of the cluster's scheduled jobs.</summary>
public interface IGraftSchedule
{
    /// <summary>Lists all jobs that the cluster has ever had, sorted by name.</summary>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="ReadFailedException">The cluster didn't respond in time.</exception>
    /// <exception cref="RejectedException">This node has not started, or no node could be queried.</exception>
    /// <exception cref="OperationCanceledException">The request was canceled.</exception>
    ValueTask<IReadOnlyList<JobStatus>> ListAsync(CancellationToken cancellation = default);
}
