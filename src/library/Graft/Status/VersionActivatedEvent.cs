using Graft.Consensus;

namespace Graft;

/// <summary>A group has activated a state machine version (<see cref="IVersionedStateMachine"/>).</summary>
/// <param name="group">The group.</param>
/// <param name="version">The active version.</param>
public sealed class VersionActivatedEvent(GroupId group, int version) : NodeEvent
{
    /// <summary>Gets the group.</summary>
    public GroupId Group { get; } = group;

    /// <summary>Gets the active version.</summary>
    public int Version { get; } = version;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"version {Version} of {Group} is active";
}
