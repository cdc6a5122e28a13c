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

    /// <summary>The initial members of each group without a name. Empty if the group was deleted.</summary>
    internal IReadOnlyDictionary<GroupId, Membership> Groups => _groups;

    internal GroupNameTable Names { get; private set; } = GroupNameTable.Empty;

    /// <inheritdoc cref="GroupNameTable.All"/>
    internal IReadOnlyCollection<NamedGroup> Named => Names.All;

    /// <summary>The groups that exist, with or without a name.</summary>
    internal IEnumerable<GroupId> Live =>
        _groups.Keys.Where(id => !IsDeleted(id)).Concat(Names.Live.Select(static group => group.Id));

    internal int Size => 4 + Names.Size + _groups.Sum(static row => RowHeaderSize + MembershipCodec.GetSize(row.Value));

    internal bool IsDeleted(GroupId group) =>
        _groups.GetValueOrDefault(group) is { Members.IsEmpty: true } || Names.IsDeleted(group);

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

        if (Names.IsUsed(group) || _groups.Count - _deleted >= RowsMax || _groups.Count >= IdsMax)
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

    /// <summary>Applies a <see cref="NameCommand"/>.</summary>
    /// <returns>False if the command is invalid.</returns>
    internal bool TryChangeNames(ReadOnlySpan<byte> command, long wallTicks, out GroupCreation? creation)
    {
        creation = null;
        switch (NameCommand.TryRead(command))
        {
            case { Group: { } group } create:
                long ticksMax = (DateTimeOffset.MaxValue - DateTimeOffset.UnixEpoch).Ticks;
                group = group with
                {
                    CreatedAt = DateTimeOffset.UnixEpoch.AddTicks(Math.Clamp(wallTicks, 0, ticksMax)),
                };
                (Names, creation) = Names.Create(group, create.Id, create.Allocation, _groups.ContainsKey);
                return true;
            case { Action: NameAction.Release } release:
                Names = Names.Release(release.Id);
                return true;
            case { } delete when !_groups.ContainsKey(delete.Id):
                Names = Names.Delete(delete.Id, holdsName: delete.Action == NameAction.DeleteAndHold);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Applies any entry of the default group, for a reader that runs no state machine.</summary>
    internal void Replay(in EntryEnvelope envelope, ReadOnlySpan<byte> command) =>
        _ = envelope.Form switch
        {
            WriteForm.CreateGroup => TryRecord(command, out _, out _),
            WriteForm.DeleteGroup => TryDelete(command, out _),
            NameCommand.Form => TryChangeNames(command, envelope.WallTicks, out _),
            _ => false,
        };

    /// <summary>
    /// Makes the given groups the live ones, with new initial members, and marks all other groups as deleted.
    /// </summary>
    internal void Replace(IEnumerable<GroupId> live, Membership members)
    {
        foreach (GroupId group in _groups.Keys.ToArray())
        {
            _groups[group] = Membership.Empty;
        }

        GroupId[] kept = [.. live];
        foreach (GroupId group in Names.Live.Select(static named => named.Id).Except(kept))
        {
            Names = Names.Delete(group, holdsName: false);
        }

        Names = Names.WithMembers(members);
        foreach (GroupId group in kept.Where(id => !Names.IsUsed(id)))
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

    /// <summary>Restores the named groups.</summary>
    internal bool TryPutNames(ReadOnlySpan<byte> bytes)
    {
        GroupNameTable? names = GroupNameTable.TryRead(bytes);
        Names = names ?? GroupNameTable.Empty;
        return names is not null;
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

        Names.Encode().CopyTo(into);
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

        return count >= 0 && TryPutNames(bytes);
    }

    private void Clear()
    {
        _groups.Clear();
        _deleted = 0;
        Names = GroupNameTable.Empty;
    }

    private static bool TryReadMembers(ReadOnlySpan<byte> bytes, out Membership members, bool mayBeEmpty = false) =>
        MembershipCodec.TryRead(bytes, out members, out _)
        && (members.IncomingVoters.Length > 0 || (mayBeEmpty && members.Members.IsEmpty))
        && !members.IsJoint;
}
