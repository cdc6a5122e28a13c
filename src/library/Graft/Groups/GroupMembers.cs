using System.Collections.Immutable;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Manages a group's membership: configuration changes, member addresses, and the removal of this node.
/// </summary>
internal sealed class GroupMembers(
    GroupServices services,
    GroupId id,
    RaftCore core,
    ApplyPipeline apply,
    PublishedView view,
    GroupInbox inbox,
    TimeSpan electionTimeout,
    WriteOrigin origin
)
{
    private readonly List<(EntryId Change, TaskCompletionSource<LogIndex> Done)> _changes = [];

    // Member addresses, as recorded in the log.
    private readonly SortedDictionary<NodeId, string> _addresses = [];
    private string _ownAddress = "";
    private PendingEdit[] _pendingEdits = [];
    private NodeId[] _peerNodes = [];
    private ListingRow[] _listings = [];

    // Addresses of the remaining members, received with this node's removal. A node that was offline meanwhile may know
    // no other members.
    private ImmutableArray<(NodeId Node, string Address)> _successors = [];

    // The members' status as of this leader's last poll.
    private MemberStatus[] _seen = [];

    // The configuration that the published membership events add up to.
    private Membership _published = core.Membership;
    private bool _isRemovalPublished;

    /// <summary>
    /// The index of the committed configuration that removed this node, as reported by an authoritative node.
    /// </summary>
    internal LogIndex? RemovedAt { get; private set; }

    /// <summary>This node's address according to the locally applied log, or empty if the log has none.</summary>
    internal string OwnAddress => Volatile.Read(ref _ownAddress);

    /// <summary>The edits that the locally applied log records as pending. Thread-safe.</summary>
    internal PendingEdit[] PendingEdits => Volatile.Read(ref _pendingEdits);

    /// <summary>The nodes for which the locally applied log has a <see cref="PeerRow"/>. Thread-safe.</summary>
    internal NodeId[] PeerNodes => Volatile.Read(ref _peerNodes);

    /// <summary>Each <see cref="ListingRow"/> of the locally applied log. Thread-safe.</summary>
    internal ListingRow[] Listings => Volatile.Read(ref _listings);

    /// <summary>
    /// The error for callers if this node was removed, so that they don't wait for a leader; otherwise null.
    /// Thread-safe.
    /// </summary>
    internal RejectedException? WhyRemoved =>
        view.Now.Removed is not { } index ? null : new RejectedException(RejectReason.Removed, DescribeRemoval(index));

    /// <summary>
    /// The error for reads that need a freshness check if this node was removed and therefore receives no updates;
    /// otherwise null.
    /// </summary>
    internal ReadFailedException? RemovedReadError =>
        core.IsRetired && RemovedAt is { } index
            ? new ReadFailedException(RejectReason.Removed, DescribeRemoval(index))
            : null;

    private string DescribeRemoval(LogIndex index) =>
        $"{core.Id} was removed from {id} by the configuration at index {index}. Send the request to a current member.";

    /// <summary>
    /// Returns the plan for a membership change, without making the change. Must be called on the leader.
    /// </summary>
    /// <exception cref="MembershipRefusedException">This node is not the leader.</exception>
    internal Task<MembersPlan> PlanAsync(MembersRequest request) =>
        inbox.InvokeAsync<MembersPlan>(
            (done, now) =>
            {
                if (!RefuseIfNotLeading(done))
                {
                    done.SetResult(Plan(request, now));
                }
            }
        );

    /// <summary>Returns the members as this leader sees them.</summary>
    /// <exception cref="MembershipRefusedException">This node is not the leader.</exception>
    internal Task<MembersView> ListAsync() =>
        inbox.InvokeAsync<MembersView>(
            (done, now) =>
            {
                if (!RefuseIfNotLeading(done))
                {
                    done.SetResult(ViewMembers(now));
                }
            }
        );

    /// <summary>
    /// Changes the membership. Completes once the change is committed and the configuration is no longer joint.
    /// </summary>
    /// <exception cref="MembershipRefusedException">The change was not started.</exception>
    internal Task<LogIndex> ChangeAsync(MembersRequest request) =>
        inbox.InvokeAsync<LogIndex>(
            (done, now) =>
            {
                if (RefuseIfNotLeading(done))
                {
                    return;
                }

                MembersPlan plan = Plan(request, now);
                if (plan.IsRefused)
                {
                    done.SetException(plan.ToException());
                    return;
                }

                MembershipProposal proposal = core.ProposeMembership(request.Change, plan.Now.Index, now);
                Invariant.Check(proposal.IsAppended, plan.Now.Index, id);
                _changes.Add((proposal.Entry, done));
            }
        );

    /// <summary>Returns this node's view of the group, for leader discovery.</summary>
    internal Task<GroupInfo> DescribeAsync() =>
        inbox.InvokeAsync<GroupInfo>(
            (done, now) =>
                done.SetResult(
                    new GroupInfo(
                        core.Term,
                        core.Leader,
                        apply.Applied,
                        core.MembershipIndex,
                        core.Membership,
                        ListAddresses()
                    )
                    {
                        IsChanging = core.Membership.IsJoint || core.MembershipIndex > core.CommitIndex,
                        SessionClock =
                            core.Role == Role.Leader
                                ? apply.Sessions.NowLeading(now)
                                : apply.Sessions.NowFollowing(now),
                    }
                )
        );

    /// <summary>Returns the members' status from this leader's previous poll, and schedules a refresh.</summary>
    internal MemberStatus[] Poll()
    {
        inbox.Post(now =>
        {
            bool isLeading = core.Role == Role.Leader;
            Volatile.Write(
                ref _seen,
                isLeading ? [.. core.Status(now).Members.Where(member => member.Member.Id != core.Id)] : []
            );
        });
        return Volatile.Read(ref _seen);
    }

    /// <summary>
    /// Whether the members in a create-group command match this group's current members, with no membership change in
    /// progress. True if the command lists no members.
    /// </summary>
    /// <remarks>
    /// A new group starts with the members that this group has at the creating entry. A member that was removed
    /// meanwhile would count toward the new group's quorum but never join.
    /// </remarks>
    internal bool ArePresent(ReadOnlyMemory<byte> command) =>
        command.Length <= sizeof(ulong)
        || (
            !core.Membership.IsJoint
            && core.MembershipIndex <= core.CommitIndex
            && command
                .Span[sizeof(ulong)..]
                .SequenceEqual(GroupRegistry.Encode(default, core.Membership).AsSpan(sizeof(ulong)))
        );

    /// <summary>Records a node's address from the log. An empty string removes the address.</summary>
    internal void OnAddress(NodeId node, string address)
    {
        NodeId peer = PeerRow.NodeOf(node);
        if (address == PeerRow.Text || _peerNodes.Contains(peer))
        {
            NodeId[] rest = Array.FindAll(_peerNodes, each => each != peer);
            Volatile.Write(ref _peerNodes, address == PeerRow.Text ? [.. rest, peer] : rest);
            return;
        }

        ListingRow[] kept = Array.FindAll(_listings, row => row.Key != node);
        ListingRow[] added = ListingRow.TryParse(address) is { } listing && listing.Key == node ? [listing] : [];
        if (added.Length > 0 || kept.Length < _listings.Length)
        {
            Volatile.Write(ref _listings, [.. kept, .. added]);
            return;
        }

        PendingEdit[] others = Array.FindAll(_pendingEdits, edit => edit.Key != node);
        PendingEdit[] recorded = PendingEdit.TryParse(address) is { } pending && pending.Key == node ? [pending] : [];
        if (recorded.Length > 0 || others.Length < _pendingEdits.Length)
        {
            Volatile.Write(ref _pendingEdits, [.. others, .. recorded]);
            return;
        }

        if (address.Length == 0)
        {
            _addresses.Remove(node);
        }
        else
        {
            _addresses[node] = address;
        }

        if (node == core.Id)
        {
            Volatile.Write(ref _ownAddress, address);
        }

        services.AddressLearned?.Invoke(node, address);
    }

    /// <summary>Returns a node's address according to the log, or null if the address is missing or invalid.</summary>
    internal NodeAddress? AddressOf(NodeId node) =>
        NodeAddress.TryParse(NodeAddress.Divide(_addresses.GetValueOrDefault(node, "")).Address, out var address, out _)
            ? address
            : null;

    /// <summary>Records an authoritative report that a committed configuration no longer includes this node.</summary>
    /// <returns>False if the report is out of date and was ignored.</returns>
    internal bool OnRemoval(LogIndex index, ImmutableArray<(NodeId Node, string Address)> successors, Instant now)
    {
        // A later configuration than the reported one may have added this node back.
        if (core.MembershipIndex > index || core.Role == Role.Leader)
        {
            return false;
        }

        core.Retire(now);
        (RemovedAt, _successors) = (index, successors);
        return true;
    }

    /// <summary>
    /// Clears the removal once a leader treats this node as a member again, and publishes membership events.
    /// </summary>
    internal void FollowCore()
    {
        RemovedAt = core.IsRetired ? RemovedAt : null;
        if (!ReferenceEquals(_published, core.Membership) && IsSettled)
        {
            PublishChanges(core.Membership);
        }

        // A removed node may never receive the configuration that removes it.
        if (RemovedAt is not null && !_isRemovalPublished && _published.Contains(core.Id))
        {
            services.Broadcaster.Publish(new MemberRemovedEvent(id, core.Id));
            _isRemovalPublished = true;
        }
    }

    /// <summary>Whether the configuration at the given index is the latest one, is committed and isn't joint.</summary>
    internal bool IsSettledAt(LogIndex configuration) => IsSettled && core.MembershipIndex == configuration;

    private bool IsSettled => !core.Membership.IsJoint && core.MembershipIndex <= core.CommitIndex;

    private void PublishChanges(Membership committed)
    {
        foreach (Member member in committed.Members)
        {
            if (_published.Find(member.Id) is not { } before || (member.Id == core.Id && _isRemovalPublished))
            {
                services.Broadcaster.Publish(new MemberAddedEvent(id, member));
            }
            else if (before.Role != member.Role)
            {
                services.Broadcaster.Publish(new MemberRoleChangedEvent(id, member));
            }
        }

        foreach (Member member in _published.Members)
        {
            if (!committed.Contains(member.Id) && !(member.Id == core.Id && _isRemovalPublished))
            {
                services.Broadcaster.Publish(new MemberRemovedEvent(id, member.Id));
            }
        }

        (_published, _isRemovalPublished) = (committed, false);
    }

    // Addresses are stored in payloads, which a witness lacks, so fall back to the addresses learned from connections.
    private ImmutableArray<(NodeId Node, string Address)> ListAddresses() =>
        [
            .. _addresses
                .Where(row => RemovedAt is null || !_successors.Any(each => each.Node == row.Key))
                .Select(static row => (row.Key, row.Value)),
            .. RemovedAt is null ? [] : _successors,
            .. from member in core.Membership.Members.ToArray()
            where !_addresses.ContainsKey(member.Id)
            let address = services.Peers.AddressOf(member.Id)
            where address is not null
            select (member.Id, address.ToString()),
        ];

    private bool RefuseIfNotLeading<T>(TaskCompletionSource<T> done)
    {
        if (core.Role == Role.Leader)
        {
            return false;
        }

        done.SetException(
            new MembershipRefusedException(
                MembershipRefusal.NotLeader,
                $"{core.Id} is not the leader of {id}; "
                    + $"{(core.Leader is { } node ? $"the leader is {node}" : "no leader is known")}.",
                core.MembershipIndex,
                core.Leader
            )
        );
        return true;
    }

    private MembersPlan Plan(MembersRequest request, Instant now)
    {
        var validator = new MembershipChangeValidator(ViewMembers(now), request)
        {
            HasAddress = _addresses.ContainsKey,
            IsHalted = core.IsMemberHalted,
            HostRank = core.HostRank,
        };
        return validator.Validate(
            core.JudgeMembership(request.Change, request.Expected ?? core.MembershipIndex, now, out Membership next),
            next
        );
    }

    private MembersView ViewMembers(Instant now)
    {
        RaftStatus status = core.Status(now);
        ImmutableArray<MemberView>.Builder members = ImmutableArray.CreateBuilder<MemberView>(status.Members.Length);
        foreach (Member member in status.Membership.Members)
        {
            if (status.Members.FirstOrDefault(each => each.Member.Id == member.Id) is { } seen)
            {
                members.Add(ViewOf(seen));
            }
        }

        return new MembersView(
            core.Id,
            status.Term,
            status.MembershipIndex,
            status.LogEnd.Index,
            status.Membership,
            status.IsMembershipChanging,
            members.ToImmutable()
        );
    }

    private MemberView ViewOf(MemberStatus seen)
    {
        // Clients use a named group at once, before its members have announced themselves in it.
        string? known = GroupNames.IsAssigned(id) ? services.Names?.FindAnnounced(seen.Member.Id) : null;
        (string name, string address) = NodeAddress.Divide(_addresses.GetValueOrDefault(seen.Member.Id, known ?? ""));
        return new MemberView
        {
            Member = seen.Member,
            Address = address,
            Name = name,
            Phase = PhaseOf(seen),
            Match = seen.Match,
            Lag = seen.Lag,
            SilentFor = seen.SilentFor,
            IsReachable = seen.SilentFor <= electionTimeout,
            SnapshotBytes = seen.SnapshotBytes,
            SnapshotTotal = seen.SnapshotTotal,
        };
    }

    private static CatchUpPhase PhaseOf(MemberStatus seen) =>
        seen.State switch
        {
            ProgressState.Suspect => CatchUpPhase.Suspect,
            ProgressState.Unfit => CatchUpPhase.Unfit,
            ProgressState.Snapshot => CatchUpPhase.Snapshot,
            ProgressState.Probe when seen.Incarnation == Incarnation.Unknown => CatchUpPhase.Unheard,
            ProgressState.Probe => CatchUpPhase.Probing,
            _ when seen.IsTooSlow => CatchUpPhase.TooSlow,
            _ => seen.IsCaughtUp ? CatchUpPhase.CaughtUp : CatchUpPhase.Log,
        };

    /// <summary>Completes the pending membership changes once the last one is committed.</summary>
    internal void EndChanges(LogIndex committed)
    {
        if (_changes.Count == 0 || core.Membership.IsJoint || core.MembershipIndex > committed)
        {
            return;
        }

        foreach ((EntryId _, TaskCompletionSource<LogIndex> done) in _changes)
        {
            done.TrySetResult(core.MembershipIndex);
        }

        _changes.Clear();
    }

    /// <summary>Resolves the pending changes when this node loses leadership.</summary>
    internal void EndLeading(LogIndex committed)
    {
        // A leader that removes itself steps down when the change commits, which is a success. A change that another
        // leader's log has overwritten is not.
        if (_changes.TrueForAll(each => core.Log.Contains(each.Change)))
        {
            EndChanges(committed);
        }

        AbandonChanges(static change =>
            $"This node lost leadership while the membership change at entry {change} was in progress."
        );
    }

    /// <summary>Fails the pending membership changes with an unknown outcome.</summary>
    internal void AbandonChanges(Func<EntryId, string> describe)
    {
        foreach ((EntryId change, TaskCompletionSource<LogIndex> done) in _changes)
        {
            var write = new WriteId(change, 0, origin.Value);
            done.TrySetException(new UnknownOutcomeException(describe(change), write));
        }

        _changes.Clear();
    }
}
