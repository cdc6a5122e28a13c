using System.Text;
using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Generates the script that takes back the undo of rows that a client wrote after the plan.</summary>
/// <remarks>
/// The script of an undo skips a row whose values have changed. A write that stores the same values again is visible
/// only in the log, and the entries directly before the script can be replayed only once the script has run.
/// </remarks>
internal static class UndoCorrection
{
    /// <summary>
    /// Writes a script that gives rows the values of the write again, and records the rows as skipped.
    /// </summary>
    /// <param name="request">The request of the undo, with a copy of the current database from after the undo.</param>
    /// <param name="rows">The result of <see cref="UndoPlan.FindRewritten"/>.</param>
    /// <param name="script">Receives the script as UTF-8. The script must run in one transaction.</param>
    /// <param name="cancellationToken">Cancels the computation.</param>
    /// <returns>
    /// The side table of each row in the script. A row is omitted if other restored rows depend on it, if it has
    /// changed again, or if a constraint rejects the values.
    /// </returns>
    /// <exception cref="DatabaseFileException">A file can't be read.</exception>
    internal static Dictionary<RevertedRow, string> Plan(
        UndoRequest request,
        IEnumerable<RevertedRow> rows,
        Stream script,
        CancellationToken cancellationToken
    ) => UndoPlanner.Open(request, (database, _) => Plan(database, request, rows, script), cancellationToken);

    private static Dictionary<RevertedRow, string> Plan(
        UndoDatabase database,
        UndoRequest request,
        IEnumerable<RevertedRow> rows,
        Stream script
    )
    {
        (UndoJournal journal, TriggerSuspension triggers) = (new(database, request), new(database));
        var corrected = new Dictionary<RevertedRow, string>();
        Write(new SchemaChanges(database).Guard);

        // A restore can bring back the old values too, and the write must then stay undone.
        Run(journal.RequireRun);
        foreach (
            IGrouping<string, RevertedRow> ofTable in rows.Where(static row => !row.IsRequired)
                .GroupBy(static row => row.Table, StringComparer.Ordinal)
        )
        {
            var table = new ComparedTable(database, ofTable.Key, request.History, journal);
            if (!table.IsComparable)
            {
                continue;
            }

            Run(triggers.Suspend(table));
            Run(journal.CreateSideTable(table));
            foreach (RevertedRow row in ofTable)
            {
                string update = UpdateOf(table, row);
                if (database.TryExecute(update) is null && database.IsTrue("changes()=1"))
                {
                    var skipped = new UndoRow(table, row.Key, isDeleted: false);
                    skipped.Skip(UndoJournal.ConcurrentWrite);
                    Write(update + Require("changes()=1"));
                    Run(journal.Save(skipped));
                    corrected[row] = journal.SideTableOf(table);
                }
            }

            Run(triggers.Resume(table));
        }

        return corrected;

        void Write(string sql) => script.Write(Encoding.Latin1.GetBytes(sql));

        void Run(string sql)
        {
            if (sql.Length > 0)
            {
                database.Execute(sql);
                Write(sql);
            }
        }
    }

    private static string UpdateOf(ComparedTable table, RevertedRow row)
    {
        string[] columns = [.. row.Changed.Intersect(table.Columns, StringComparer.Ordinal)];
        Dictionary<string, string> written = table.Read(table.After, row.Key)!;
        Dictionary<string, string> old = table.Read(table.Before, row.Key)!;

        // Compare the whole row, because a client may have written it again since the undo.
        string isReverted = table.IsUnchanged(
            written.ToDictionary(
                static pair => pair.Key,
                pair => columns.Contains(pair.Key, StringComparer.Ordinal) ? old[pair.Key] : pair.Value,
                StringComparer.Ordinal
            )
        );
        return $"UPDATE {RowRestorer.OnConflict(table)}{table.Quoted} SET "
            + $"{string.Join(',', columns.Select(column => $"{column}={written[column]}"))} "
            + $"WHERE {table.HasKey(row.Key)} AND {isReverted};\n";
    }
}
