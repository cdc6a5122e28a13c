namespace Graft;

/// <summary>
/// Validates commands before they enter the log. Implement this interface in addition to <see cref="IStateMachine"/> if
/// the state machine can recognize valid commands from their bytes.
/// </summary>
public interface ICommandGate
{
    /// <summary>
    /// Validates a command on the leader before the command is proposed. May be called on any thread.
    /// </summary>
    /// <returns>The bytes to propose.</returns>
    /// <exception cref="RejectedException">This state machine cannot read the command.</exception>
    ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command);
}

/// <summary>
/// A gate that adds a marker to the commands that it has validated. If the state machine tolerates commands without
/// the marker, those may safely enter the log unvalidated.
/// </summary>
internal interface IMarkingGate : ICommandGate
{
    /// <summary>
    /// Whether a command without the marker must never enter the log. Every node then validates the commands that it
    /// receives, because a follower may become the leader at any moment.
    /// </summary>
    bool RequiresMarker { get; }
}
