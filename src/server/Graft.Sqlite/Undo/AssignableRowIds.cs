using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Finds the rowids of deleted rows that SQLite may assign again, as opposed to the application.</summary>
/// <remarks>
/// SQLite counts up from the highest rowid, so a rowid that it assigned is at the end of a run of rowids that starts at
/// zero or at a row from after the write. Later deletes leave gaps, which are tolerated among dense keys.
/// </remarks>
internal static class AssignableRowIds
{
    // After a longer gap, a rowid counts as chosen by the application.
    private const long RowIdGapMax = 100;

    internal static HashSet<long> Find(UndoDatabase database, ComparedTable table, UndoRow[] deleted)
    {
        HashSet<long> wanted = [.. deleted.Select(static row => IntegerOf(row.Key[0])!.Value)];
        HashSet<long> assignable = [];
        if (wanted.Count == 0 || table.Before.HasHiddenRowId)
        {
            return assignable;
        }

        string rowId = table.Before.RowId!;
        string after = table.After?.From ?? $"(SELECT 0 AS {rowId})";
        long start = database.Integer($"SELECT max({rowId}) FROM {after} WHERE {rowId}<{Literal(wanted.Min())}") ?? 0;
        string range = $"WHERE {rowId}>{Literal(start = Math.Max(start, 0))} AND {rowId}<={Literal(wanted.Max())}";
        string query =
            $"SELECT {rowId},0 FROM {after} {range} UNION ALL SELECT {rowId},1 FROM {table.Now!.From} {range} "
            + $"UNION ALL SELECT {rowId},2 FROM {table.Before.From} {range} ORDER BY 1,2";

        // Concurrent inserts can extend the run over the rowids that are still free.
        (long used, long reachable, long previous) = (start, start, start);
        foreach (string[] found in database.Texts(query))
        {
            long id = IntegerOf(found[0])!.Value;
            long gap = id - (found[1] == "1" ? used : reachable);
            if (id != previous && (found[1] == "0" || gap == 1 || (gap <= RowIdGapMax && IsDense(id))))
            {
                (used, reachable) = (found[1] == "2" ? used : id, id);
                if (wanted.Contains(id))
                {
                    assignable.Add(id);
                }
            }

            previous = id;
        }

        return assignable;

        bool IsDense(long id) =>
            database.IsTrue(
                $"EXISTS (SELECT 1 FROM {table.Before.From} WHERE {rowId} IN ({Literal(id)}-1,{Literal(id)}+1))"
            );
    }
}
