using Graft.Consensus;

namespace Graft;

/// <summary>
/// Limits how often this node yields one group to the same preferred node (docs/internals/node.md, L4). The preferred
/// node has a backoff of its own, but loses that state if leading makes the node crash.
/// </summary>
internal sealed class TakeoverBackoff
{
    /// <summary>The factor by which each repeated takeover extends the wait.</summary>
    internal const int Step = 4;

    /// <summary>The longest wait, as a multiple of the priority delay.</summary>
    internal const int Max = 256;

    /// <summary>A backoff is reset after this many priority delays without a repeated takeover.</summary>
    internal const int StableDelays = 30;

    private readonly SortedDictionary<NodeId, (int Factor, Instant Until)> _claimants = [];

    /// <summary>Returns the earliest time at which a node may take over again.</summary>
    internal Instant Until(NodeId claimant) =>
        _claimants.TryGetValue(claimant, out (int Factor, Instant Until) last) ? last.Until : Instant.DistantPast;

    /// <summary>
    /// Records a takeover. The first one adds no wait, so a single restart of the node costs nothing.
    /// </summary>
    internal void Record(NodeId claimant, TimeSpan delay, Instant now)
    {
        bool isRepeated =
            _claimants.TryGetValue(claimant, out (int Factor, Instant Until) last)
            && now < last.Until + (delay * StableDelays);
        int factor = isRepeated ? Math.Min(last.Factor * Step, Max) : 1;
        _claimants[claimant] = (factor, isRepeated ? now + (delay * factor) : now);
    }
}
