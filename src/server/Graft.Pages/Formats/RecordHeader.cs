using System.Buffers.Binary;
using System.IO.Hashing;

namespace Graft.Pages;

/// <summary>The start of a journal record. The record's fields follow, and then its body of page images.</summary>
/// <param name="Checksum">Covers the rest of the header and the fields, which contain the hash of each image.</param>
/// <param name="Kind">The kind of record.</param>
/// <param name="FieldBytes">The length of the fields.</param>
/// <param name="BodyBytes">The length of the body.</param>
internal readonly record struct RecordHeader(ulong Checksum, RecordKind Kind, int FieldBytes, int BodyBytes)
{
    internal const int Bytes = 20;

    /// <summary>The length of the whole record.</summary>
    internal long RecordBytes => (long)Bytes + FieldBytes + BodyBytes;

    internal static RecordHeader Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        return new(reader.UInt64(), (RecordKind)reader.Int32(), reader.Int32(), reader.Int32());
    }

    /// <summary>Computes the checksum of a record.</summary>
    /// <param name="record">The header and the fields.</param>
    /// <param name="previous">
    /// The previous record's checksum, so that the remains of a rolled-back transaction never continue a newer record.
    /// </param>
    internal static ulong ChecksumOf(ReadOnlySpan<byte> record, ulong previous) =>
        XxHash3.HashToUInt64(record[sizeof(ulong)..], unchecked((long)previous));

    internal void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Checksum);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], (int)Kind);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[12..], FieldBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], BodyBytes);
    }
}
