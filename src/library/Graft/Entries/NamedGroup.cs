using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>The registration of a group that was created by name.</summary>
/// <remarks>
/// <code>
/// ID u64 · request, 16 bytes · creation time i64 · held u8 · name, settings and members, each after a length u16
/// </code>
/// </remarks>
/// <param name="Id">The ID that the cluster assigned.</param>
/// <param name="Name">The name, as its creator spelled it.</param>
/// <param name="Request">Lets a retry recognize its own creation.</param>
/// <param name="Settings">The host's initial settings for the group.</param>
internal sealed record NamedGroup(GroupId Id, string Name, Guid Request, ReadOnlyMemory<byte> Settings)
{
    internal const int SettingsBytesMax = 4096;

    private const int RequestSize = 16;

    /// <summary>The leader's time at the creation.</summary>
    internal DateTimeOffset CreatedAt { get; init; }

    /// <summary>Whether the group was deleted, but a member may still serve it, so the name isn't free yet.</summary>
    internal bool IsHeld { get; init; }

    /// <summary>The initial members.</summary>
    internal Membership Members { get; init; } = Membership.Empty;

    internal int Size =>
        8 + RequestSize + 8 + 1 + (3 * 2) + Name.Length + Settings.Length + MembershipCodec.GetSize(Members);

    /// <returns>Null if the input is malformed.</returns>
    internal static NamedGroup? TryRead(ref WireReader reader)
    {
        var id = new GroupId(reader.ReadUInt64());
        ReadOnlySpan<byte> request = reader.ReadBytes(RequestSize);
        (ulong ticks, byte held) = (reader.ReadUInt64(), reader.ReadByte());
        string name = Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadUInt16()));
        ReadOnlySpan<byte> settings = reader.ReadBytes(reader.ReadUInt16());
        return
            MembershipCodec.TryRead(reader.ReadBytes(reader.ReadUInt16()), out Membership members, out _)
            && members is { IsJoint: false, IncomingVoters.IsEmpty: false }
            && GroupNames.IsValid(name)
            && settings.Length <= SettingsBytesMax
            && ticks <= (ulong)DateTimeOffset.MaxValue.UtcTicks
            ? new NamedGroup(id, name, new Guid(request), settings.ToArray())
            {
                CreatedAt = new DateTimeOffset((long)ticks, TimeSpan.Zero),
                IsHeld = held != 0,
                Members = members,
            }
            : null;
    }

    internal void Write(ref WireWriter writer)
    {
        writer.Write(Id.Value);
        writer.Write(Request.ToByteArray());
        writer.Write((ulong)CreatedAt.UtcTicks);
        writer.Write(IsHeld ? (byte)1 : (byte)0);
        writer.Write((ushort)Name.Length);
        writer.Write(Encoding.ASCII.GetBytes(Name));
        writer.Write((ushort)Settings.Length);
        writer.Write(Settings.Span);
        int size = MembershipCodec.GetSize(Members);
        writer.Write((ushort)size);
        MembershipCodec.Write(Members, writer.Skip(size));
    }
}
