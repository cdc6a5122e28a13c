using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>The header of an effects image, which the raw pages follow (docs/internals/sqlite-effects.md).</summary>
/// <param name="PageCount">The number of pages.</param>
/// <param name="Checksum">The sum of the page hashes.</param>
/// <param name="Last">The last execution that the pages include.</param>
/// <param name="IsDamaged">Whether the structural check found damage in the database.</param>
internal readonly record struct EffectsImageHeader(uint PageCount, ulong Checksum, ExecutionId Last, bool IsDamaged)
{
    internal const int Bytes = 28 + ExecutionTag.Bytes;

    private const ushort Version = 1;
    private const ushort Damaged = 1;

    /// <summary>The first bytes of every effects image. A statement image starts like any SQLite file.</summary>
    internal static ReadOnlySpan<byte> Magic => "GRAFTSQE"u8;

    /// <summary>Decodes a header of <see cref="Bytes"/> bytes that starts with <see cref="Magic"/>.</summary>
    /// <exception cref="InvalidDataException">The image has an unknown format.</exception>
    internal static EffectsImageHeader Read(ReadOnlySpan<byte> header)
    {
        ushort version = BinaryPrimitives.ReadUInt16LittleEndian(header[8..]);
        ushort flags = BinaryPrimitives.ReadUInt16LittleEndian(header[10..]);
        uint pageSize = BinaryPrimitives.ReadUInt32LittleEndian(header[12..]);
        if (version != Version || flags > Damaged || pageSize != FixedSettings.PageSize)
        {
            throw new InvalidDataException(
                $"The snapshot's database has format version {version}, flags {flags} and pages of {pageSize} bytes, "
                    + "which this version of Graft does not support. Upgrade Graft on this node."
            );
        }

        return new EffectsImageHeader(
            BinaryPrimitives.ReadUInt32LittleEndian(header[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(header[20..]),
            ExecutionTag.Read(header[28..]),
            flags == Damaged
        );
    }

    internal byte[] Encode()
    {
        byte[] header = new byte[Bytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt16LittleEndian(header.AsSpan(8), Version);
        BinaryPrimitives.WriteUInt16LittleEndian(header.AsSpan(10), IsDamaged ? Damaged : default);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(12), FixedSettings.PageSize);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(16), PageCount);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(20), Checksum);
        ExecutionTag.Write(Last, header.AsSpan(28));
        return header;
    }
}
