namespace Graft.Coordination;

/// <summary>A scheduled job that is implemented as a class.</summary>
public interface IScheduledJob
{
    /// <summary>Runs the job once.</summary>
    /// <param name="run">The scheduled time, the fencing token and any missed occurrences.</param>
    /// <param name="ended">
    /// Canceled when the node loses leadership or stops. The next leader then repeats the run.
    /// </param>
    Task RunAsync(ScheduledRun run, CancellationToken ended);
}
