using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>The disk space that a survivor needs at its first start after a recovery.</summary>
/// <remarks>
/// A shortage doesn't prevent the recovery: the need is an estimate, the directory may be a copy on another disk, and
/// the node continues as soon as it has the space.
/// </remarks>
/// <param name="Node">The survivor.</param>
/// <param name="NeededBytes">The estimated size of the snapshots that it writes or downloads.</param>
/// <param name="FreeBytes">The free space on its disk.</param>
internal readonly record struct RecoverySpace(NodeId Node, long NeededBytes, long FreeBytes)
{
    internal string? Warning =>
        FreeBytes >= NeededBytes
            ? null
            : $"{Node} may need {(NeededBytes >> 20) + 1} MiB for snapshots when it starts, but its disk has only "
                + $"{FreeBytes >> 20} MiB free. Free some space first, because the node can't serve without them.";

    /// <summary>Assumes that the state has grown as much as the log since the newest snapshot.</summary>
    internal static long EstimateStateBytes(RecoveredGroup group, Snapshot? snapshot)
    {
        LogIndex next = (snapshot?.Last.Index ?? LogIndex.Zero).Next;
        return (snapshot?.Bytes ?? 0)
            + group
                .Sizes.Where(run => run.Last >= next)
                .Sum(run => (long)((run.Last.Value - LogIndex.Max(run.First, next).Value + 1) * run.MeanBytes));
    }
}
