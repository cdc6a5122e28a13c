using System.Buffers.Binary;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// A native client's request to create or drop a database. It is safe to repeat. The response is one byte: 1 on
/// success, and 0 if another request has created or dropped the database.
/// </summary>
/// <param name="Operation">The operation.</param>
/// <param name="Name">The database's name.</param>
/// <param name="Request">The ID by which a retry recognizes its own creation.</param>
/// <param name="Group">The group to drop, so that a retry can't drop a later database of the same name.</param>
internal sealed record DatabaseCall(DatabaseOperation Operation, string Name, Guid Request, ulong Group)
{
    private const int GroupOffset = 1 + 16;
    private const int NameOffset = GroupOffset + sizeof(ulong);

    internal static DatabaseCall? TryRead(ReadOnlySpan<byte> body) =>
        body.Length < NameOffset || body[0] > (byte)DatabaseOperation.Drop
            ? null
            : new DatabaseCall(
                (DatabaseOperation)body[0],
                Encoding.UTF8.GetString(body[NameOffset..]),
                new Guid(body[1..GroupOffset]),
                BinaryPrimitives.ReadUInt64LittleEndian(body[GroupOffset..])
            );

    internal byte[] Encode()
    {
        Span<byte> group = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(group, Group);
        return [(byte)Operation, .. Request.ToByteArray(), .. group, .. Encoding.UTF8.GetBytes(Name)];
    }
}
