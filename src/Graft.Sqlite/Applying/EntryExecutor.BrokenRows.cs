namespace Graft.Sqlite;

/// <summary>
/// <content>Finds the violations introduced by a request that ran with foreign keys off, when some violations already
/// existed.</content>
/// </summary>
internal sealed partial class EntryExecutor
{
    // Hashing this many bytes takes about as long as one step.
    private const int HashedBytesPerStep = 256;

    private BrokenRows ReadBrokenRows()
    {
        var before = new BrokenRows();
        EachBrokenRow(skipsMissingTables: false, (table, row, _) => before.Add(table, row));
        return before;
    }

    // Describes the new violations; null if there are none.
    private string? DescribeViolations(BrokenRows rows, bool skipsMissingTables)
    {
        bool hasNewSchema = ((_traits | _calls.EarlierTraits) & StatementTraits.ChangesSchema) != 0;
        EachBrokenRow(skipsMissingTables, (table, row, where) => rows.Match(table, row, where, hasNewSchema));
        IReadOnlySet<ulong> wanted = rows.Wanted;
        if (wanted.Count == 0 || Refusal is not null)
        {
            return null;
        }

        var moved = new Dictionary<ulong, long>();
        foreach (string table in rows.Tables)
        {
            Dictionary<ulong, ulong> missing = [];
            foreach (ForeignKeyViolation row in rows.Unmatched(table, wanted))
            {
                missing[row.Key] = row.Value;
            }

            // A row that still exists was repaired rather than moved. After a schema change the table may have been
            // recreated, so the two cases can't be distinguished.
            if (!hasNewSchema && missing.Count > 0)
            {
                ForgetRowsOf(table, missing);
            }

            foreach (ulong value in missing.Values)
            {
                moved[value] = moved.GetValueOrDefault(value) + 1;
            }
        }

        return Refusal is null && rows.CountNew(moved) is { Count: > 0 } broken
            ? session.Errors.NewViolations(broken.First().Value, broken.First().Key)
            : null;
    }

    private void EachBrokenRow(bool skipsMissingTables, Action<string, ForeignKeyViolation, string> onViolation)
    {
        foreach (string name in TableShape.Column(session.Connection, BrokenKeys.Tables(session.Rules)))
        {
            var counted = new Dictionary<string, long>(StringComparer.Ordinal);
            string folded = NameText.Fold(name);
            if (Refusal is not null)
            {
                return;
            }

            if (!CountBrokenKeys(name, counted, skipsMissingTables))
            {
                if (!skipsMissingTables || !SkipsMismatchedKeys)
                {
                    onViolation(folded, default, counted.Keys.Last());
                }

                continue;
            }

            if (counted.Count == 0 || Refusal is not null)
            {
                continue;
            }

            ReferringTable table = ReferringTable.Read(session.Connection, name, session.Rules);
            foreach (ReferringTable.Reference reference in table.References)
            {
                if (skipsMissingTables && !HasTable(reference.Parent))
                {
                    continue;
                }

                ReadRows(reference.Broken, row =>
                {
                    PayForHash(row, table.KeyColumns + reference.Count);
                    _meter.PayRetained(BrokenRows.StepsEach);
                    onViolation(
                        folded,
                        new ForeignKeyViolation(
                            ForeignKeyViolation.KeyOf(reference.Columns, row, table.KeyColumns),
                            ForeignKeyViolation.ValueOf(row, table.KeyColumns, reference.Count)
                        ),
                        session.Errors.MissingParentRows(name, reference.Parent)
                    );
                });
            }
        }
    }

    // Removes from the dictionary the rows that still exist in the table.
    private void ForgetRowsOf(string name, Dictionary<ulong, ulong> rows)
    {
        ReferringTable table = ReferringTable.Read(session.Connection, name, session.Rules);
        ReadRows(table.Keys, row =>
        {
            PayForHash(row, table.KeyColumns);
            foreach (ReferringTable.Reference reference in table.References)
            {
                rows.Remove(ForeignKeyViolation.KeyOf(reference.Columns, row, table.KeyColumns));
            }
        });
    }

    private void PayForHash(SqliteStatement row, int columns)
    {
        long bytes = 0;
        for (int column = 0; column < columns; column++)
        {
            bytes += row.Bytes(column).Length;
        }

        _meter.Pay(bytes / HashedBytesPerStep);
    }
}
