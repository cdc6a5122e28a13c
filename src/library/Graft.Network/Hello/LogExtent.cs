namespace Graft.Network;

/// <summary>
/// The extent of a node's log, in batch numbers. A batch is the unit in which the log is written and made durable.
/// Batch numbers only increase during the lifetime of a data directory.
/// </summary>
/// <param name="Found">The last batch that the node found at startup.</param>
/// <param name="Durable">The last batch that is currently durable.</param>
public readonly record struct LogExtent(ulong Found, ulong Durable)
{
    /// <summary>
    /// A random number generated at startup, or zero if not reported. Peers use this number to detect an older copy of
    /// the data directory that starts the same incarnation a second time.
    /// </summary>
    internal ulong Start { get; init; }
}
