namespace Graft.Run.Supervisor;

/// <summary>The databases that a run starts with.</summary>
/// <param name="Databases">The paths that <c>--database</c> names. The files needn't exist.</param>
/// <param name="Replicated">The paths of the databases that the node has rebuilt from the replicated pages.</param>
/// <param name="Rules">The version of the page group's rules.</param>
/// <param name="KeepsWal">Whether each database in WAL mode gets an <see cref="IdleConnection"/>.</param>
/// <param name="TimersStarted">If set by a test, periodic work waits for this event.</param>
internal sealed record GuardOptions(
    IReadOnlyList<string> Databases,
    IReadOnlyList<string> Replicated,
    int Rules,
    bool KeepsWal = false,
    ManualResetEventSlim? TimersStarted = null
);
