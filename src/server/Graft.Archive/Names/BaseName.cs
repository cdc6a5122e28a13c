using Graft.Consensus;
using Graft.Network;

namespace Graft.Archive;

/// <summary>
/// Identifies a base snapshot, which is one upload of a snapshot. Two nodes may upload the same snapshot with different
/// file contents.
/// </summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The cluster's epoch.</param>
/// <param name="Last">The last entry that the snapshot covers.</param>
/// <param name="Time">The latest timestamp among the snapshot's last entries, or else its log time.</param>
/// <param name="Upload">A partly random id, so that the parts of two uploads never mix.</param>
internal sealed record BaseName(
    ClusterId Cluster,
    GroupId Group,
    Epoch Epoch,
    EntryId Last,
    DateTimeOffset Time,
    ulong Upload
)
{
    /// <summary>Creates a name with a new random upload id.</summary>
    internal static BaseName Create(ClusterId cluster, GroupId group, Epoch epoch, EntryId last, DateTimeOffset time)
    {
        Span<byte> random = stackalloc byte[sizeof(ulong)];
        Entropy.Fill(random);
        return new(cluster, group, epoch, last, time, BitConverter.ToUInt64(random));
    }

    /// <summary>Returns the name prefix shared by all parts of this base snapshot.</summary>
    public override string ToString() =>
        $"{ObjectName.OfGroup(Cluster, Group)}{NameText.Of(Epoch.Value)}/{NameText.Base}/"
        + $"{NameText.Of(Last.Index.Value)}-{NameText.Of(Last.Term.Value)}-{NameText.Of(Time)}-{NameText.Of(Upload)}";
}
