namespace Graft.Sqlite;

/// <summary>Finds the rows that violate foreign keys, and charges the scans to the entry.</summary>
/// <remarks>A list of tables that is null stands for all tables that have foreign keys.</remarks>
internal sealed class ForeignKeyScanner(
    WriterSession session,
    AttemptOutcome outcome,
    EntryBudget budget,
    ForeignKeySwitch foreignKeys
)
{
    // Hashing this many bytes takes about as long as one step.
    private const int HashedBytesPerStep = 256;

    // Counts violating rows, keyed by a description of the child and parent tables.
    internal Dictionary<string, long> CountBrokenKeys(IReadOnlyList<string>? tables, bool skipsMissingTables)
    {
        var broken = new Dictionary<string, long>(StringComparer.OrdinalIgnoreCase);
        foreach (string table in OrAll(tables).TakeWhile(_ => outcome.Refusal is null))
        {
            CountBrokenKeys(table, broken, skipsMissingTables);
        }

        return broken;
    }

    // Returns whether a query for violations finds a row or fails.
    internal bool FindsRow(string query)
    {
        bool hasRow = false;
        return outcome.Refusal is null && (ReadRows(query, _ => hasRow = true) is not null || hasRow);
    }

    // Runs a query for violations once for each range of rowids.
    internal bool FindsRow(string query, IEnumerable<(long First, long Last)> ranges)
    {
        bool hasRow = false;
        using SqliteStatement check = session.Connection.Prepare(query);
        foreach ((long first, long last) in ranges.TakeWhile(_ => !hasRow && outcome.Refusal is null))
        {
            check.BindInteger(1, first);
            check.BindInteger(2, last);
            if (ReadRows(check, _ => hasRow = true) is not null)
            {
                return true;
            }

            check.Reset();
            check.ResetSteps();
        }

        return hasRow;
    }

    internal BrokenRows ReadBrokenRows(IReadOnlyList<string>? tables)
    {
        var before = new BrokenRows();
        EachBrokenRow(tables, skipsMissingTables: false, (table, row, _) => before.Add(table, row));
        return before;
    }

    // Describes the new violations; null if there are none.
    internal string? DescribeViolations(
        IReadOnlyList<string>? tables,
        BrokenRows rows,
        bool skipsMissingTables,
        bool hasNewSchema
    )
    {
        EachBrokenRow(tables, skipsMissingTables, (table, row, where) => rows.Match(table, row, where, hasNewSchema));
        IReadOnlySet<ulong> wanted = rows.Wanted;
        if (wanted.Count == 0 || outcome.Refusal is not null)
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

        return outcome.Refusal is null && rows.CountNew(moved) is { Count: > 0 } broken
            ? session.Errors.NewViolations(broken.First().Value, broken.First().Key)
            : null;
    }

    private IReadOnlyList<string> OrAll(IReadOnlyList<string>? tables) =>
        tables ?? TableShape.Column(session.Connection, BrokenKeys.Tables(session.Rules));

    // Returns false if SQLite cannot check the table's foreign keys.
    private bool CountBrokenKeys(string table, Dictionary<string, long> broken, bool skipsMissingTables)
    {
        var parents = new HashSet<string>(StringComparer.Ordinal);

        // SQLite reports "foreign key mismatch" when it prepares the pragma.
        using SqliteStatement? pragma = session.Connection.PrepareIfValid(
            $"PRAGMA {(session.Temporary.IsUsed ? "main." : "")}foreign_key_check({TableShape.Quoted(table)})"
        );
        string? checkError = pragma is null ? session.Connection.Message : ReadRows(pragma, check =>
            {
                string parent = NameText.Of(check.Bytes(2));
                parents.Add(parent);
                string description = session.Errors.MissingParentRows(table, parent);
                broken[description] = broken.GetValueOrDefault(description) + 1;
            });
        if (checkError is not null)
        {
            // The foreign key references columns that are not unique, so the key cannot be checked and the table cannot
            // be written.
            broken[session.Errors.UncheckableForeignKey(table, checkError)] = 1;
        }
        else if (skipsMissingTables && outcome.Refusal is null)
        {
            foreach (string parent in parents.Where(parent => !session.HasTable(parent)))
            {
                broken.Remove(session.Errors.MissingParentRows(table, parent));
            }
        }

        return checkError is null;
    }

    private void EachBrokenRow(
        IReadOnlyList<string>? tables,
        bool skipsMissingTables,
        Action<string, ForeignKeyViolation, string> onViolation
    )
    {
        foreach (string name in OrAll(tables))
        {
            var counted = new Dictionary<string, long>(StringComparer.Ordinal);
            string folded = NameText.Fold(name);
            if (outcome.Refusal is not null)
            {
                return;
            }

            if (!CountBrokenKeys(name, counted, skipsMissingTables))
            {
                if (!skipsMissingTables || !foreignKeys.SkipsMismatchedKeys)
                {
                    onViolation(folded, default, counted.Keys.Last());
                }

                continue;
            }

            if (counted.Count == 0 || outcome.Refusal is not null)
            {
                continue;
            }

            ReferringTable table = ReferringTable.Read(session.Connection, name, session.Rules);
            foreach (ReferringTable.Reference reference in table.References)
            {
                if (skipsMissingTables && !session.HasTable(reference.Parent))
                {
                    continue;
                }

                ReadRows(reference.Broken, row =>
                {
                    PayForHash(row, table.KeyColumns + reference.Count);
                    budget.Meter.PayRetained(BrokenRows.StepsEach);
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

        budget.Meter.Pay(bytes / HashedBytesPerStep);
    }

    // Reads rows for the check and charges the steps to the request. Returns SQLite's error message if the statement
    // fails; null on success or if the budget ran out.
    private string? ReadRows(string sql, Action<SqliteStatement> onRow)
    {
        using SqliteStatement check = session.Connection.Prepare(sql);
        return ReadRows(check, onRow);
    }

    private string? ReadRows(SqliteStatement check, Action<SqliteStatement> onRow)
    {
        session.Hooks.BeginSteps(budget.Meter.Left * session.Rules.StepsOfUpkeep);
        int code = check.Step();
        for (; code == ResultCode.Row && !budget.Meter.IsSpent; code = check.Step())
        {
            onRow(check);
        }

        session.Hooks.EndSteps();
        bool wasInterrupted = session.Hooks.WasInterrupted;
        budget.Meter.Pay(check.Steps / session.Rules.StepsOfUpkeep);
        if (wasInterrupted || budget.Meter.IsSpent)
        {
            outcome.Refuse(ResultCode.Interrupt, budget.Exhaust());
            return null;
        }

        string message = session.Connection.Message;
        return code == ResultCode.Done ? null
            : ErrorClass.IsResult(code, session.Vfs.SawFailure) ? message
            : throw new SqliteException(code, message);
    }
}
