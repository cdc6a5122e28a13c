using System.Buffers.Binary;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Decides when this node takes over one group from a leader that has a lower priority or too many groups
/// (docs/internals/node.md, L1 to L7). Only <see cref="Obstacle"/> and <see cref="IsContender"/> are thread-safe.
/// </summary>
/// <param name="group">The group.</param>
/// <param name="runtime">This node's groups.</param>
/// <param name="endpoint">The transport to other nodes.</param>
/// <param name="options">The priority and the delays.</param>
/// <param name="balance">Decides between equal priorities.</param>
/// <param name="whyNotLead">Returns why this node must not take over any group, or null.</param>
/// <param name="wouldStopWork">Returns whether a group's leader has work that a claimant lacks.</param>
internal sealed class LeadershipClaim(
    GroupActor group,
    NodeRuntime runtime,
    Endpoint endpoint,
    NodeOptions options,
    LeaderBalance balance,
    Func<string?> whyNotLead,
    Func<GroupId, NodeId, NodeId, Task<bool>> wouldStopWork
)
{
    // For this many delays, a voter with an even higher priority may go first.
    private const int DeferredDelays = 3;

    private (CancellationToken Reign, Term Term) _observed;
    private (NodeId Leader, Instant Until) _pause = (default, Instant.DistantPast);

    // Since when the leader has been the same and, on a follower, nothing has prevented a takeover.
    private Instant _since;
    private int _backoff = 1;

    // Why the last attempt under this leader failed. Reported until the next attempt, instead of a countdown.
    private string _refusal = "";
    private bool _hasClaimed;
    private bool _hasQueried;
    private bool _isOutranked;
    private bool _isTied;
    private volatile bool _isContender;
    private volatile string _obstacle = "";

    /// <summary>
    /// Why this node isn't the leader yet, as a clause. Empty if it leads, or if the leader ranks at least as high.
    /// </summary>
    internal string Obstacle => _obstacle;

    /// <inheritdoc cref="MemberProfile.IsContender"/>
    internal bool IsContender => _isContender;

    private Instant Now => runtime.Clock.Now;

    /// <summary>Checks the group, and claims leadership if that is due.</summary>
    internal async Task CheckAsync(CancellationToken stopping)
    {
        try
        {
            (string obstacle, _isContender) = await AdvanceAsync(stopping);

            // Uneven leaders are no reason to alert an operator.
            _obstacle = _isTied || options.LeaderPriority == 0 ? "" : obstacle;
        }
        catch (RejectedException)
        {
            // The group has stopped, or has too many waiting reads.
            (_obstacle, _isContender) = StartOver("it is overloaded or stopping");
        }
    }

    private async Task<(string Obstacle, bool IsContender)> AdvanceAsync(CancellationToken stopping)
    {
        CancellationToken reign = group.Reign;
        GroupView view = group.View;
        if (_observed != (reign, view.Term))
        {
            (_observed, _since, _hasQueried, _isOutranked) = ((reign, view.Term), Now, false, false);
            (_refusal, _isTied) = ("", false);
        }

        if (view.Role == Role.Leader)
        {
            if (Now - _since >= options.LeaderPriorityDelay * TakeoverBackoff.StableDelays)
            {
                (_backoff, _hasClaimed) = (1, false);
            }

            return ("", false);
        }

        if (_hasClaimed)
        {
            (_backoff, _hasClaimed) = (Math.Min(_backoff * TakeoverBackoff.Step, TakeoverBackoff.Max), false);
        }

        if (view.Leader is not { } leader)
        {
            return StartOver("it has no contact with a leader");
        }

        if (!_hasQueried)
        {
            // Learn of a requested transfer now, because the former leader is often restarted next.
            _hasQueried = true;
            await QueryVotersAsync(view, leader, stopping);
        }

        if (_isOutranked)
        {
            return ("", false);
        }

        if (_isTied && !balance.IsUneven(leader, runtime.Identity.Node))
        {
            return StartOver("");
        }

        if ((whyNotLead() ?? await group.WhyUnfitToLeadAsync()) is { } unfit)
        {
            return StartOver(unfit);
        }

        if (await wouldStopWork(group.Id, leader, runtime.Identity.Node))
        {
            return StartOver("");
        }

        return WhyWait(leader) ?? await ClaimAsync(view, leader, stopping);
    }

    private (string Obstacle, bool IsContender) StartOver(string obstacle)
    {
        _since = Now;
        return (obstacle, false);
    }

    private (string Obstacle, bool IsContender) Refused(string reason)
    {
        _refusal = reason;
        return StartOver(reason);
    }

    private (string Obstacle, bool IsContender)? WhyWait(NodeId leader)
    {
        Instant paused = Instant.Later(
            group.LastRequestedTransfer is { } own ? own.At + options.LeaderPriorityPause : Instant.DistantPast,
            _pause.Leader == leader ? _pause.Until : Instant.DistantPast
        );
        Instant due = _since + (options.LeaderPriorityDelay * _backoff);
        return Now < paused && !Planted.PriorityUndoesTransfer
                ? (
                    $"leadership was transferred on request; it takes over in {Until(Instant.Later(paused, due))}",
                    false
                )
            : Now >= due ? null
            : _backoff > 1 ? ($"it lost leadership soon after its last takeover; it retries in {Until(due)}", false)
            : _refusal.Length > 0 ? (_refusal, false)
            : ($"it takes over in {Until(due)} if it stays healthy", true);
    }

    private string Until(Instant time) => $"{(long)Math.Ceiling((time - Now).TotalSeconds)} s";

    private async Task<(string Obstacle, bool IsContender)> ClaimAsync(
        GroupView view,
        NodeId leader,
        CancellationToken stopping
    )
    {
        (string? obstacle, bool hasRival) = await QueryVotersAsync(view, leader, stopping);
        if (_isOutranked || obstacle is not null)
        {
            return Refused(obstacle ?? "");
        }

        if (WhyWait(leader) is { } paused)
        {
            return paused;
        }

        if (hasRival && Now - _since < options.LeaderPriorityDelay * DeferredDelays)
        {
            return ("a node with a higher priority is about to take over", true);
        }

        // Writes pause during a transfer until the target has caught up, so first show that this takes little time.
        if (!await KeepsUpAsync(group, stopping) || !await IsDependentGroupReadyAsync(stopping))
        {
            return Refused("it has not caught up with the leader");
        }

        return Refused(
            whyNotLead()
                ?? await (
                    _isTied
                        ? balance.MoveAsync(group.Id, leader, runtime.Identity.Node, () =>
                            RequestAsync(leader, view.Term)
                        )
                        : RequestAsync(leader, view.Term)
                )
                ?? ""
        );
    }

    private async Task<(string? Obstacle, bool HasRival)> QueryVotersAsync(
        GroupView view,
        NodeId leader,
        CancellationToken stopping
    )
    {
        NodeId[] voters =
        [
            .. from member in view.Membership.Members.ToArray()
            where member is { IsVoter: true, IsWitness: false } && member.Id != runtime.Identity.Node
            select member.Id,
        ];
        MemberProfile?[] replies = await ContextTasks.WhenAllAsync(
            voters.Select(voter =>
                MemberProfile.QueryAsync(endpoint, voter, group.Id, NodeMaintenance.QueryTimeout, stopping)
            )
        );
        MemberProfile[] profiles = [.. replies.OfType<MemberProfile>()];
        TimeSpan pause = profiles
            .Where(profile => profile.TransferTarget == leader)
            .Select(static profile => profile.Pause)
            .DefaultIfEmpty()
            .Max();
        _pause = pause > TimeSpan.Zero ? (leader, Now + pause) : _pause;
        MemberProfile? ofLeader = Array.IndexOf(voters, leader) is >= 0 and int at ? replies[at] : null;
        _isTied = ofLeader?.Priority == options.LeaderPriority && balance.IsMovable(group.Id);
        _isOutranked =
            ofLeader is not null && !_isTied && !LeaderPlacement.Outranks(options.LeaderPriority, ofLeader.Priority);
        return (
            ofLeader is null ? "the leader did not respond" : null,
            Array.Exists(profiles, other => other.IsContender && other.Priority > options.LeaderPriority)
        );
    }

    private async Task<bool> IsDependentGroupReadyAsync(CancellationToken stopping) =>
        options.DependentGroup is not { } id
        || (
            runtime.Find(id) is { } dependent
            && await dependent.WhyUnfitToLeadAsync() is null
            && await KeepsUpAsync(dependent, stopping)
        );

    private static async Task<bool> KeepsUpAsync(GroupActor follower, CancellationToken stopping)
    {
        try
        {
            await follower.ReadAsync(ReadConsistency.Linearizable, query: null, follower.ElectionTimeout, stopping);
            return true;
        }
        catch (ReadFailedException)
        {
            return false;
        }
    }

    // Not canceled by a shutdown, which must wait for the outcome so that it can transfer leadership back.
    private async Task<string?> RequestAsync(NodeId leader, Term term)
    {
        byte[] body = new byte[sizeof(ulong) + sizeof(int)];
        BinaryPrimitives.WriteUInt64LittleEndian(body, term.Value);
        BinaryPrimitives.WriteInt32LittleEndian(body.AsSpan(sizeof(ulong)), options.LeaderPriority);
        try
        {
            CallReply reply = await endpoint.CallAsync(
                leader,
                CallMethod.ClaimLeadership,
                group.Id,
                body,
                (group.ElectionTimeout * 3) + (group.WriteLock?.Drain?.Timeout ?? TimeSpan.Zero),
                hops: 0,
                CancellationToken.None
            );
            if (reply is { Status: ReplyStatus.Done, Body.IsEmpty: false })
            {
                return Encoding.UTF8.GetString(reply.Body.Span);
            }
        }
        catch (CallException)
        {
            // The transfer may have been started, so it counts toward the backoff.
        }

        _hasClaimed = true;
        if (group.View.Role != Role.Leader)
        {
            return "the leadership transfer failed";
        }

        if (!_isTied)
        {
            runtime.Events?.TookOver(group.Id, leader, options.LeaderPriority);
        }

        return null;
    }
}
