using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.DatabasePages;

/// <summary>A file that commands are appended to until their pages are in the databases' files.</summary>
/// <remarks>
/// Each record has its length, a checksum and its kind in front. The checksum goes on from the record before, so what
/// an earlier process has left behind the end never passes for the next record.
/// </remarks>
internal sealed class Journal : IDisposable
{
    internal const int RecordHeadBytes = 9;

    private readonly List<ReadOnlyMemory<byte>> _pieces = [];

    // Copies of records that come before the pieces.
    private readonly ArrayBufferWriter<byte> _kept = new();
    private readonly Lock _flushing = new();
    private long _flushed;
    private long _asked;

    private Journal(ulong number, IDiskFile file, long length, uint checksum) =>
        (Number, File, Length, Checksum) = (number, file, length, checksum);

    internal ulong Number { get; }

    internal IDiskFile File { get; }

    /// <summary>Up to here it's written and whole.</summary>
    internal long Length { get; private set; }

    /// <summary>Of all records.</summary>
    internal uint Checksum { get; private set; }

    /// <summary>A new one, without a record.</summary>
    internal static Journal Begin(ulong number, IDiskFile file) => new(number, file, 0, Seed(number));

    /// <summary>Goes on behind the last commit in a file; null if there's none.</summary>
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

    /// <summary>Cuts off what isn't committed.</summary>
    internal void Cut() => File.SetLength(Length);

    /// <summary>Adds a record to the next write.</summary>
    /// <param name="kind">What it is.</param>
    /// <param name="front">What comes first in it.</param>
    /// <param name="body">The rest. Nobody changes either before <see cref="Write"/> or <see cref="TryKeep"/>.</param>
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

    /// <summary>Copies what was added, so that <see cref="Write"/> can come later.</summary>
    /// <param name="bytesMax">How much may wait for it.</param>
    /// <returns>False if more does; nothing was copied then.</returns>
    internal bool TryKeep(int bytesMax)
    {
        if (CountUnwritten() > bytesMax)
        {
            return false;
        }

        foreach (ReadOnlyMemory<byte> piece in _pieces)
        {
            _kept.Write(piece.Span);
        }

        _pieces.Clear();
        return true;
    }

    /// <summary>Writes what was added, by one call.</summary>
    internal void Write()
    {
        long bytes = CountUnwritten();
        _pieces.Insert(0, _kept.WrittenMemory);

        // The bytes stay where they are until more are kept.
        _kept.ResetWrittenCount();
        _pieces.RemoveAll(static piece => piece.IsEmpty);
        File.Write(CollectionsMarshal.AsSpan(_pieces), Length);
        _pieces.Clear();
        Length += bytes;
        if (Length - _asked >= 4 << 20)
        {
            // A later flush has less to wait for.
            File.BeginFlush(_asked, Length - _asked);
            _asked = Length;
        }
    }

    /// <summary>Makes durable what was written. Any thread, once nobody writes to it.</summary>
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
        long bytes = _kept.WrittenCount;
        foreach (ReadOnlyMemory<byte> piece in _pieces)
        {
            bytes += piece.Length;
        }

        return bytes;
    }
}
