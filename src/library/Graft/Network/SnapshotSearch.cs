using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Finds a snapshot on a node other than the leader, which is busy with the group's writes.</summary>
/// <remarks>
/// Members take snapshots independently, so a member rarely has exactly the snapshot that the leader offers, but often
/// has a newer one. Only a snapshot offered by the leader is ever installed. So the leader is asked to offer the newer
/// snapshot instead, and agrees if the leader's log contains that snapshot's last entry
/// (<see cref="RaftCore.OfferInstead"/>).
/// </remarks>
/// <param name="endpoint">The transport to other nodes.</param>
/// <param name="self">This node.</param>
/// <param name="clock">The node's clock.</param>
internal sealed class SnapshotSearch(Endpoint endpoint, NodeId self, NodeClock clock)
{
    // How long a holder is avoided after a failed download. Long enough to replace a corrupt snapshot with a new one.
    private static readonly TimeSpan Distrust = TimeSpan.FromMinutes(2);

    // An unavailable member delays the search by this long. Any state worth searching for takes longer to transfer.
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<(GroupId Group, NodeId Node), Instant> _distrusted = new();

    // The snapshot that the leader was last asked to offer instead of its own.
    private readonly ConcurrentDictionary<GroupId, (EntryId Last, NodeId Holder)> _proposed = new();

    /// <summary>
    /// Temporarily avoids holders that claimed to have a snapshot but failed to deliver. Retrying them immediately
    /// would loop forever.
    /// </summary>
    internal void RecordFailed(GroupId group, IReadOnlyList<NodeId> holders)
    {
        foreach (NodeId holder in holders)
        {
            _distrusted[(group, holder)] = clock.Now + Distrust;
        }
    }

    /// <summary>
    /// Finds the nodes that hold a snapshot by querying the leader and the other members that have a state, except
    /// those that recently failed to deliver.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="offered">The snapshot that the leader offers.</param>
    /// <param name="leader">The leader.</param>
    /// <param name="cancellation">Canceled when the offer is withdrawn.</param>
    /// <returns>
    /// The nodes to fetch from, with the leader last. Empty if the leader is about to offer a different snapshot.
    /// </returns>
    internal async Task<IReadOnlyList<NodeId>> FindAsync(
        GroupId group,
        Snapshot offered,
        NodeId leader,
        CancellationToken cancellation
    )
    {
        // Node IDs are random, so this order spreads several lagging nodes over different holders.
        NodeId[] others =
        [
            .. offered
                .Membership.Members.ToArray()
                .Where(member =>
                    !member.IsWitness && member.Id != self && member.Id != leader && !IsDistrusted(group, member.Id)
                )
                .Select(static member => member.Id)
                .OrderBy(id => id.Value ^ self.Value),
        ];
        byte[] request = new SnapshotPlace(offered.Last, offered.Bytes).Encode();
        SnapshotPlace?[] held = await ContextTasks.WhenAllAsync(
            others
                .Append(leader)
                .Select(node => QueryAsync(CallMethod.FindSnapshot, node, group, request, cancellation))
        );
        NodeId[] holders = [.. others.Where((_, i) => held[i]?.Last == offered.Last)];
        if (holders.Length > 0)
        {
            return [.. holders, leader];
        }

        int newest = Enumerable
            .Range(0, others.Length)
            .Where(i => held[i]?.Last.Index > offered.Last.Index)
            .OrderByDescending(i => held[i]!.Value.Last.Index)
            .FirstOrDefault(-1);
        if (newest >= 0)
        {
            SnapshotPlace newer = held[newest]!.Value;
            _proposed[group] = (newer.Last, others[newest]);
            return await IsOfferedAsync(newer) ? [] : [leader];
        }

        if (held[^1] is not { } own || own.Last == offered.Last)
        {
            return [leader];
        }

        // The holder of the offered snapshot is unavailable, or isn't a member in that snapshot. The search for the
        // leader's snapshot might find the same holder again, and the two offers would alternate forever.
        if (_proposed.TryRemove(group, out (EntryId Last, NodeId Holder) proposed) && proposed.Last == offered.Last)
        {
            RecordFailed(group, [proposed.Holder]);
        }

        return await IsOfferedAsync(default) ? [] : [leader];

        // A default place asks the leader to offer its own snapshot again.
        async Task<bool> IsOfferedAsync(SnapshotPlace place) =>
            await CallAsync(leader, CallMethod.OfferSnapshot, group, place.Encode(), cancellation) is not null;
    }

    /// <summary>Requests a snapshot that ends after the given entry from a member.</summary>
    /// <returns>
    /// The member's newest snapshot, zeros while the member has no such snapshot yet, or null if the member doesn't
    /// respond or rejects the request.
    /// </returns>
    internal Task<SnapshotPlace?> RenewAsync(GroupId group, NodeId node, LogIndex beyond) =>
        QueryAsync(
            CallMethod.RenewSnapshot,
            node,
            group,
            new SnapshotPlace(new EntryId(Term.Zero, beyond), 0).Encode(),
            CancellationToken.None
        );

    private bool IsDistrusted(GroupId group, NodeId node) =>
        _distrusted.TryGetValue((group, node), out Instant until) && clock.Now < until;

    private async Task<SnapshotPlace?> QueryAsync(
        ushort method,
        NodeId node,
        GroupId group,
        byte[] request,
        CancellationToken cancellation
    ) =>
        await CallAsync(node, method, group, request, cancellation) is { } response
        && SnapshotPlace.TryRead(response.Span, out SnapshotPlace place)
            ? place
            : null;

    private async Task<ReadOnlyMemory<byte>?> CallAsync(
        NodeId node,
        ushort method,
        GroupId group,
        byte[] body,
        CancellationToken cancellation
    )
    {
        try
        {
            CallReply reply = await endpoint.CallAsync(node, method, group, body, CallTimeout, hops: 0, cancellation);

            // A bare null would be converted through byte[] to empty memory, which callers take for success.
            return reply.Status == ReplyStatus.Done ? reply.Body : default(ReadOnlyMemory<byte>?);
        }
        catch (CallException)
        {
            // Fall back to the other members, and finally to the leader, which we heard from a moment ago.
            return null;
        }
    }
}
