namespace Graft.Coordination;

/// <summary>The part of the <see cref="CoordinationMachine"/> that holds the state of one kind of primitive.</summary>
/// <remarks>
/// Except for the thread-safe members and the action that <see cref="Capture"/> returns, calls never overlap
/// other calls to the machine. The same calls in the same order must produce the same state and responses on every
/// node, so an implementation must not read a clock, and must not throw while applying commands or expiring items.
/// </remarks>
internal interface ICoordinationPart
{
    /// <summary>
    /// The first byte of this part's commands and queries, which must never change: 1 for locks, 2 for maps, 3 for the
    /// schedule. 0 is reserved for the machine.
    /// </summary>
    byte Kind { get; }

    /// <summary>
    /// The next time at which something in this part expires, or null. Must be cheap, because the machine reads this
    /// property for every command.
    /// </summary>
    DateTimeOffset? NextDeadline { get; }

    /// <summary>Expires the items that are due. Called when log time reaches <see cref="NextDeadline"/>.</summary>
    /// <remarks>Runs before the command of the same entry, whichever part that command belongs to.</remarks>
    /// <param name="now">The log time.</param>
    /// <param name="fence">The fencing token for any resulting grant. Higher than all earlier tokens.</param>
    void Advance(DateTimeOffset now, FencingNumber fence);

    /// <summary>Whether this version can apply a command. Must be thread-safe.</summary>
    /// <remarks>
    /// The leader rejects unknown commands before they enter the log. If a leader with a newer version accepted one,
    /// this node halts at that entry until it is upgraded, because skipping the entry would cause replica divergence.
    /// </remarks>
    /// <param name="command">The command, without the kind byte.</param>
    bool Knows(ReadOnlySpan<byte> command);

    /// <summary>Whether a command only removes data; null if that is unknown. Must be thread-safe.</summary>
    /// <param name="command">The command, without the kind byte.</param>
    bool? IsDeletion(ReadOnlySpan<byte> command) => null;

    /// <summary>Applies a committed command that this part knows.</summary>
    /// <param name="command">
    /// The command, without the kind byte. The buffer is reused after the call, so copy anything that is kept.
    /// </param>
    /// <param name="at">The command's log position and log time.</param>
    /// <param name="fence">The fencing token for any resulting grant. Higher than all earlier tokens.</param>
    /// <returns>The response, which must not be modified afterward.</returns>
    ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> command, AppliedAt at, FencingNumber fence);

    /// <summary>Runs a query without changing the state. An exception affects only the querying caller.</summary>
    /// <param name="query">The query, without the kind byte.</param>
    ReadOnlyMemory<byte> Query(ReadOnlySpan<byte> query);

    /// <summary>
    /// Captures the current state quickly. Commands continue to be applied while the returned action writes the
    /// captured state.
    /// </summary>
    /// <returns>
    /// An action that writes the state in a fixed order, so that equal states produce identical bytes on every node.
    /// </returns>
    Action<BinaryWriter> Capture();

    /// <summary>Restores the state written by <see cref="Capture"/>. Called on a new, empty part.</summary>
    /// <exception cref="InvalidDataException">A newer version wrote the snapshot.</exception>
    void Restore(BinaryReader from);
}
