namespace Graft.Sqlite;

/// <summary>
/// <content>
/// Handles <c>PRAGMA foreign_keys=OFF</c>, the usual first step of a migration that recreates a table. With foreign
/// keys enforced, SQLite's <c>DROP TABLE</c> runs foreign key actions, which can delete the rows that reference the old
/// table.
/// </content>
/// </summary>
internal sealed partial class EntryExecutor
{
    private readonly ForeignKeySwitch _foreignKeys = new(session);

    // Resets the deferred foreign key state, because a statement outside any transaction acts as its own transaction.
    private void RestartKeys()
    {
        if (session.Rules.JudgesKeysByStatement && !_inTransaction && !IsAtomic)
        {
            session.DeferredKeys.Restart();
        }
    }

    private void SwitchForeignKeys(bool isOff)
    {
        // In an interactive transaction the pragma is a no-op, as in any SQLite transaction
        // (https://sqlite.org/pragma.html#pragma_foreign_keys).
        if (_calls.AreOpen)
        {
            WriteChange(0);
            return;
        }

        if (!session.EnforcesForeignKeys && !isOff && !session.Rules.AcceptsForeignKeysOn)
        {
            Fail(ResultCode.Error, session.Errors.ForeignKeysDisabled);
            return;
        }

        if (session.EnforcesForeignKeys && isOff != _foreignKeys.IsOff)
        {
            if (isOff && !_foreignKeys.WasOff)
            {
                RecordBrokenBefore();
            }

            _foreignKeys.Set(isOff);
            _client.Set(PragmaFlags.ForeignKeysOff, isOff);
        }

        WriteChange(0);
    }

    // New violations roll back the request, but the request need not fix existing ones. Existing violations are rare,
    // so they are counted only if the request ends with violations. The request is then retried to count them, like a
    // request that needs a higher value level.
    private void CheckForeignKeys(SqlAnswerMark start)
    {
        if (!_foreignKeys.WasOff || !CanContinue())
        {
            return;
        }

        if (!_foreignKeys.RanWithout)
        {
            if (_ordinal == 1 && !_client.IsPresent)
            {
                _answer.RollBack(start);
                Fail(ResultCode.Authorization, session.Errors.ForeignKeysPragmaAlone);
            }

            return;
        }

        if (NewlyBrokenKeys() is { } violations)
        {
            Fail(ResultCode.ConstraintForeignKey, violations);
        }
    }

    private void RecordBrokenBefore()
    {
        (_foreignKeys.BrokenBefore, _foreignKeys.RowsBefore) = ([], null);
        if (!_foreignKeys.MayBeBroken)
        {
            return;
        }

        if (session.Rules.ComparesBrokenRows)
        {
            _foreignKeys.RowsBefore = ReadBrokenRows();
        }
        else
        {
            _foreignKeys.BrokenBefore = CountBrokenKeys(skipsMissingTables: false);
        }
    }

    // Describes the new violations; null if there are none, or if the entry must be retried to find out.
    private string? NewlyBrokenKeys()
    {
        // Rows that reference a missing table don't count: the next request may be the next step of a rebuild.
        bool skipsMissingTables = DropsWithoutCascade;
        Dictionary<string, long> broken = CountBrokenKeys(skipsMissingTables);
        if (broken.Count == 0 || Refusal is not null)
        {
            return null;
        }

        if (!_foreignKeys.MayBeBroken)
        {
            (_foreignKeys.MayBeBroken, _mustRetry) = (true, true);
            return null;
        }

        if (_foreignKeys.RowsBefore is { } rows)
        {
            return DescribeViolations(rows, skipsMissingTables);
        }

        Dictionary<string, long> before = _foreignKeys.BrokenBefore;
        if (
            broken.FirstOrDefault(each => each.Value > before.GetValueOrDefault(each.Key)) is
            { Key: { } description } worse
        )
        {
            return session.Errors.NewViolations(worse.Value - before.GetValueOrDefault(description), description);
        }

        return null;
    }

    // Counts violating rows, keyed by a description of the child and parent tables.
    private Dictionary<string, long> CountBrokenKeys(bool skipsMissingTables)
    {
        var broken = new Dictionary<string, long>(StringComparer.OrdinalIgnoreCase);
        foreach (string table in TableShape.Column(session.Connection, BrokenKeys.Tables(session.Rules)))
        {
            if (Refusal is not null)
            {
                break;
            }

            CountBrokenKeys(table, broken, skipsMissingTables);
        }

        return broken;
    }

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
        else if (skipsMissingTables && Refusal is null)
        {
            foreach (string parent in parents.Where(parent => !HasTable(parent)))
            {
                broken.Remove(session.Errors.MissingParentRows(table, parent));
            }
        }

        return checkError is null;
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
        session.Hooks.BeginSteps(_meter.Left * session.Rules.StepsOfUpkeep);
        int code = check.Step();
        for (; code == ResultCode.Row && !_meter.IsSpent; code = check.Step())
        {
            onRow(check);
        }

        session.Hooks.EndSteps();
        bool wasInterrupted = session.Hooks.WasInterrupted;
        _meter.Pay(check.Steps / session.Rules.StepsOfUpkeep);
        if (wasInterrupted || _meter.IsSpent)
        {
            _meter.Spend();
            Refuse(ResultCode.Interrupt, session.Limits.OverBudget(_head.StepBudget));
            return null;
        }

        string message = session.Connection.Message;
        return code == ResultCode.Done ? null
            : ErrorClass.IsResult(code, session.Vfs.SawFailure) ? message
            : throw new SqliteException(code, message);
    }
}
