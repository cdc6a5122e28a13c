using Graft.Consensus;

namespace Graft;

/// <summary>A committed membership change has added a member to a group.</summary>
/// <param name="group">The group.</param>
/// <param name="member">The new member and its role.</param>
public sealed class MemberAddedEvent(GroupId group, Member member) : NodeEvent
{
    /// <summary>Gets the group.</summary>
    public GroupId Group { get; } = group;

    /// <summary>Gets the new member and its role.</summary>
    public Member Member { get; } = member;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"{Member} was added to {Group}";
}
