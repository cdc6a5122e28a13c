namespace Graft;

/// <content>State machine versions.</content>
public sealed partial class GraftGroup
{
    /// <summary>
    /// Gets the group's active state machine version (<see cref="IVersionedStateMachine"/>), as far as this node has
    /// applied the log. Every command that is sent from now on is applied with at least this version.
    /// </summary>
    /// <remarks>The value is 0 until a version is activated, and is always 0 on a witness.</remarks>
    public int ActiveVersion => _actor.ActiveVersion;
}
