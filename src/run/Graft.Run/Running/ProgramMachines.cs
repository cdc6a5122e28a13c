using Graft.Consensus;
using Graft.Network;

namespace Graft.Run;

/// <summary>Queries the machines that can run the application about their database files.</summary>
/// <param name="node">This node.</param>
/// <param name="pages">The page group.</param>
/// <param name="self">This node's advertised address.</param>
/// <param name="listed">The addresses passed to <c>-c</c>, including this node's.</param>
internal sealed class ProgramMachines(
    GraftNode node,
    GraftGroup pages,
    NodeAddress self,
    IReadOnlyList<NodeAddress> listed
)
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Collects the machines' reports, in the order of <c>-c</c>.</summary>
    /// <param name="own">The report of this machine.</param>
    /// <param name="isFirstStart">
    /// Whether to report on the machines listed in <c>-c</c> too, which may not have joined yet.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    internal Task<MachineFiles[]> AskAsync(NodeVitals own, bool isFirstStart, CancellationToken cancellation) =>
        AskAsync(own, isFirstStart, QueryTimeout, cancellation);

    /// <summary>Collects the reports of the other members, without waiting long for those that are down.</summary>
    internal async Task<MachineFiles[]> AskOthersAsync(CancellationToken cancellation) =>
        [
            .. (await AskAsync(new NodeVitals(), isFirstStart: false, QueryTimeout / 2, cancellation)).Where(machine =>
                machine.Node != node.Id
            ),
        ];

    /// <summary>Returns a report for each listed address, followed by those of the other members.</summary>
    /// <remarks>The machines may have different lists, and any of them may be the leader at the first start.</remarks>
    internal static MachineFiles[] ArrangeAtFirstStart(IEnumerable<string> addresses, MachineFiles[] members) =>
        [
            // An address can belong to a lost member and to its replacement.
            .. addresses
                .Union(members.Select(static member => member.Address), StringComparer.Ordinal)
                .Select(address =>
                    members.Where(member => member.Address == address).MaxBy(static member => member.HasResponded)
                    ?? new MachineFiles(address, default, null)
                ),
        ];

    private async Task<MachineFiles[]> AskAsync(
        NodeVitals own,
        bool isFirstStart,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        IReadOnlyList<MemberReport> reports = await node.AskMembersAsync(GraftNode.DefaultGroup, timeout, cancellation);
        GroupStatus status = await node.Group().StatusAsync();
        MachineFiles[] members =
        [
            new MachineFiles(self.ToString(), node.Id, own),
            .. reports
                .Where(report => report.Node != node.Id)
                .Select(report => new MachineFiles(AddressOf(report.Node), report.Node, report.Vitals)),
        ];
        List<string> order = [.. listed.Select(static address => address.ToString())];
        if (isFirstStart)
        {
            return ArrangeAtFirstStart(
                order,
                Array.FindAll(members, member => order.Contains(member.Address) || pages.Members.Contains(member.Node))
            );
        }

        // Exclude nodes started with graft start, which have no application files. Keep members of the page group,
        // because a graft run node that is still starting may report no application either.
        return
        [
            .. members
                .Where(member => member.Vitals is not { Program.Length: 0 } || pages.Members.Contains(member.Node))
                .OrderBy(member => order.IndexOf(member.Address) is >= 0 and int at ? at : order.Count)
                .ThenBy(static member => member.Address, StringComparer.Ordinal),
        ];

        string AddressOf(NodeId member) =>
            status.Peers.FirstOrDefault(peer => peer.Node == member) is { } peer
            && (peer.Link?.Address ?? peer.Address) is { } address
                ? address.ToString()
                : member.ToString();
    }
}
