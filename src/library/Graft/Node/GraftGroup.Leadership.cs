using Graft.Consensus;

namespace Graft;

/// <content>The tokens and timings that guard leader-only work.</content>
public sealed partial class GraftGroup
{
    /// <summary>
    /// Gets a token that is canceled as soon as this node stops being the leader. If the node is not the leader, the
    /// token is already canceled.
    /// </summary>
    /// <remarks>
    /// Pass the token to work that only the leader may do. The token is canceled when the node loses contact with a
    /// quorum or asks another node to take over. Unless this process is paused, that happens before another node gets a
    /// token. If a quorum responds again or the transfer fails, this property returns a new token. A newly elected
    /// leader gets a token one round trip after the election. Only then does <see cref="IsLeader"/> become true and
    /// <see cref="LeadAsync"/> complete.
    /// </remarks>
    public CancellationToken Leadership => _actor.LeadershipToken;

    /// <summary>
    /// Like <see cref="IsLeader"/>, but stays true until the node steps down, although another node may lead by then.
    /// </summary>
    internal bool IsElected => _actor.IsElected;

    /// <summary>
    /// Returns the timings needed to maintain a custom leadership lease: how long this node has not heard from another
    /// leader, and how long a voter refuses to elect another node after hearing from a leader (the shortest such time
    /// of any node).
    /// </summary>
    /// <exception cref="RejectedException">The node has stopped, or the group was deleted.</exception>
    internal Task<(TimeSpan Leader, TimeSpan Promised)> AskSilenceAsync() => _actor.AskSilenceAsync();

    /// <inheritdoc cref="GroupActor.IsMemberHaltedAsync"/>
    internal Task<bool> IsMemberHaltedAsync(NodeId member) => _actor.IsMemberHaltedAsync(member);

    /// <summary>Waits until this node is the leader.</summary>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>
    /// The current <see cref="Leadership"/> token, which is canceled as soon as the node stops being the leader.
    /// </returns>
    /// <exception cref="RejectedException">The node has stopped, or the group was deleted.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public Task<CancellationToken> LeadAsync(CancellationToken cancellation = default) =>
        _actor.LeadAsync(cancellation);

    /// <summary>
    /// Gets a token that is canceled as soon as this node loses contact with a quorum. While the node has no contact,
    /// the token is already canceled.
    /// </summary>
    /// <remarks>
    /// A node is in contact while leading or following a leader. A leader steps down if a quorum has not responded for
    /// one election timeout, and a follower abandons the leader after 1.5 election timeouts of silence. So the token is
    /// canceled within 1.5 election timeouts if the node is partitioned alone, and within three if the node is
    /// partitioned together with the leader. Once contact is restored, this property returns a new token.
    /// </remarks>
    public CancellationToken InTouch => _actor.TouchToken;

    /// <inheritdoc cref="GroupActor.LinkLeadership"/>
    internal CancellationTokenSource LinkLeadership(CancellationToken leading, CancellationToken other) =>
        _actor.LinkLeadership(leading, other);
}
