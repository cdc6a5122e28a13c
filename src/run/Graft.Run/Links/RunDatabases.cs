using Graft.Run.Files;

namespace Graft.Run;

/// <summary>What the node needs to replicate the databases of one run.</summary>
/// <param name="Machine">This node's replica.</param>
/// <param name="Named">The names of the <c>--database</c> files, in the order of the supervisor's arguments.</param>
/// <param name="Rebuilt">The real paths of the files that were rebuilt from the replica.</param>
/// <param name="ObserverOf">Returns the observer for the commits of the database with this name.</param>
/// <param name="MarkForeign">Records that the file of the database with this name was replaced from outside.</param>
internal sealed record RunDatabases(
    PageStateMachine Machine,
    IReadOnlyList<string> Named,
    IReadOnlyList<string> Rebuilt,
    Func<string, ICommitObserver> ObserverOf,
    Action<string> MarkForeign
)
{
    /// <summary>Orders commits after the files of the replicated directories. Null if there are none.</summary>
    internal IFileBarrier? Barrier { get; init; }

    /// <inheritdoc cref="DirectorySync.Notify"/>
    internal Action<Action<string?>>? Notify { get; init; }

    /// <summary>Is notified when a file becomes a database. Null if there are no replicated directories.</summary>
    internal IFileHints? Hints { get; init; }

    /// <summary>Measures the application's waits for replication, for the health check.</summary>
    internal ApplicationDelays Delays { get; } = new(TimeProvider.System);

    /// <summary>Receives the time that each sync has waited for replication, and whether it failed.</summary>
    internal Action<TimeSpan, bool>? SyncEnded { get; init; }

    /// <summary>Stages a file before it gets a path in the tree, given that path and the file's real path.</summary>
    internal Func<TreePath, byte[], CancellationToken, Task>? Stage { get; init; }
}
