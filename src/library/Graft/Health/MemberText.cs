using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Names members and groups in messages.</summary>
internal static class MemberText
{
    private const int GroupsMax = 5;

    internal static string Name(MemberView member) =>
        member.Name.Length > 0 ? member.Name
        : member.Address.Length > 0 ? member.Address
        : member.Node.ToString();

    /// <summary>
    /// Returns an unambiguous name for use in suggested commands. A node that lost its disk leaves behind an old member
    /// with the same address, and often the same name. A member without a name would be specified by that address.
    /// </summary>
    internal static string Unique(MembersView view, MemberView member) =>
        view.Members.Count(other => Name(other) == Name(member) || other.Address == Name(member)) == 1
            ? Name(member)
            : member.Node.ToString();

    /// <summary>Formats the time since the current leader last heard from a member.</summary>
    internal static string LastContact(MemberView member, NodeId leader) =>
        member.Node == leader ? "now"
        : member.Phase == CatchUpPhase.Unheard ? "none since the last election"
        : Durations.Format(member.SilentFor);

    internal static string Names(IEnumerable<MemberFacts> members) =>
        string.Join(", ", members.Select(static member => member.Name));

    internal static string Names(IEnumerable<ClusterFacts.Report> reports) =>
        Names(reports.Select(static report => report.Member));

    /// <summary>Names the first few groups, and counts the rest.</summary>
    /// <param name="groups">The groups.</param>
    /// <param name="findName">Returns the name of a group's database. Without a name, the ID is shown.</param>
    internal static string Groups(IReadOnlyCollection<GroupId> groups, Func<GroupId, string?>? findName = null) =>
        (groups.Count > 0 && groups.All(GroupNames.IsAssigned) ? "database" : "group")
        + (groups.Count == 1 ? " " : "s ")
        + string.Join(", ", groups.Take(GroupsMax).Select(id => findName?.Invoke(id) ?? id.ToString()))
        + (groups.Count > GroupsMax ? $" and {Words.Number(groups.Count - GroupsMax)} more" : "");
}
