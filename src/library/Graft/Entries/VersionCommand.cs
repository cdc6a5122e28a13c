using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft;

/// <summary>The command that activates a state machine version: <c>version i32 · configuration index u64</c>.</summary>
/// <param name="Version">The version to activate.</param>
/// <param name="Configuration">The index of the configuration whose members all support the version.</param>
internal readonly record struct VersionCommand(int Version, LogIndex Configuration)
{
    /// <summary>The form of the entry. Only a leader creates it, so the wire protocol doesn't accept it.</summary>
    internal const WriteForm Form = (WriteForm)12;

    private const int Size = sizeof(int) + sizeof(ulong);

    /// <summary>Parses the output of <see cref="Encode"/>. Returns null if the input is malformed.</summary>
    internal static VersionCommand? TryRead(ReadOnlySpan<byte> bytes) =>
        bytes.Length == Size
            ? new VersionCommand(
                BinaryPrimitives.ReadInt32LittleEndian(bytes),
                new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes[sizeof(int)..]))
            )
            : null;

    internal byte[] Encode()
    {
        byte[] bytes = new byte[Size];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Version);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(sizeof(int)), Configuration.Value);
        return bytes;
    }
}
