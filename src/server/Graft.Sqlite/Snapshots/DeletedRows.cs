using System.Buffers.Binary;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Removes the remains of deleted rows from virtual tables, where <c>VACUUM</c> leaves them.</summary>
/// <remarks>sqlite-vec clears the data of a deleted row itself, since 0.1.7 (<c>vec0Update_Delete</c>).</remarks>
internal static class DeletedRows
{
    /// <param name="copy">A private copy of a database, which must be vacuumed afterwards.</param>
    internal static void Purge(SqliteConnection copy)
    {
        foreach (SchemaObject table in SchemaObject.ReadAll(copy).Where(static each => each.IsVirtual))
        {
            string name = NameText.Of(table.Name);
            string quoted = TableShape.Quoted(name);
            switch (Modules.Of(Encoding.UTF8.GetString(table.Sql))?.ToLowerInvariant())
            {
                case "fts3" or "fts4":
                    // A deleted row's terms stay in a full-text index until all of its segments are merged.
                    copy.Execute($"INSERT INTO main.{quoted}({quoted}) VALUES ('optimize')");
                    break;
                case "fts5":
                    AddEmptySegment(copy, name);
                    copy.Execute($"INSERT INTO main.{quoted}({quoted}) VALUES ('optimize')");

                    // If a later SQLite misreads the added segment, the copy must fail instead of being corrupt.
                    copy.Execute($"INSERT INTO main.{quoted}({quoted}, rank) VALUES ('integrity-check', 0)");
                    break;
                case "rtree" or "rtree_i32":
                    ClearUnusedCells(copy, name);
                    break;
            }
        }
    }

    // FTS5 discards deleted terms only in a merge into the highest level, which 'optimize' skips if all segments are on
    // one level (fts5IndexOptimizeStruct in SQLite's fts5_index.c). An empty segment on a new level forces that merge,
    // whereas 'rebuild' needs the content, which an index may lack. The same file describes the structure record:
    // cookie u32 · in version 2, ff 00 00 01 · varints: levels, segments, write counter, and the levels' segments.
    private static void AddEmptySegment(SqliteConnection copy, string index)
    {
        string data = $"main.{TableShape.Quoted($"{index}_data")}";
        byte[] record;
        using (SqliteStatement read = copy.Prepare($"SELECT block FROM {data} WHERE id = 10"))
        {
            record = read.StepOrThrow() ? read.Bytes(0).ToArray() : [];
        }

        bool isVersion2 = record is [_, _, _, _, 0xff, 0, 0, 1, ..];
        int start = isVersion2 ? 8 : 4;
        if (record.Length < start || record.AsSpan(start) is not [< 0x7f and var levels, > 0 and var first, _, ..])
        {
            // The index has no segments, or is corrupt.
            return;
        }

        // An index has at most 2,000 segments, so their number fits in two bytes.
        bool isShort = first < 0x80;
        int segments = 1 + (isShort ? first : ((first & 0x7f) << 7) | record[start + 2]);

        // No merge in progress, and one segment without pages. Its ID may be in use, as the merge deletes all inputs.
        byte[] level = [0, 1, 1, 0, 0, .. new byte[isVersion2 ? 5 : 0]];
        byte[] counts = [(byte)(levels + 1), (byte)(0x80 | (segments >> 7)), (byte)(segments & 0x7f)];
        using SqliteStatement write = copy.Prepare($"UPDATE {data} SET block = ?1 WHERE id = 10");
        write.BindBlob(
            1,
            [.. record.AsSpan(0, start), .. counts, .. record.AsSpan(start + (isShort ? 2 : 3)), .. level]
        );
        write.Run();
    }

    // A node is: depth u16 · count u16 · cells of a rowid and two 4-byte coordinates for each dimension. Deleting a
    // cell doesn't clear the space that becomes free (nodeDeleteCell in SQLite's rtree.c).
    private static void ClearUnusedCells(SqliteConnection copy, string tree)
    {
        const int HeaderBytes = 4;
        int auxiliary = CountColumns(copy, $"{tree}_rowid") - 2;
        int cellBytes = sizeof(long) + (sizeof(int) * (CountColumns(copy, tree) - 1 - auxiliary));
        string nodes = $"main.{TableShape.Quoted($"{tree}_node")}";
        copy.Execute("BEGIN");
        using (SqliteStatement read = copy.Prepare($"SELECT nodeno, data FROM {nodes}"))
        using (SqliteStatement write = copy.Prepare($"UPDATE {nodes} SET data = ?2 WHERE nodeno = ?1"))
        {
            while (read.StepOrThrow())
            {
                byte[] node = read.Bytes(1).ToArray();
                int count = node.Length < HeaderBytes ? 0 : BinaryPrimitives.ReadUInt16BigEndian(node.AsSpan(2));
                Span<byte> unused = node.AsSpan(Math.Min(node.Length, HeaderBytes + (count * cellBytes)));
                if (unused.ContainsAnyExcept((byte)0))
                {
                    unused.Clear();
                    write.BindInteger(1, read.Integer(0));
                    write.BindBlob(2, node);
                    write.Run();
                }
            }
        }

        copy.Execute("COMMIT");
    }

    private static int CountColumns(SqliteConnection copy, string table)
    {
        using SqliteStatement all = copy.Prepare($"SELECT * FROM main.{TableShape.Quoted(table)}");
        return all.ColumnCount;
    }
}
