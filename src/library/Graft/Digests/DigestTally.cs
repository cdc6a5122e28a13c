using Graft.Consensus;

namespace Graft;

/// <summary>Collects the state digests that nodes report for the same entries, and compares them.</summary>
/// <remarks>
/// The reports are in the log, so every node sees the same ones. The verdict is local and not part of the replicated
/// state, so two nodes can safely evaluate the reports under different configurations.
/// </remarks>
internal sealed class DigestTally
{
    // Reports arrive within seconds of their entry. A report that is four or more comparisons late is discarded.
    private const int EntriesKept = 4;

    private readonly SortedDictionary<LogIndex, SortedDictionary<NodeId, UInt128>> _reports = new(
        Comparer<LogIndex>.Default
    );

    /// <summary>Records a node's digest of its state after an entry.</summary>
    internal void Add(LogIndex entry, NodeId node, UInt128 digest)
    {
        if (!_reports.TryGetValue(entry, out SortedDictionary<NodeId, UInt128>? reports))
        {
            _reports.Add(entry, reports = []);
            while (_reports.Count > EntriesKept)
            {
                _reports.Remove(_reports.Keys.First());
            }
        }

        // The first report wins: a node that reapplies the entry after a restart adds no information.
        reports.TryAdd(node, digest);
    }

    /// <summary>Compares the digests reported for an entry.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="members">The configuration, which determines the expected reports and the majority.</param>
    /// <param name="self">This node.</param>
    internal DigestVerdict Evaluate(LogIndex entry, Membership members, NodeId self)
    {
        if (!_reports.TryGetValue(entry, out SortedDictionary<NodeId, UInt128>? reports) || reports.Count == 0)
        {
            return DigestVerdict.Open;
        }

        UInt128 first = reports.Values.First();
        if (reports.Values.All(digest => digest == first))
        {
            bool isComplete = true;
            foreach (ref readonly Member member in members.Members)
            {
                isComplete &= member.IsWitness || reports.ContainsKey(member.Id);
            }

            return isComplete ? DigestVerdict.Agree : DigestVerdict.Open;
        }

        return MajorityOf(reports, members) is not { } majority ? DigestVerdict.Differ
            : reports.TryGetValue(self, out UInt128 own) && own != majority ? DigestVerdict.OursIsWrong
            : DigestVerdict.AnothersIsWrong;
    }

    /// <summary>Returns the nodes whose state matches that of a majority of voters.</summary>
    internal IReadOnlyList<NodeId> MajorityAt(LogIndex entry, Membership members) =>
        MajorityOf(_reports[entry], members) is { } majority
            ? [.. _reports[entry].Where(report => report.Value == majority).Select(static report => report.Key)]
            : [];

    /// <summary>Discards all reports, because they refer to a state that this node no longer has.</summary>
    internal void Clear() => _reports.Clear();

    /// <summary>Returns a human-readable list of the digest that each node reported.</summary>
    internal string Describe(LogIndex entry) =>
        string.Join(
            "; ",
            _reports[entry]
                .GroupBy(static report => report.Value)
                .Select(static group =>
                    $"{string.Join(", ", group.Select(static report => report.Key))} "
                    + $"{(group.Count() == 1 ? "has" : "have")} {group.Key:x32}"
                )
        );

    // Witnesses count as voters although they never report, so that a majority here is also a commit quorum.
    private static UInt128? MajorityOf(SortedDictionary<NodeId, UInt128> reports, Membership members)
    {
        foreach (UInt128 digest in reports.Values.Distinct())
        {
            if (IsMajority(members.IncomingVoters) && (!members.IsJoint || IsMajority(members.OutgoingVoters)))
            {
                return digest;
            }

            bool IsMajority(ReadOnlySpan<NodeId> voters)
            {
                int count = 0;
                foreach (NodeId voter in voters)
                {
                    count += reports.TryGetValue(voter, out UInt128 reported) && reported == digest ? 1 : 0;
                }

                return count > voters.Length / 2;
            }
        }

        return null;
    }
}
