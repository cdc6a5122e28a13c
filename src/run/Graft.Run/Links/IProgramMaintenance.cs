using Graft.Run.Files;

namespace Graft.Run;

/// <summary>Changes the application's replicated data while the application is stopped.</summary>
internal interface IProgramMaintenance
{
    /// <summary>
    /// Makes this node the leader, stops the application, and calls <paramref name="work"/> with a run that has no
    /// processes and no local files. Afterwards, the application starts with files that are rebuilt from the log.
    /// </summary>
    /// <param name="work">
    /// Writes to the log. Its token is canceled if this node loses leadership or stops. Exceptions reach the caller.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait and the work.</param>
    /// <exception cref="IOException">
    /// This node could not become the leader or lost leadership, or another machine is in maintenance.
    /// </exception>
    Task MaintainAsync(Func<PageRun, CancellationToken, Task> work, CancellationToken cancellationToken);
}
