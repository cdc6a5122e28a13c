namespace Graft.Coordination;

/// <summary>A job defined by this application.</summary>
/// <param name="Name">The name.</param>
/// <param name="Times">The schedule.</param>
/// <param name="Run">Runs the job.</param>
internal sealed record ScheduledJob(string Name, JobTimes Times, Func<ScheduledRun, CancellationToken, Task> Run);
