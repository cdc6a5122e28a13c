namespace Graft;

/// <summary>
/// Identifies the commands that a node with a full disk must still accept. Implement this interface in addition to a
/// state machine's interface.
/// </summary>
/// <remarks>
/// Without this interface, a state that has reached the disk's size limit accepts any command of up to 256 bytes.
/// Longer deletions are then rejected, and short insertions can fill the space that a snapshot needs.
/// </remarks>
/// <typeparam name="TCommand">
/// The command type, which is <c>ReadOnlyMemory&lt;byte&gt;</c> for a byte-oriented state machine.
/// </typeparam>
public interface IDeletionClassifier<in TCommand>
{
    /// <summary>
    /// Returns whether a command only removes data. Called on the leader when disk space is short, concurrently with
    /// other members. Must return immediately, and must not read the state. An exception counts as false.
    /// </summary>
    /// <param name="command">The command.</param>
    bool IsDeletion(TCommand command);
}

/// <summary>A built-in state machine that may be able to classify a command.</summary>
internal interface IOptionalDeletionClassifier
{
    /// <summary>Returns whether a command only removes data, or null if that is unknown. Thread-safe.</summary>
    bool? IsDeletion(ReadOnlyMemory<byte> command);
}
