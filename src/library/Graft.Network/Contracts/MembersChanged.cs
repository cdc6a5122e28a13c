using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft;

/// <summary>The result of a membership change whose final, non-joint configuration is committed.</summary>
/// <param name="Index">The log index of the new configuration.</param>
/// <param name="Told">The removed nodes that have acknowledged their removal.</param>
public sealed record MembersChanged(LogIndex Index, ImmutableArray<NodeId> Told);
