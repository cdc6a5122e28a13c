namespace Graft.Coordination;

/// <summary>Queries the status of the cluster's jobs.</summary>
internal sealed class GraftSchedule(GraftCoordination coordination) : IGraftSchedule
{
    public async ValueTask<IReadOnlyList<JobStatus>> ListAsync(CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        QueryResult read = await coordination.Caller.QueryAsync(
            SchedulePart.AllJobs,
            ReadConsistency.Linearizable,
            default,
            cancellation
        );
        return [.. SchedulePart.ReadJobs(read.Answer).Select(static job => JobStatus.Of(job.Job, job.State))];
    }
}
