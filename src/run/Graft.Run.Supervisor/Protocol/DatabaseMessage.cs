using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>The body of a <see cref="SupervisorMessage.Database"/> message.</summary>
/// <param name="PageSize">The page size of the following messages, or 0 if the file is still empty.</param>
/// <param name="Ownership">The main file's mode and owner.</param>
/// <param name="Name">The database's path in the replicated tree.</param>
internal readonly record struct DatabaseMessage(int PageSize, FileOwnership Ownership, ReadOnlyMemory<byte> Name)
{
    private const int NameAt = 16;

    internal static DatabaseMessage Read(ReadOnlySpan<byte> body) =>
        new(
            BinaryPrimitives.ReadInt32LittleEndian(body),
            new FileOwnership(
                BinaryPrimitives.ReadUInt32LittleEndian(body[4..]),
                BinaryPrimitives.ReadUInt32LittleEndian(body[8..]),
                BinaryPrimitives.ReadUInt32LittleEndian(body[12..])
            ),
            body[NameAt..].ToArray()
        );

    internal byte[] Encode()
    {
        byte[] body = new byte[NameAt + Name.Length];
        BinaryPrimitives.WriteInt32LittleEndian(body, PageSize);
        BinaryPrimitives.WriteUInt32LittleEndian(body.AsSpan(4), Ownership.Mode);
        BinaryPrimitives.WriteUInt32LittleEndian(body.AsSpan(8), Ownership.User);
        BinaryPrimitives.WriteUInt32LittleEndian(body.AsSpan(12), Ownership.Group);
        Name.Span.CopyTo(body.AsSpan(NameAt));
        return body;
    }
}
