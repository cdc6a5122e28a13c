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
/// A gate that adds a marker to the commands that it has validated. The leader appends no command without the marker.
/// </summary>
internal interface IMarkingGate : ICommandGate
{
    /// <summary>
    /// Whether the state machine halts at a command without the marker. Every node then validates the commands that it
    /// receives.
    /// </summary>
    bool RequiresMarker { get; }

    /// <summary>Whether a node has validated the command.</summary>
    bool IsMarked(ReadOnlySpan<byte> command);

    /// <summary>Returns a client's command in a form that doesn't pass for validated.</summary>
    ReadOnlyMemory<byte> Unmark(ReadOnlyMemory<byte> command);
}
