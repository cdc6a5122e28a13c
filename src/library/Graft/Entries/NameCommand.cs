using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Creates or deletes a named group.</summary>
/// <remarks>
/// <code>
/// action u8 · ID u64 · for Allocate: start u32 · limit u32 · for Create and Allocate: the group
/// </code>
/// </remarks>
/// <param name="Action">What to do.</param>
/// <param name="Id">The group. For a creation, the last ID that the sender knew to be assigned.</param>
/// <param name="Group">The group to create, still without an ID and a time.</param>
internal sealed record NameCommand(NameAction Action, GroupId Id, NamedGroup? Group = null)
{
    /// <summary>Releases before 0.5.0 halt at an entry of this form.</summary>
    internal const WriteForm Form = WriteCall.NameForm;

    /// <summary>The parameters of a creation. Only <see cref="NameAction.Allocate"/> stores them.</summary>
    internal NameAllocation Allocation { get; init; } = NameAllocation.Legacy;

    /// <returns>Null if the input is malformed.</returns>
    internal static NameCommand? TryRead(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        (var action, var id) = ((NameAction)reader.ReadByte(), new GroupId(reader.ReadUInt64()));
        NameAllocation allocation =
            action == NameAction.Allocate ? new(reader.ReadUInt32(), reader.ReadUInt32()) : NameAllocation.Legacy;
        NamedGroup? group = action is NameAction.Create or NameAction.Allocate ? NamedGroup.TryRead(ref reader) : null;
        bool isValid =
            group is not null
            || (action is >= NameAction.Delete and <= NameAction.Release && GroupNames.IsAssigned(id));
        return isValid && reader.Remaining == 0 ? new NameCommand(action, id, group) { Allocation = allocation } : null;
    }

    internal byte[] Encode()
    {
        bool hasAllocation = Action == NameAction.Allocate;
        byte[] bytes = new byte[1 + sizeof(ulong) + (hasAllocation ? 2 * sizeof(uint) : 0) + (Group?.Size ?? 0)];
        var writer = new WireWriter(bytes);
        writer.Write((byte)Action);
        writer.Write(Id.Value);
        if (hasAllocation)
        {
            writer.Write(Allocation.Start);
            writer.Write(Allocation.CountMax);
        }

        Group?.Write(ref writer);
        return bytes;
    }

    public override string ToString() =>
        Action switch
        {
            NameAction.Create or NameAction.Allocate => $"create a group named {Group!.Name}",
            NameAction.Delete => $"delete {Id}",
            NameAction.DeleteAndHold => $"delete {Id} and hold its name",
            _ => $"release the name of {Id}",
        };
}
