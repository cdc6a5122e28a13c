namespace Graft.Sqlite;

/// <summary>
/// Detects whether a full-text index has lost data that a statement wrote. The index writes the entries of many rows,
/// or one long word, as a single block. If a block exceeds the value limit, SQLite fails to bind it. The index ignores
/// that error (fts3WriteSegment and fts3WriteSegdir in SQLite's fts3_write.c, fts5DataWrite in fts5_index.c), so NULL
/// is stored.
/// </summary>
internal sealed class FtsSegmentLossDetector
{
    // In FTS5's data table, rows up to this id hold index metadata (FTS5_AVERAGES_ROWID and FTS5_STRUCTURE_ROWID).
    private const long LastMetadataRowId = 10;

    private static readonly byte[] Directory = [.. "_segdir"u8];
    private static readonly byte[] Segments = [.. "_segments"u8];
    private static readonly byte[] Data = [.. "_data"u8];

    // The shadow tables that were written, each with the range of its new rowids.
    private readonly Dictionary<string, (long First, long Last)> _written = new(StringComparer.Ordinal);

    /// <summary>Whether the running entry may have created an index.</summary>
    internal bool HasNewIndex { get; set; }

    internal void Begin()
    {
        if (_written.Count > 0)
        {
            _written.Clear();
        }
    }

    /// <summary>Records an insert into any table.</summary>
    internal void RecordInsert(ReadOnlySpan<byte> table, long rowId)
    {
        bool isIndexBlock =
            table.EndsWith(Segments)
            || table.EndsWith(Directory)
            || (table.EndsWith(Data) && rowId > LastMetadataRowId);
        if (!isIndexBlock)
        {
            return;
        }

        string name = NameText.Of(table);
        (long first, long last) = _written.GetValueOrDefault(name, (rowId, rowId));
        _written[name] = (Math.Min(first, rowId), Math.Max(last, rowId));
    }

    /// <summary>Whether any index block that was written since <see cref="Begin"/> was stored as NULL.</summary>
    /// <param name="connection">The connection that wrote the blocks.</param>
    /// <param name="authorizer">Identifies shadow tables.</param>
    /// <param name="isVirtual">Returns whether a virtual table with the given name exists.</param>
    internal bool HasLost(SqliteConnection connection, WriteAuthorizer authorizer, Func<string, bool> isVirtual)
    {
        foreach ((string table, (long first, long last)) in _written)
        {
            int end = table.LastIndexOf('_');
            if (
                authorizer.MayBeShadow(table)
                && isVirtual(table[..end])
                && HasLost(connection, table[..end], table[end..], first, last)
            )
            {
                return true;
            }
        }

        return false;
    }

    // An incremental FTS4 merge stores a legitimate NULL after all blocks of its segment, in row end_block
    // (fts3IncrmergeWriter).
    private static bool HasLost(SqliteConnection connection, string index, string table, long first, long last)
    {
        string directory = TableShape.Quoted($"{index}_segdir");
        string lost = table switch
        {
            "_data" => $"{TableShape.Quoted($"{index}_data")} WHERE id BETWEEN ?1 AND ?2 AND block IS NULL",
            "_segdir" => $"{directory} WHERE rowid BETWEEN ?1 AND ?2 AND root IS NULL",
            _ => $"{TableShape.Quoted($"{index}_segments")} s JOIN {directory} d ON s.blockid >= d.start_block AND "
                + "(s.blockid <= d.leaves_end_block OR s.blockid < CAST(d.end_block AS INTEGER)) "
                + "WHERE s.blockid BETWEEN ?1 AND ?2 AND s.block IS NULL",
        };

        // A table without these columns isn't part of an index, even if it is named like a shadow table.
        using SqliteStatement? find = connection.PrepareIfValid($"SELECT EXISTS(SELECT 1 FROM {lost})");
        if (find is null)
        {
            return false;
        }

        find.BindInteger(1, first);
        find.BindInteger(2, last);
        return find.StepOrThrow() && find.Integer(0) != 0;
    }
}
