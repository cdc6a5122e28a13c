using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>
/// An append-only file that holds commands until their pages have been moved into the database files.
/// </summary>
/// <remarks>
/// Each record starts with its length, a checksum and its kind. The checksums are chained, so stale data that an
/// earlier process left past the end is never mistaken for the next record.
/// </remarks>
internal sealed class Journal : IDisposable
{
    internal const int RecordHeadBytes = 9;

    private readonly List<ReadOnlyMemory<byte>> _pieces = [];
    private readonly Lock _flushing = new();
    private long _flushed;
    private long _writebackOffset;

    private Journal(ulong number, IDiskFile file, long length, uint checksum) =>
        (Number, File, Length, Checksum) = (number, file, length, checksum);

    internal ulong Number { get; }

    internal IDiskFile File { get; }

    /// <summary>The length of the complete records written so far.</summary>
    internal long Length { get; private set; }

    /// <summary>The running checksum of all records.</summary>
    internal uint Checksum { get; private set; }

    /// <summary>Starts a new, empty journal.</summary>
    internal static Journal Begin(ulong number, IDiskFile file) => new(number, file, 0, Seed(number));

    /// <summary>
    /// Reopens a journal for appending after the last commit. Returns null if the journal contains no committed state.
    /// </summary>
    internal static Journal? Resume(ulong number, IDiskFile file)
    {
        var reader = new JournalReader(number, file, file.Length);
        (long end, uint checksum) = (0, 0);
        while (reader.TryRead(out RecordKind kind, out ReadOnlyMemory<byte> record))
        {
            if (kind == RecordKind.Commit || (kind == RecordKind.Head && !JournalHead.Read(record).IsContinued))
            {
                (end, checksum) = (reader.Position, reader.Checksum);
            }
        }

        return end == 0 ? null : new Journal(number, file, end, checksum);
    }

    internal static uint Seed(ulong number) => unchecked((uint)number);

    public void Dispose() => File.Dispose();

    /// <summary>Truncates uncommitted data.</summary>
    internal void Truncate() => File.SetLength(Length);

    /// <summary>Adds a record to the next write.</summary>
    /// <param name="kind">The kind of record.</param>
    /// <param name="front">The first part of the record.</param>
    /// <param name="body">The rest of the record. Neither part may be modified before <see cref="Write"/>.</param>
    internal void Add(RecordKind kind, ReadOnlyMemory<byte> front, ReadOnlyMemory<byte> body = default)
    {
        byte[] head = new byte[RecordHeadBytes];
        BinaryPrimitives.WriteInt32LittleEndian(head, front.Length + body.Length);
        head[8] = (byte)kind;
        Checksum = Crc32C.Continue(Crc32C.Continue(Crc32C.Continue(Checksum, head.AsSpan(8)), front.Span), body.Span);
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(4), Checksum);
        _pieces.Add(head);
        _pieces.Add(front);
        _pieces.Add(body);
    }

    /// <summary>Writes the added records in a single call.</summary>
    internal void Write()
    {
        long bytes = CountUnwritten();
        _pieces.RemoveAll(static piece => piece.IsEmpty);
        File.Write(CollectionsMarshal.AsSpan(_pieces), Length);
        _pieces.Clear();
        Length += bytes;
        if (Length - _writebackOffset >= 4 << 20)
        {
            // Start writeback early, so that a later fsync is faster.
            File.BeginFlush(_writebackOffset, Length - _writebackOffset);
            _writebackOffset = Length;
        }
    }

    /// <summary>
    /// Fsyncs the written records. May be called from any thread once nothing is writing to the journal.
    /// </summary>
    internal void Flush()
    {
        lock (_flushing)
        {
            if (_flushed < Length)
            {
                long length = Length;
                File.Flush();
                _flushed = length;
            }
        }
    }

    private long CountUnwritten()
    {
        long bytes = 0;
        foreach (ReadOnlyMemory<byte> piece in _pieces)
        {
            bytes += piece.Length;
        }

        return bytes;
    }
}
