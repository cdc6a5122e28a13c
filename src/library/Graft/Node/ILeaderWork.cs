using Graft.Consensus;

namespace Graft;

/// <summary>Work that runs on a group's leader, and that only some nodes' applications may register.</summary>
internal interface ILeaderWork
{
    GroupId Group { get; }

    /// <summary>Returns whether this node has work that another node lacks, and whether the reverse is true.</summary>
    /// <exception cref="GraftException">The other node's work can't be read now.</exception>
    Task<(bool HasExtra, bool LacksSome)> CompareAsync(NodeId other, CancellationToken cancellation);
}
