using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>Reads a journal's records in order. Safe to use while more are being appended.</summary>
/// <param name="number">The journal number.</param>
/// <param name="file">The journal file.</param>
/// <param name="end">The offset at which to stop.</param>
internal sealed class JournalReader(ulong number, IDiskFile file, long end)
{
    private byte[] _record = new byte[16 * 1024];

    /// <summary>The offset of the next record.</summary>
    internal long Position { get; private set; }

    /// <summary>The running checksum of the records read so far.</summary>
    internal uint Checksum { get; private set; } = Journal.Seed(number);

    /// <summary>Continues where an earlier reader of the same journal stopped.</summary>
    internal void Seek(long position, uint checksum) => (Position, Checksum) = (position, checksum);

    /// <summary>Reads the next record.</summary>
    /// <param name="kind">The kind of record.</param>
    /// <param name="record">The record's bytes, valid until the next call.</param>
    /// <returns>False if no further complete, valid record exists.</returns>
    internal bool TryRead(out RecordKind kind, out ReadOnlyMemory<byte> record)
    {
        Span<byte> head = stackalloc byte[Journal.RecordHeadBytes];
        (kind, record) = (default, default);
        if (Position + head.Length > end || !TryFill(head, Position))
        {
            return false;
        }

        int length = BinaryPrimitives.ReadInt32LittleEndian(head);
        if (length < 0 || Position + head.Length + length > end)
        {
            return false;
        }

        _record = _record.Length < length ? new byte[length] : _record;
        Span<byte> bytes = _record.AsSpan(0, length);
        uint checksum = 0;
        if (TryFill(bytes, Position + head.Length))
        {
            checksum = Crc32C.Continue(Crc32C.Continue(Checksum, head[8..]), bytes);
        }

        if (checksum != BinaryPrimitives.ReadUInt32LittleEndian(head[4..]))
        {
            return false;
        }

        (kind, record) = ((RecordKind)head[8], _record.AsMemory(0, length));
        (Position, Checksum) = (Position + head.Length + length, checksum);
        return true;
    }

    private bool TryFill(Span<byte> buffer, long offset) => file.ReadAll(buffer, offset) == buffer.Length;
}
