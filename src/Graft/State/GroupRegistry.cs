using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// The cluster's other groups and their initial members. Replicated, so that each group is bootstrapped once and
/// identically on all nodes.
/// </summary>
/// <remarks>
/// A deleted group stays as a tombstone without members. A node that was offline must learn of the deletion, and would
/// mistake a new group with the same ID for the old one.
/// </remarks>
internal sealed class GroupRegistry
{
    /// <summary>
    /// The maximum number of live groups, far more than a node can serve. Further creations are rejected.
    /// </summary>
    internal const int RowsMax = 65_536;

    /// <summary>
    /// The maximum number of groups including deleted ones, each of which permanently adds a few bytes to every
    /// snapshot.
    /// </summary>
    internal const int IdsMax = 1 << 20;

    private const int RowHeaderSize = 10;

    /// <summary>The default group, whose log lists the other groups.</summary>
    internal static readonly GroupId First = new(1);

    private readonly SortedDictionary<GroupId, Membership> _groups = [];
    private int _deleted;

    /// <summary>The initial members of each group. Empty if the group was deleted.</summary>
    internal IReadOnlyDictionary<GroupId, Membership> Groups => _groups;

    internal int Size => 4 + _groups.Sum(static row => RowHeaderSize + MembershipCodec.GetSize(row.Value));

    /// <summary>Encodes the command that creates a group: <c>group u64 · MembershipCodec</c>.</summary>
    internal static byte[] Encode(GroupId group, Membership members)
    {
        byte[] bytes = new byte[8 + MembershipCodec.GetSize(members)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, group.Value);
        MembershipCodec.Write(members, bytes.AsSpan(8));
        return bytes;
    }

    /// <summary>Encodes the command that deletes a group. The command consists of the group's ID.</summary>
    internal static byte[] Encode(GroupId group)
    {
        byte[] bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, group.Value);
        return bytes;
    }

    /// <summary>Records a group unless the ID already exists; the first creation wins.</summary>
    /// <returns>
    /// False if the command is invalid or a limit is reached. The members are empty if the group was deleted.
    /// </returns>
    internal bool TryRecord(ReadOnlySpan<byte> command, out GroupId group, [NotNullWhen(true)] out Membership? members)
    {
        (group, members) = (default, null);
        if (command.Length < 8 || !TryReadMembers(command[8..], out Membership read))
        {
            return false;
        }

        group = new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(command));
        if (_groups.TryGetValue(group, out members))
        {
            return true;
        }

        if (group == First)
        {
            // Registering the default group would allow deleting that group, and with it this registry.
            return false;
        }

        if (_groups.Count - _deleted >= RowsMax || _groups.Count >= IdsMax)
        {
            return false;
        }

        _groups.Add(group, members = read);
        return true;
    }

    /// <summary>Marks a group as deleted. Idempotent.</summary>
    /// <returns>False if the command is invalid or the group never existed.</returns>
    internal bool TryDelete(ReadOnlySpan<byte> command, out GroupId group)
    {
        group =
            command.Length == sizeof(ulong) ? new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(command)) : default;
        if (command.Length != sizeof(ulong) || !_groups.TryGetValue(group, out Membership? members))
        {
            return false;
        }

        _deleted += members.Members.IsEmpty ? 0 : 1;
        _groups[group] = Membership.Empty;
        return true;
    }

    /// <summary>
    /// Makes the given groups the live ones, with new initial members, and marks all other groups as deleted.
    /// </summary>
    internal void Replace(IEnumerable<GroupId> live, Membership members)
    {
        foreach (GroupId group in _groups.Keys.ToArray())
        {
            _groups[group] = Membership.Empty;
        }

        foreach (GroupId group in live)
        {
            _groups[group] = members;
        }

        _deleted = _groups.Values.Count(static each => each.Members.IsEmpty);
    }

    /// <summary>Restores a previously recorded group.</summary>
    internal bool TryPut(GroupId group, ReadOnlySpan<byte> members)
    {
        bool isRead = TryReadMembers(members, out Membership read, mayBeEmpty: true) && _groups.TryAdd(group, read);
        _deleted += isRead && read.Members.IsEmpty ? 1 : 0;
        return isRead;
    }

    internal byte[]? RowOf(GroupId group) =>
        _groups.TryGetValue(group, out Membership? members) ? Encode(group, members)[8..] : null;

    internal void Write(Span<byte> into)
    {
        BinaryPrimitives.WriteInt32LittleEndian(into, _groups.Count);
        into = into[4..];
        foreach ((GroupId group, Membership members) in _groups)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into, group.Value);
            int length = MembershipCodec.Write(members, into[RowHeaderSize..]);
            BinaryPrimitives.WriteUInt16LittleEndian(into[8..], (ushort)length);
            into = into[(RowHeaderSize + length)..];
        }
    }

    /// <summary>Replaces the contents with the output of <see cref="Write"/>. Never throws.</summary>
    internal bool TryRead(ReadOnlySpan<byte> bytes)
    {
        Clear();
        if (bytes.Length < 4)
        {
            return false;
        }

        int count = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        bytes = bytes[4..];
        for (int i = 0; i < count; i++)
        {
            int length =
                bytes.Length < RowHeaderSize
                    ? int.MaxValue
                    : RowHeaderSize + BinaryPrimitives.ReadUInt16LittleEndian(bytes[8..]);
            if (
                bytes.Length < length
                || !TryPut(new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(bytes)), bytes[RowHeaderSize..length])
            )
            {
                Clear();
                return false;
            }

            bytes = bytes[length..];
        }

        return bytes.IsEmpty && count >= 0;
    }

    private void Clear()
    {
        _groups.Clear();
        _deleted = 0;
    }

    private static bool TryReadMembers(ReadOnlySpan<byte> bytes, out Membership members, bool mayBeEmpty = false) =>
        MembershipCodec.TryRead(bytes, out members, out _)
        && (members.IncomingVoters.Length > 0 || (mayBeEmpty && members.Members.IsEmpty))
        && !members.IsJoint;
}
