using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The result of creating a named group: <c>outcome u8 · ID u64</c>.</summary>
/// <param name="Outcome">Whether the group was created.</param>
/// <param name="Id">The group that has the name, or zero.</param>
internal readonly record struct GroupCreation(GroupCreationOutcome Outcome, GroupId Id)
{
    internal static GroupCreation Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new WireReader(bytes);
        return new GroupCreation((GroupCreationOutcome)reader.ReadByte(), new GroupId(reader.ReadUInt64()));
    }

    internal byte[] Encode()
    {
        byte[] bytes = new byte[1 + sizeof(ulong)];
        var writer = new WireWriter(bytes);
        writer.Write((byte)Outcome);
        writer.Write(Id.Value);
        return bytes;
    }
}
