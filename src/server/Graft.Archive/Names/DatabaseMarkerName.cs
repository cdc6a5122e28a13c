using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Archive;

/// <summary>The name of the object that records the creation or the drop of a named database.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="NameHash">The hash of the database's name. A creation's marker contains the name itself.</param>
/// <param name="Group">The database's group.</param>
/// <param name="Epoch">The cluster's epoch when the marker was written.</param>
/// <param name="IsDrop">Whether the marker records the drop.</param>
/// <param name="Time">The time of the creation, or the time at which the drop was recorded.</param>
/// <param name="Number">
/// For a drop, the number of the next <see cref="DayName"/>, or zero once the database is erased. For a creation, a
/// number that distinguishes its copies.
/// </param>
internal sealed record DatabaseMarkerName(
    ClusterId Cluster,
    ulong NameHash,
    GroupId Group,
    Epoch Epoch,
    bool IsDrop,
    DateTimeOffset Time,
    ulong Number
) : ObjectName(Cluster)
{
    internal static ulong HashOf(string database) =>
        BinaryPrimitives.ReadUInt64BigEndian(
            SHA256.HashData(Encoding.UTF8.GetBytes(DatabaseNames.Normalize(database)))
        );

    /// <summary>Returns the name prefix of the markers of one name, or of all markers.</summary>
    internal static string PrefixOf(ClusterId cluster, ulong? hash) =>
        $"{OfCluster(cluster)}{NameText.Databases}/{(hash is { } known ? $"{NameText.Of(known)}/" : "")}";

    /// <summary>Returns the marker that replaces this drop's marker, and reveals nothing about the name.</summary>
    /// <remarks>Release 0.6.0 reads it as a drop that has expired.</remarks>
    internal DatabaseMarkerName AsErasure() => this with { NameHash = 0, Number = 0 };

    public override string ToString() =>
        $"{PrefixOf(Cluster, NameHash)}{NameText.Of(Group.Value)}-{NameText.Of(Epoch.Value)}-"
        + $"{(IsDrop ? NameText.Dropped : NameText.Created)}-{NameText.Of(Time)}-{NameText.Of(Number)}";
}
