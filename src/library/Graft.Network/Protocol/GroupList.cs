using System.Buffers.Binary;
using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>Encodes the response to <see cref="CallMethod.ListGroups"/>: group ids, 8 bytes each.</summary>
internal static class GroupList
{
    /// <summary>Serializes the group ids to their wire format.</summary>
    public static byte[] Encode(IReadOnlyCollection<GroupId> groups)
    {
        ArgumentNullException.ThrowIfNull(groups);
        byte[] body = new byte[groups.Count * sizeof(ulong)];
        int at = 0;
        foreach (GroupId group in groups)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(at), group.Value);
            at += sizeof(ulong);
        }

        return body;
    }

    /// <summary>Parses the output of <see cref="Encode"/>. Never throws.</summary>
    /// <returns>Null if the input is malformed.</returns>
    public static ImmutableArray<GroupId>? TryRead(ReadOnlySpan<byte> body)
    {
        if (body.Length % sizeof(ulong) != 0)
        {
            return null;
        }

        ImmutableArray<GroupId>.Builder groups = ImmutableArray.CreateBuilder<GroupId>(body.Length / sizeof(ulong));
        for (int at = 0; at < body.Length; at += sizeof(ulong))
        {
            groups.Add(new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(body[at..])));
        }

        return groups.MoveToImmutable();
    }
}
