using Graft.Consensus;

namespace Graft;

/// <summary>Links two writes, of which the second is appended to the log only after the first.</summary>
/// <remarks>
/// Both are appended in the same term, and a leader never removes its own entries. The second can therefore be
/// committed only if the first is (the Log Matching property, thesis §3.5). Effects replication ignores this link.
/// </remarks>
internal sealed class WritePair
{
    /// <summary>The term in which the first write was appended, or zero. Only the group's actor uses this.</summary>
    internal Term Term { get; set; }
}
