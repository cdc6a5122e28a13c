using Graft.Consensus;

namespace Graft;

/// <summary>A committed membership change has promoted or demoted a member of a group.</summary>
/// <param name="group">The group.</param>
/// <param name="member">The member and its new role.</param>
public sealed class MemberRoleChangedEvent(GroupId group, Member member) : NodeEvent
{
    /// <summary>Gets the group.</summary>
    public GroupId Group { get; } = group;

    /// <summary>Gets the member and its new role.</summary>
    public Member Member { get; } = member;

    /// <summary>Returns a description of the event. The wording may change.</summary>
    public override string ToString() => $"a member of {Group} is now {Member}";
}
