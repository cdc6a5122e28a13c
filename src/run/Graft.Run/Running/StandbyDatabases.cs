using Graft.Run.Files;

namespace Graft.Run;

/// <summary>
/// Replaces this machine's databases with the <see cref="StandbyFile"/> while the application runs elsewhere.
/// </summary>
/// <param name="files">The application's files on this machine.</param>
/// <param name="replica">This node's replica.</param>
/// <param name="isMirrored">
/// Returns whether the mirror has seen a database of a directory, and so has deleted its copy as an ordinary file.
/// </param>
/// <param name="warn">Logs a warning.</param>
internal sealed class StandbyDatabases(
    ProgramFiles files,
    PageStateMachine replica,
    Func<TreePath, bool> isMirrored,
    Action<string> warn
)
{
    // After a pass, the loop pauses for this many times as long, so that retries use a bounded share of the disk.
    private const int PauseFactor = 4;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private volatile string _problem = "";

    /// <summary>Why an outdated database is still in place, or empty.</summary>
    internal string Problem => _problem;

    /// <summary>Repeats <see cref="ReplaceAll"/> until canceled. No run may be in progress on this machine.</summary>
    /// <param name="catchUp">Waits until this node's replica has every committed entry.</param>
    /// <param name="cancellation">Ends the loop.</param>
    internal async Task RunAsync(Func<CancellationToken, ValueTask> catchUp, CancellationToken cancellation)
    {
        TimeSpan pause = Pause;
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(pause, cancellation);
                pause = Pause;
                if (!ListOutdated().Any())
                {
                    Report("");
                    continue;
                }

                // A replica that is behind may not know that a directory was used without replication.
                await catchUp(cancellation);
                long started = TimeProvider.System.GetTimestamp();
                ReplaceAll(cancellation);
                pause += TimeProvider.System.GetElapsedTime(started) * PauseFactor;
            }
            catch (Exception exception) when (exception is GraftException or OperationCanceledException)
            {
                // The cluster lacks a quorum, or this node has become the leader.
            }
            catch (Exception exception) when (ProgramHost.IsLocalFailure(exception))
            {
                Report($"Could not look for outdated databases on this standby. {exception.Message}");
            }
        }

        _problem = "";
    }

    /// <summary>Replaces every outdated database that no process is using.</summary>
    internal void ReplaceAll(CancellationToken cancellation)
    {
        string? problem = null;
        foreach (ProgramDatabase database in ListOutdated())
        {
            try
            {
                files.DiscardRecordsIfRecovered(replica.Run.Number);
                files.ReplaceWithStandbyFile(database, replica.Tree, cancellation);
            }
            catch (Exception exception) when (ProgramHost.IsLocalFailure(exception))
            {
                problem ??=
                    $"{database.Path} is outdated on this standby, and Graft can't replace it. {exception.Message}";
            }
        }

        Report(problem ?? "");
    }

    private IEnumerable<ProgramDatabase> ListOutdated()
    {
        // The machine of the last run keeps its files, so that the application can be started there without Graft.
        ITreeReader tree = replica.Tree;
        if (replica.Run is not { IsUnderWay: true } run || (long)run.Number <= files.LastRun || tree.IsRestoring)
        {
            yield break;
        }

        foreach (TreePath path in tree.ListDatabases())
        {
            // In a directory, a symbolic link must not redirect the write.
            if (
                files.Find(path.ToString()) is { } database
                && ProgramFiles.NeedsStandbyFile(database)
                && (
                    path.IsRoot
                        ? !DatabasePlaceholder.IsAt(tree, database.Name)
                        : TreeMirror.IsComplete(tree, path.Root)
                            && isMirrored(path)
                            && database.RealPath == files.Locate(database.Name)
                )
            )
            {
                yield return database;
            }
        }
    }

    private void Report(string problem)
    {
        if (problem.Length > 0 && problem != _problem)
        {
            warn(problem);
        }

        _problem = problem;
    }
}
