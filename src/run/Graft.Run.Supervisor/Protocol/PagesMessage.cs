using System.Buffers.Binary;

namespace Graft.Run.Supervisor;

/// <summary>Encodes one part of a commit: the database size, the page numbers, and the pages.</summary>
internal static class PagesMessage
{
    /// <summary>The header flag of a part whose pages may equal the replicated ones. No page occurs twice.</summary>
    internal const ushort MayBeUnchanged = 2;

    /// <summary>
    /// How many parts the supervisor may send ahead of the node's acknowledgments, not counting last parts. This bounds
    /// the node's memory, so that the node never has to stop reading, and hints can't be stuck behind a large commit.
    /// </summary>
    internal const int Window = 6;

    /// <summary>
    /// The maximum page bytes in one part. The largest page size is 64 KiB, so at least one page always fits.
    /// </summary>
    private const int PageBytesMax = 1 << 20;

    private const int Counts = 8;

    /// <summary>Returns whether a message is a part that counts towards the <see cref="Window"/>.</summary>
    internal static bool NeedsAcknowledgment(in MessageHeader header) =>
        (SupervisorMessage)header.Kind is SupervisorMessage.Pages or SupervisorMessage.Audit
        && (header.Flags & MessageHeader.Yes) == 0;

    internal static int CountMax(int pageSize) => PageBytesMax / pageSize;

    internal static int Length(int count, int pageSize) => Counts + (count * (4 + pageSize));

    internal static void WriteCounts(Span<byte> body, uint databasePages, int count)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(body, databasePages);
        BinaryPrimitives.WriteInt32LittleEndian(body[4..], count);
    }

    internal static void WriteNumber(Span<byte> body, int index, uint page) =>
        BinaryPrimitives.WriteUInt32LittleEndian(body[(Counts + (4 * index))..], page);

    /// <summary>Returns the slice of the body that holds the page at an index.</summary>
    internal static Span<byte> Page(Span<byte> body, int index, int count, int pageSize) =>
        body.Slice(Counts + (4 * count) + (index * pageSize), pageSize);
}
