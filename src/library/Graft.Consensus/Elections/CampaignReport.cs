using System.Collections.Immutable;

namespace Graft.Consensus;

/// <summary>
/// The replies to a node's last campaign: which voters granted their vote, and why the others rejected the request.
/// </summary>
public sealed class CampaignReport
{
    private readonly SortedDictionary<NodeId, MessageReason> _replies = [];

    internal CampaignReport(Instant at, Term term)
    {
        At = at;
        Term = term;
    }

    /// <summary>When the campaign started.</summary>
    public Instant At { get; }

    /// <summary>The term that the node campaigned for.</summary>
    public Term Term { get; }

    /// <summary>
    /// The replies, ordered by voter ID. <see cref="MessageReason.None"/> means that the vote was granted.
    /// </summary>
    public ImmutableArray<(NodeId Voter, MessageReason Reason)> Answers =>
        [.. _replies.Select(reply => (reply.Key, reply.Value))];

    internal void Record(in Message reply) => _replies.TryAdd(reply.From, reply.Reason);
}
