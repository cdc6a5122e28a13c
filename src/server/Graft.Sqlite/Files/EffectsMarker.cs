using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>The file that takes the database file's place while the data is in the page store.</summary>
/// <remarks>
/// Releases without effects replication treat the marker as their database. The marker is a SQLite file whose only
/// schema row is malformed, which all of those releases report as an error without discarding the file. SQLite's error
/// message quotes the row's name, so the name explains the remedy. See https://sqlite.org/fileformat2.html.
/// </remarks>
internal static class EffectsMarker
{
    private const int PageBytes = 512;
    private const int TreeHeaderOffset = 100;
    private const byte TableLeaf = 13;

    private static ReadOnlySpan<byte> Name =>
        "this node replicates effects, which requires Graft 0.3.0 or later; upgrade Graft"u8;

    /// <summary>Returns the file's contents.</summary>
    internal static byte[] Encode()
    {
        byte[] page = new byte[PageBytes];
        "SQLite format 3\0"u8.CopyTo(page);
        BinaryPrimitives.WriteUInt16BigEndian(page.AsSpan(16), PageBytes);

        // The file format versions, the reserved bytes per page, and the three fixed payload fractions.
        ((ReadOnlySpan<byte>)[1, 1, 0, 64, 32, 32]).CopyTo(page.AsSpan(18));

        // The change counter, page count, schema cookie, schema format, text encoding and version-valid-for number.
        foreach ((int offset, uint value) in new[] { (24, 1u), (28, 1u), (40, 1u), (44, 4u), (56, 1u), (92, 1u) })
        {
            BinaryPrimitives.WriteUInt32BigEndian(page.AsSpan(offset), value);
        }

        // The row (NULL, Name, NULL, NULL, NULL) with rowid 1. The name's serial type is a two-byte varint.
        int serialType = 13 + (2 * Name.Length);
        byte[] record = [7, 0, (byte)(0x80 | (serialType >> 7)), (byte)(serialType & 0x7F), 0, 0, 0, .. Name];
        byte[] cell = [(byte)record.Length, 1, .. record];
        ushort cellOffset = (ushort)(PageBytes - cell.Length);
        cell.CopyTo(page, cellOffset);

        Span<byte> tree = page.AsSpan(TreeHeaderOffset);
        tree[0] = TableLeaf;
        BinaryPrimitives.WriteUInt16BigEndian(tree[3..], 1);
        BinaryPrimitives.WriteUInt16BigEndian(tree[5..], cellOffset);
        BinaryPrimitives.WriteUInt16BigEndian(tree[8..], cellOffset);
        return page;
    }
}
