using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// The 64-byte header of every record (docs/internals/storage-format.md, 2.2). The validation rules R1 to R6 are in
/// section 3.
/// </summary>
internal struct RecordHeader
{
    internal const int Size = 64;

    /// <summary>The exclusive upper limit of terms, indexes, and sequence, batch and segment numbers.</summary>
    internal const ulong NumberLimit = 1UL << 62;

    internal uint Check;
    internal uint Previous;
    internal ulong Sequence;
    internal ulong Batch;
    internal ulong Group;
    internal ulong Index;
    internal ulong Term;
    internal uint Length;
    internal uint BodyChecksum;
    internal uint Segment;
    internal RecordKind Kind;
    internal RecordFlags Flags;

    internal readonly bool IsEntry => Kind is RecordKind.Command or RecordKind.NoOp or RecordKind.Membership;

    internal readonly bool IsHistory => Kind == RecordKind.Retire && (Flags & RecordFlags.History) != 0;

    /// <summary>
    /// Whether the kind is known and the numbers are in range (R2 in docs/internals/storage-format.md).
    /// </summary>
    /// <remarks>
    /// A valid header checksum shows that this log wrote the bytes, not that the values make sense. Numbers that pass
    /// this test can be incremented or decremented without overflow.
    /// </remarks>
    internal readonly bool IsInRange =>
        Kind is >= RecordKind.Command and <= RecordKind.Runs
        && Sequence is > 0 and < NumberLimit
        && Batch is > 0 and < NumberLimit
        && Index < NumberLimit
        && Term < NumberLimit
        && (!IsEntry || Index > 0)
        && (Kind != RecordKind.End || Term < uint.MaxValue);

    /// <summary>The size of the record in bytes, including padding.</summary>
    internal readonly long Extent => ExtentOf(Length);

    internal static long ExtentOf(long bodyLength) => Size + ((bodyLength + 7) & ~7L);

    /// <summary>
    /// Whether the header checksum and salt tag are correct, and the record belongs to this segment (R1 and R3 in
    /// docs/internals/storage-format.md).
    /// </summary>
    internal static bool IsValid(ReadOnlySpan<byte> bytes, uint segment, ulong salt) =>
        (BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]) == segment || Planted.RecycledTailAccepted)
        && (IsOf(bytes, salt) || (Planted.SaltNotChecked && IsOf(bytes, salt: 0)));

    /// <summary>Returns the expected checksum of a header in a directory with this salt.</summary>
    /// <remarks>
    /// A CRC is affine, so using the salt as the seed and XORing the salt afterwards both change the checksum of 60
    /// bytes by a constant. XOR is thus equally strong, costs nothing, and lets a tool derive the salt from a known
    /// record.
    /// </remarks>
    internal static uint CheckOf(ReadOnlySpan<byte> bytes, ulong salt) =>
        Crc32C.Of(bytes[4..Size]) ^ (uint)(salt & uint.MaxValue);

    /// <summary>
    /// Returns the salt tag: bits 32 to 47 of the salt, which records store in addition to the header checksum.
    /// </summary>
    internal static ushort TagOf(ulong salt) => (ushort)((salt >> 32) & ushort.MaxValue);

    /// <summary>
    /// Derives the 48 salt bits that a record was written with. Meaningless unless the bytes are a record.
    /// </summary>
    internal static ulong SaltOf(ReadOnlySpan<byte> bytes) =>
        ((ulong)BinaryPrimitives.ReadUInt16LittleEndian(bytes[62..]) << 32)
        | (BinaryPrimitives.ReadUInt32LittleEndian(bytes) ^ CheckOf(bytes, salt: 0));

    private static bool IsOf(ReadOnlySpan<byte> bytes, ulong salt) =>
        BinaryPrimitives.ReadUInt16LittleEndian(bytes[62..]) == TagOf(salt)
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes) == CheckOf(bytes, salt);

    internal static RecordHeader Read(ReadOnlySpan<byte> bytes) =>
        new()
        {
            Check = BinaryPrimitives.ReadUInt32LittleEndian(bytes),
            Previous = BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]),
            Sequence = BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
            Batch = BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
            Group = BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
            Index = BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]),
            Term = BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]),
            Length = BinaryPrimitives.ReadUInt32LittleEndian(bytes[48..]),
            BodyChecksum = BinaryPrimitives.ReadUInt32LittleEndian(bytes[52..]),
            Segment = BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]),
            Kind = (RecordKind)bytes[60],
            Flags = (RecordFlags)bytes[61],
        };

    /// <summary>Writes the header, and stores its checksum in <see cref="Check"/>.</summary>
    internal void Write(Span<byte> bytes, ulong salt)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[4..], Previous);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], Batch);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], Group);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], Index);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[40..], Term);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[48..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[52..], BodyChecksum);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[56..], Segment);
        bytes[60] = (byte)Kind;
        bytes[61] = (byte)Flags;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[62..], TagOf(salt));
        Check = CheckOf(bytes, salt);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Check);
    }

    public override readonly string ToString() =>
        $"#{Sequence} batch {Batch} {Kind}{(Flags == RecordFlags.None ? "" : $" ({Flags})")} g{Group} "
        + $"{Index}@t{Term} {Length} B";
}
