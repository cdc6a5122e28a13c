namespace Graft;

/// <summary>
/// Declares a state machine's version, for rolling upgrades. Implement this interface in addition to
/// <see cref="IStateMachine"/> or <see cref="IStateMachine{TCommand, TResult}"/>.
/// </summary>
/// <remarks>
/// <para>
/// Each group has an active version, which starts at 0 and never decreases. Once every member supports a higher
/// version, the leader activates that version through the log, so all nodes switch at the same entry. Choose a
/// command's behavior by <see cref="AppliedAt.Version"/>, and check <see cref="GraftGroup.ActiveVersion"/> before you
/// send a new kind of command.
/// </para>
/// <para>
/// A node that doesn't support the active version halts (<see cref="ApplyHaltedException"/>) until it is upgraded. A
/// state machine without this interface supports only version 0.
/// </para>
/// </remarks>
public interface IVersionedStateMachine
{
    /// <summary>
    /// Gets the highest version that this code implements. Must be a non-negative constant. The code must also
    /// implement all lower versions, because a node replays older commands at startup.
    /// </summary>
    int SupportedVersion { get; }
}
