namespace Graft.Sqlite;

/// <summary>What a switch to effects replication would cost, and whether the members are ready.</summary>
/// <param name="Mode">The current mode.</param>
/// <param name="DatabaseBytes">The size of the database on this node.</param>
/// <param name="Obstacle">Why the switch isn't possible now; null if no member objects.</param>
internal sealed record SwitchPlan(ReplicationMode Mode, long DatabaseBytes, string? Obstacle)
{
    /// <summary>
    /// The copies of the database that a member needs space for: the new base file, the log that carries that file, and
    /// the next snapshot or the leader's scratch copy.
    /// </summary>
    internal const int Copies = 3;

    private const double SecondsPerGigabyte = 20;

    /// <summary>The free disk space that each member needs.</summary>
    internal long DiskBytes => Copies * DatabaseBytes;

    /// <summary>An estimate of how long writes wait, rounded up to whole seconds.</summary>
    internal TimeSpan Pause => PauseFor(DatabaseBytes);

    /// <summary>Returns <see cref="Pause"/> for a database of a given size.</summary>
    internal static TimeSpan PauseFor(long bytes) =>
        TimeSpan.FromSeconds(Math.Max(1, Math.Ceiling(bytes / 1e9 * SecondsPerGigabyte)));
}
