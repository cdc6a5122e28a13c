using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// The values that an intact header must contain (S4 in docs/internals/snapshot-format.md). A null value matches
/// anything.
/// </summary>
internal sealed record SnapshotExpectation(
    ClusterId? Cluster,
    GroupId? Group,
    EntryId? Last,
    Snapshot? Announced = null
)
{
    public static SnapshotExpectation Anything { get; } = new(null, null, null);

    public SnapshotFault? Check(SnapshotHeader header)
    {
        if (Cluster is { } cluster && cluster != header.Cluster)
        {
            return new SnapshotFault(
                SnapshotValidity.OtherCluster,
                SnapshotFormat.ClusterOffset,
                $"cluster {cluster}",
                $"cluster {header.Cluster}"
            );
        }

        if (Group is { } group && group != header.Group)
        {
            return Damaged(SnapshotFormat.GroupOffset, $"group {group}", $"group {header.Group}");
        }

        if (Last is { } last && last != header.Snapshot.Last)
        {
            return Damaged(SnapshotFormat.LastOffset, $"last entry {last}", $"last entry {header.Snapshot.Last}");
        }

        if (Announced is null)
        {
            return null;
        }

        if (Announced.MembershipIndex != header.Snapshot.MembershipIndex)
        {
            return Damaged(
                SnapshotFormat.MembershipIndexOffset,
                $"configuration index {Announced.MembershipIndex}",
                $"configuration index {header.Snapshot.MembershipIndex}"
            );
        }

        return Announced.Membership.Equals(header.Snapshot.Membership)
            ? null
            : Damaged(
                SnapshotFormat.MembershipOffset,
                $"the configuration {Announced.Membership}",
                $"the configuration {header.Snapshot.Membership}"
            );
    }

    private static SnapshotFault Damaged(long offset, string expected, string found) =>
        new(SnapshotValidity.Damaged, offset, expected, found);
}
