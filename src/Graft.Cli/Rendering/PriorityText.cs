using Graft.Network;

namespace Graft.Cli;

/// <summary>Formats leader priorities for <c>graft status</c> and <c>graft doctor</c>.</summary>
internal static class PriorityText
{
    /// <summary>Returns the lines for <c>graft status</c>. Empty if no responding node has a priority.</summary>
    internal static string Lines(MembersView view, MemberHealth vitals)
    {
        // A plain loop, so that a cluster without priorities runs no code that needs JIT compilation.
        List<NodeVitals>? preferred = null;
        foreach (MemberView member in view.Members)
        {
            if (vitals.Find(member.Node) is { LeaderPriority: > 0 } own)
            {
                (preferred ??= []).Add(own with { Name = NodeNames.Name(member) });
            }
        }

        return preferred is null
            ? ""
            : $"{Summary(preferred)}\n{string.Concat(Obstacles(preferred).Select(static line => $"{line}\n"))}";
    }

    /// <summary>Lists the priorities, highest first.</summary>
    internal static string Summary(IEnumerable<NodeVitals> nodes) =>
        "leader priorities: "
        + string.Join(
            ", ",
            nodes
                .OrderByDescending(static node => node.LeaderPriority)
                .Select(static node => $"{node.Name} {node.LeaderPriority}")
        );

    /// <summary>Explains for each node that outranks the leader why it hasn't taken over.</summary>
    internal static IEnumerable<string> Obstacles(IEnumerable<NodeVitals> nodes) =>
        from node in nodes
        where node.LeaderPriorityObstacle.Length > 0
        select $"{node.Name} is preferred but is not the leader: {PlainText.Of(node.LeaderPriorityObstacle)}";
}
