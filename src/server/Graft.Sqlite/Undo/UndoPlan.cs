using System.Text.Json;

namespace Graft.Sqlite;

/// <summary>Everything that an undo does, and everything that it cannot restore.</summary>
/// <param name="tables">The tables and other schema objects that the write affected.</param>
/// <param name="journal">The journal entry of the write.</param>
/// <param name="hasChanges">Whether there is a script to run.</param>
internal sealed class UndoPlan(IReadOnlyList<UndoTablePlan> tables, string journal, bool hasChanges)
{
    internal IReadOnlyList<UndoTablePlan> Tables => tables;

    /// <summary>What the plan relies on although the log doesn't prove it.</summary>
    internal IReadOnlyList<string> Assumptions { get; init; } = [];

    /// <summary>The changed rows that the script reverts. Their strings are raw (<see cref="RawText"/>).</summary>
    internal IReadOnlyList<RevertedRow> Reverted { get; init; } = [];

    /// <summary>The last log entry that the plan takes into account.</summary>
    internal ulong LastEntry { get; init; }

    /// <summary>Whether the plan was made from a database that contains the <see cref="UndoRequest.Guard"/>.</summary>
    internal bool IsGuarded { get; init; }

    /// <summary>Whether a check after the script has failed, or has found a write that remains reverted.</summary>
    internal bool HasFailedCheck { get; private set; }

    /// <summary>The statement that records that no client's write remains reverted by the script.</summary>
    internal string MarkChecked => UndoJournal.MarkUnchecked(journal, after: null);

    /// <summary>Whether there is a script to run.</summary>
    internal bool HasChanges => hasChanges;

    internal long RestoredRows => tables.Sum(static table => table.Inserted + table.Updated);

    internal long SkippedRows => tables.Sum(static table => (long)table.Skipped.Count);

    /// <summary>Whether the undo restores everything that the write deleted or changed.</summary>
    internal bool IsComplete => tables.All(static table => table.Skipped.Count == 0 && table.Omission is null);

    /// <summary>
    /// Returns the reverted rows that clients may have written since the plan, except those that the script skipped.
    /// </summary>
    /// <param name="history">The evidence from which the plan was made, after observing further entries.</param>
    internal List<RevertedRow> FindRewritten(WriteHistory history)
    {
        HashSet<(string, string)> skipped =
        [
            .. tables.SelectMany(static table => table.Skipped.Select(row => (table.Name, row.Row))),
        ];
        return
        [
            .. Reverted.Where(row =>
                row.MayBeWrittenAfter(LastEntry, history)
                && !skipped.Contains((RawText.Readable(row.Table), RawText.Readable(row.Name)))
            ),
        ];
    }

    /// <summary>Updates the plan after an <see cref="UndoCorrection"/>.</summary>
    /// <param name="rewritten">The result of <see cref="FindRewritten"/>.</param>
    /// <param name="corrected">The side table of each row that has the client's values again.</param>
    /// <returns>The table and description of each rewritten row.</returns>
    internal List<(string Table, string Outcome)> RecordCorrection(
        IEnumerable<RevertedRow> rewritten,
        IReadOnlyDictionary<RevertedRow, string> corrected
    )
    {
        var differences = new List<(string, string)>();
        foreach (
            IGrouping<string, RevertedRow> rows in rewritten.GroupBy(static row => row.Table, StringComparer.Ordinal)
        )
        {
            UndoTablePlan table = tables.First(each => each.Name == RawText.Readable(rows.Key));
            foreach (RevertedRow row in rows.Where(corrected.ContainsKey))
            {
                table.Updated--;
                table.SideTable = RawText.Readable(corrected[row]);
                table.Skipped.Add((RawText.Readable(row.Name), UndoJournal.ConcurrentWrite));
                differences.Add((table.Name, $"skipped: {RawText.Readable(row.Name)}: {UndoJournal.ConcurrentWrite}"));
            }

            if (rows.Where(row => !corrected.ContainsKey(row)).Select(static row => row.Name).ToList() is [_, ..] lost)
            {
                HasFailedCheck = true;
                table.Omit(
                    "these rows were reverted although a client may have written them during the undo, so check "
                        + $"them: {string.Join("; ", lost)}"
                );
            }
        }

        return differences;
    }

    /// <summary>Records that some entries between the plan and the script could not be replayed.</summary>
    internal void RecordUnchecked()
    {
        HasFailedCheck = true;
        foreach (UndoTablePlan table in tables.Where(static table => table.Updated > 0))
        {
            table.Omit(
                "the writes during the undo didn't reach the archive in time or can't be replayed, so a write that "
                    + "stored the same values again may have been reverted"
            );
        }
    }

    /// <summary>Records that the database was replaced between the plan and the script.</summary>
    internal void RecordReplacement()
    {
        HasFailedCheck = true;
        foreach (UndoTablePlan table in tables.Where(static table => table.Inserted + table.Updated > 0))
        {
            table.Omit(
                "the database was replaced by a load or a restore during the undo, so check the restored rows, "
                    + "which may be duplicates"
            );
        }
    }

    /// <summary>Returns the query for a page of the rows that the script renumbered or skipped.</summary>
    /// <param name="last">The last row of the previous page; null for the first page.</param>
    internal string OutcomeQuery(string[]? last) => UndoJournal.OutcomeQuery(journal, last);

    /// <summary>Updates the plan to what the script did, which concurrent writes can affect.</summary>
    /// <param name="rows">All rows of <see cref="OutcomeQuery"/> as text, with an empty string for NULL.</param>
    /// <returns>The table and description of each row whose outcome differs from the plan.</returns>
    internal List<(string Table, string Outcome)> RecordOutcome(IEnumerable<string[]> rows)
    {
        var differences = new List<(string, string)>();
        ILookup<string, string[]> byTable = rows.ToLookup(static row => row[0], StringComparer.Ordinal);
        foreach (UndoTablePlan table in tables)
        {
            Dictionary<string, long> planned = table.NewRowIds;
            table.NewRowIds = new(StringComparer.Ordinal);
            foreach (string[] row in byTable[table.Name].OrderBy(static row => UndoDatabase.IntegerOf(row[2])))
            {
                if (UndoDatabase.IntegerOf(row[2]) is not { } rowId)
                {
                    table.Updated--;
                    table.Skipped.Add((row[1], row[3]));
                    differences.Add((table.Name, $"skipped: {row[1]}: {row[3]}"));
                    continue;
                }

                table.NewRowIds[row[1]] = rowId;
                if (!planned.TryGetValue(row[1], out long expected) || expected != rowId)
                {
                    differences.Add((table.Name, $"{row[1]} has the new rowid {row[2]}"));
                }
            }

            differences.AddRange(
                planned
                    .Keys.Except(table.NewRowIds.Keys, StringComparer.Ordinal)
                    .Select(row => (table.Name, $"{row} kept its rowid"))
            );
        }

        return differences;
    }

    /// <summary>
    /// Writes the properties <c>tables</c>, <c>assumptions</c> and <c>complete</c> into an open JSON object.
    /// </summary>
    internal void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartArray("tables");
        foreach (UndoTablePlan table in tables)
        {
            table.WriteJson(json);
        }

        json.WriteEndArray();
        UndoTablePlan.WriteArray(json, "assumptions", Assumptions);
        json.WriteBoolean("complete", IsComplete);
    }
}
