using System.Globalization;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Checks that the members' state machines return the same results for the same entries.</summary>
internal static class ResultRules
{
    /// <summary>The incarnation of a node that compares results.</summary>
    internal static readonly Fact Incarnation = new("results-incarnation");

    /// <summary>One <see cref="ResultDifference"/> for each peer that differed, separated by spaces.</summary>
    internal static readonly Fact Differences = new("results-differ");

    // This must not block restarts, because the remedy is to deploy corrected code.
    internal static readonly ConditionKind Results = new(
        "results-differ",
        HealthQuestion.Write,
        "Two nodes that run the same build of an application returned different results for the same log entries. "
            + "All nodes keep serving.",
        "[Make the state machine deterministic](../reference/embedded-nodes.md#result-comparison), and replace the "
            + "diverged node."
    );

    internal static readonly RuleSet Rules = new(Evaluate, [Results]);

    private static IEnumerable<Condition> Evaluate(ClusterFacts facts)
    {
        HashSet<(NodeId, NodeId)> reported = [];
        foreach ((MemberFacts member, NodeVitals vitals) in facts.Reports)
        {
            foreach (string text in Differences.Text(vitals)?.Split(' ') ?? [])
            {
                // A restart of either node clears the difference.
                if (
                    ResultDifference.TryParse(text) is { } found
                    && facts.Find(found.Peer) is { } peer
                    && Incarnation.Number(peer.Vitals) == found.Incarnation.Value
                    && !reported.Contains((peer.Id, member.Id))
                )
                {
                    reported.Add((member.Id, peer.Id));
                    yield return Results.Failing(
                        $"{member.Name} and {peer.Name} returned different results for {found.DescribeEntries()}",
                        "their states may have diverged. Make Apply deterministic, make Save and Load cover the whole "
                            + "state, and replace the node that differs from the others. If results are meant to "
                            + "differ, set CompareResults to false",
                        "graft help embedded-nodes"
                    );
                }
            }
        }
    }
}

/// <summary>A range of a group's entries for which a peer returned other results than the reporting node.</summary>
/// <param name="Peer">The peer.</param>
/// <param name="Incarnation">The peer's incarnation that returned the results.</param>
/// <param name="Group">The group.</param>
/// <param name="First">The first entry of the range.</param>
/// <param name="Last">The last entry of the range.</param>
internal sealed record ResultDifference(
    NodeId Peer,
    Incarnation Incarnation,
    GroupId Group,
    LogIndex First,
    LogIndex Last
)
{
    /// <summary>The number of other groups in which the peer's results differed too.</summary>
    internal int OtherGroups { get; init; }

    /// <summary>Parses the output of <see cref="Encode"/>. Ignores extra fields; returns null if malformed.</summary>
    internal static ResultDifference? TryParse(string text) =>
        Array.ConvertAll(text.Split(','), ParseField)
            is [{ } peer, { } incarnation and <= uint.MaxValue, { } group, { } first, { } last, { } others, ..]
            ? new(new(peer), new((uint)incarnation), new(group), new(first), new(last))
            {
                OtherGroups = int.CreateSaturating(others),
            }
            : null;

    internal string Encode() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Peer.Value},{Incarnation.Value},{Group.Value},{First.Value},{Last.Value},{OtherGroups}"
        );

    internal string DescribeEntries() =>
        (First == Last ? $"entry {First}" : $"entries {First} to {Last}")
        + $" of group {Group}"
        + (OtherGroups > 0 ? $", and in {Words.Count(OtherGroups, "other group")}" : "");

    private static ulong? ParseField(string field) =>
        ulong.TryParse(field, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}
