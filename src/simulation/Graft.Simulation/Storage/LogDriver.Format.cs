using System.Buffers.Binary;
using System.Globalization;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Simulation.Storage;

/// <summary>
/// <content>
/// Parses the written data using only the format specification, sharing no code with the write-ahead log.
/// </content>
/// </summary>
internal sealed partial class LogDriver
{
    private const int RowBytes = 112;

    // Checking every batch would cost as much as everything else combined.
    private const int CheckedEvery = 16;

    private (ulong Batch, SortedSet<ulong> Groups) _touchedBefore = (0, []);

    /// <summary>Computes an entry's checksum over its index, term, kind and body.</summary>
    internal static uint ChecksumOf(in StoredEntry entry)
    {
        Span<byte> head = stackalloc byte[17];
        BinaryPrimitives.WriteUInt64LittleEndian(head, entry.Id.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(head[8..], entry.Id.Term.Value);
        head[16] = (byte)entry.Kind;
        return Crc32C.Continue(Crc32C.Of(head), entry.Payload.Span);
    }

    /// <summary>
    /// Forges a record header inside a payload, simulating a client that knows the format but not the salt. The header
    /// claims a batch later than any other, in the newest segment.
    /// </summary>
    internal void Forge(Span<byte> payload)
    {
        string? newest = Disk.VisibleFiles.LastOrDefault(path => path.EndsWith(".log", StringComparison.Ordinal));
        if (newest is null || payload.Length < 64)
        {
            return;
        }

        payload[..64].Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(payload[8..], 1UL << 40);
        BinaryPrimitives.WriteUInt64LittleEndian(payload[16..], 1UL << 40);
        BinaryPrimitives.WriteUInt64LittleEndian(payload[24..], 1);
        BinaryPrimitives.WriteUInt32LittleEndian(payload[56..], NumberOf(newest));
        payload[60] = 4;
        BinaryPrimitives.WriteUInt32LittleEndian(payload, Crc32C.Of(payload[4..64]));
    }

    /// <summary>
    /// Whether both copies of the directory's identity are corrupt, in which case the log can't be expected to open.
    /// </summary>
    internal bool IsIdentityLost()
    {
        if (!Disk.VisibleFiles.Contains("identity", StringComparer.Ordinal))
        {
            return true;
        }

        ReadOnlySpan<byte> bytes = Disk.ReadVisible("identity");
        return !IsSlot(bytes, 0) && !IsSlot(bytes, 4096);
    }

    private static bool IsSlot(ReadOnlySpan<byte> bytes, int at) =>
        at + 64 <= bytes.Length
        && bytes[at..].StartsWith("GRAFTID1"u8)
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes[(at + 60)..]) == Crc32C.Of(bytes.Slice(at, 60));

    // Every group touched by this batch or the previous one must have a row (docs/internals/storage-format.md, section
    // 2.3), and every truncation a record (section 2.2). Recovery would rarely notice missing truncation records,
    // because the rows and later appends carry the same information.
    private void CheckFormat(ulong batch)
    {
        SortedSet<ulong> touched = [.. _written.Writes.Select(write => write.Group.Value)];
        if (batch % CheckedEvery == 0)
        {
            (SortedSet<ulong> rows, SortedSet<(ulong Group, ulong After)> truncations) = ReadBatch(batch);
            _written.Truncated.ExceptWith(truncations);
            Require(
                _written.Truncated.Count == 0,
                $"batch {batch} has no truncation record for (group, index) {string.Join(", ", _written.Truncated)}"
            );
            SortedSet<ulong> wanted = [.. touched];
            if (_touchedBefore.Batch == batch - 1)
            {
                wanted.UnionWith(_touchedBefore.Groups);
            }

            wanted.IntersectWith(_inFlight!.Keys);
            wanted.ExceptWith(rows);
            Require(wanted.Count == 0, $"batch {batch} has no row for group {string.Join(", ", wanted)}");
        }

        _touchedBefore = (batch, touched);
    }

    private (SortedSet<ulong> Rows, SortedSet<(ulong Group, ulong After)> Truncations) ReadBatch(ulong batch)
    {
        SortedSet<ulong> rows = [];
        SortedSet<(ulong Group, ulong After)> truncations = [];
        foreach (
            string path in Disk.VisibleFiles.Where(path => path.EndsWith(".log", StringComparison.Ordinal)).TakeLast(1)
        )
        {
            uint number = NumberOf(path);
            ReadOnlySpan<byte> bytes = Disk.ReadVisible(path);
            for (int at = 4096; at + 64 <= bytes.Length; at += 8)
            {
                if (
                    bytes[at + 60] is not (4 or 9)
                    || BinaryPrimitives.ReadUInt64LittleEndian(bytes[(at + 16)..]) != batch
                    || !IsRecord(bytes[at..], number)
                )
                {
                    continue;
                }

                if (bytes[at + 60] == 4)
                {
                    truncations.Add(
                        (
                            BinaryPrimitives.ReadUInt64LittleEndian(bytes[(at + 24)..]),
                            BinaryPrimitives.ReadUInt64LittleEndian(bytes[(at + 32)..])
                        )
                    );
                }
                else
                {
                    int end = at + 64 + (int)BinaryPrimitives.ReadUInt32LittleEndian(bytes[(at + 48)..]);
                    for (int row = at + 64; row + RowBytes <= end; row += RowBytes)
                    {
                        rows.Add(BinaryPrimitives.ReadUInt64LittleEndian(bytes[row..]));
                    }
                }
            }
        }

        return (rows, truncations);
    }

    /// <summary>Returns the offsets of the record headers in a segment's durable content.</summary>
    internal List<int> HeadersIn(string path)
    {
        List<int> headers = [];
        ReadOnlySpan<byte> bytes = Disk.ReadDurable(path);
        uint number = NumberOf(path);
        for (int at = 4096; at + 64 <= bytes.Length; at += 8)
        {
            if (IsRecord(bytes[at..], number))
            {
                headers.Add(at);
            }
        }

        return headers;
    }

    // Returns the highest batch number in any intact, correctly placed header.
    private ulong NewestBatch()
    {
        ulong newest = 1;
        foreach (string path in Disk.VisibleFiles.Where(path => path.EndsWith(".log", StringComparison.Ordinal)))
        {
            uint number = NumberOf(path);
            ReadOnlySpan<byte> bytes = Disk.ReadVisible(path);
            for (int at = 4096; at + 64 <= bytes.Length; at += 8)
            {
                if (IsRecord(bytes[at..], number))
                {
                    newest = Math.Max(newest, BinaryPrimitives.ReadUInt64LittleEndian(bytes[(at + 16)..]));
                }
            }
        }

        return newest;
    }

    private static uint NumberOf(string path) =>
        uint.Parse(
            Path.GetFileNameWithoutExtension(path),
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture
        );

    private bool IsRecord(ReadOnlySpan<byte> bytes, uint number) =>
        BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]) == number
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes)
            == (Crc32C.Of(bytes[4..64]) ^ (uint)(_options.Salt & uint.MaxValue))
        && BinaryPrimitives.ReadUInt16LittleEndian(bytes[62..]) == (ushort)((_options.Salt >> 32) & ushort.MaxValue);
}
