using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Records the members that most of the other voters' <c>Peers</c> lists name (docs/internals/node.md, R15). A list
/// changes only when its node starts, so each node checks once per start, before it becomes ready.
/// </summary>
/// <remarks>
/// Such a majority overlaps every quorum without the member. If the lists of a quorum later omit the member, at least
/// one of them has therefore changed. One list isn't enough, because nodes that are added together name each other.
/// </remarks>
internal sealed class ListedMembers(
    NodeRuntime runtime,
    Func<NodeId, NodeAddress?> addressOf,
    PeerList? own,
    Func<TimeSpan, Task<MemberReport[]>> askPeers
)
{
    private volatile bool _isChecked = own is not { Addresses.Count: > 0 };

    /// <summary>Whether the check is still needed. A witness can't read the rows, so it always writes them.</summary>
    internal bool IsPending =>
        !_isChecked
        && runtime.Find(GraftNode.DefaultGroup) is { View.Removed: null } first
        && ListUnrecorded(first).Any();

    private NodeId Self => runtime.Identity.Node;

    /// <summary>Queries the other members' lists, and writes the missing rows.</summary>
    /// <returns>False if too few voters have responded.</returns>
    internal async Task<bool> TryRecordAsync(GroupActor first, CancellationToken cancellationToken)
    {
        Dictionary<NodeId, PeerList?> lists = (await askPeers(MemberQueries.Timeout))
            .Where(static report => report.Vitals is not null)
            .ToDictionary(static report => report.Node, static report => PeerList.Of(report.Vitals));
        lists[Self] = own;
        NodeId[] voters = first.View.Membership.IncomingVoters.ToArray();
        await ContextTasks.WhenAllAsync(ListUnrecorded(first).Where(IsListed).Select(WriteAsync));
        _isChecked = voters.Count(lists.ContainsKey) * 2 > voters.Length;
        return _isChecked;

        bool IsListed(ListingRow row)
        {
            // The only voter of a new cluster is named by the node that is about to become the second.
            NodeId[] others = voters.Any(each => each != row.Node)
                ? Array.FindAll(voters, each => each != row.Node)
                : [Self];
            int naming = others.Count(each =>
                each != row.Node && lists.GetValueOrDefault(each)?.Contains(addressOf(row.Node)) == true
            );
            return naming * 2 > others.Length;
        }

        async Task WriteAsync(ListingRow row) =>
            await first.WriteAsync(
                WriteForm.Announce,
                AddressBook.Encode(row.Key, row.Text),
                new WriteOptions { Timeout = MemberQueries.Timeout },
                cancellationToken
            );
    }

    private static IEnumerable<ListingRow> ListUnrecorded(GroupActor first) =>
        first.View.Membership.Members.ToArray().Select(static each => new ListingRow(each.Id)).Except(first.Listings);
}
