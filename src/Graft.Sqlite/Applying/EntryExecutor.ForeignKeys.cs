using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// <content>Handles <c>PRAGMA foreign_keys=OFF</c>, the first step of any migration that recreates a table. With
/// foreign keys enforced, dropping the old table would delete the rows that reference it.</content>
/// </summary>
internal sealed partial class EntryExecutor
{
    private readonly ForeignKeySwitch _foreignKeys = new(session);

    // A standalone statement is its own transaction.
    private void RestartKeys()
    {
        if (session.Rules.JudgesKeysByStatement && !_inTransaction && !IsAtomic)
        {
            session.DeferredKeys.Restart();
        }
    }

    private void SwitchForeignKeys(bool isOff)
    {
        // The pragma is a no-op inside a transaction (https://sqlite.org/pragma.html#pragma_foreign_keys).
        if (_calls.AreOpen)
        {
            WriteChange(0);
            return;
        }

        if (!session.EnforcesForeignKeys && !isOff && !session.Rules.AcceptsForeignKeysOn)
        {
            Fail(ResultCode.Error, Refusals.ForeignKeysFixed);
            return;
        }

        if (session.EnforcesForeignKeys && isOff != _foreignKeys.IsOff)
        {
            if (isOff && !_foreignKeys.WasOff)
            {
                RecordBrokenBefore();
            }

            _foreignKeys.Set(isOff);
        }

        WriteChange(0);
    }

    // New violations roll back the request, but it need not fix existing ones. There are rarely any, so they are
    // counted only if violations exist now. The request is then retried to count them, as it is for longer values.
    private void CheckForeignKeys(SqlAnswerMark start)
    {
        if (!_foreignKeys.WasOff || !CanContinue())
        {
            return;
        }

        if (!_foreignKeys.RanWithout)
        {
            if (_ordinal == 1)
            {
                _answer.RollBack(start);
                Fail(ResultCode.Authorization, Refusals.ForeignKeysAlone);
            }

            return;
        }

        if (NewlyBrokenKeys() is { } worse)
        {
            Fail(ResultCode.ConstraintForeignKey, worse);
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
        if (broken.FirstOrDefault(each => each.Value > before.GetValueOrDefault(each.Key)) is { Key: { } where } worse)
        {
            return MoreRows(worse.Value - before.GetValueOrDefault(where), where);
        }

        return null;
    }

    // Counts violating rows, keyed by a description of the child and parent tables.
    private Dictionary<string, long> CountBrokenKeys(bool skipsMissingTables)
    {
        var broken = new Dictionary<string, long>(StringComparer.OrdinalIgnoreCase);
        foreach (string table in TableShape.Column(session.Connection, BrokenKeys.Tables))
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
            $"PRAGMA foreign_key_check({TableShape.Quoted(table)})"
        );
        string? unclear = pragma is null ? session.Connection.Message : ReadRows(pragma, check =>
            {
                string parent = NameText.Of(check.Bytes(2));
                parents.Add(parent);
                string where = Missing(table, parent);
                broken[where] = broken.GetValueOrDefault(where) + 1;
            });
        if (unclear is not null)
        {
            // The foreign key references columns that are not unique, so it cannot be checked and the table cannot be
            // written.
            broken[$"of {table} have a key that can't be checked ({unclear})"] = 1;
        }
        else if (skipsMissingTables && Refusal is null)
        {
            foreach (string parent in parents.Where(parent => !HasTable(parent)))
            {
                broken.Remove(Missing(table, parent));
            }
        }

        return unclear is null;
    }

    private static string Missing(string table, string parent) =>
        $"of {table} refer to rows of {parent} that aren't there";

    private static string MoreRows(long count, string where) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Refusals.ForeignKey}: with this request, {count} more rows {where}"
        );

    // Reads rows for the check and charges the steps to the request. Returns SQLite's error message if it rejects the
    // statement; null on success or if the budget ran out.
    private string? ReadRows(string sql, Action<SqliteStatement> take)
    {
        using SqliteStatement check = session.Connection.Prepare(sql);
        return ReadRows(check, take);
    }

    private string? ReadRows(SqliteStatement check, Action<SqliteStatement> take)
    {
        session.Hooks.BeginSteps(_meter.Left * session.Rules.StepsOfUpkeep);
        int code = check.Step();
        for (; code == ResultCode.Row && !_meter.IsSpent; code = check.Step())
        {
            take(check);
        }

        session.Hooks.EndSteps();
        bool wasCut = session.Hooks.WasInterrupted;
        _meter.Pay(check.Steps / session.Rules.StepsOfUpkeep);
        if (wasCut || _meter.IsSpent)
        {
            _meter.Spend();
            Refuse(ResultCode.Interrupt, Refusals.OverBudget(_head.StepBudget, session.Rules));
            return null;
        }

        string message = session.Connection.Message;
        return code == ResultCode.Done ? null
            : ErrorClass.IsResult(code, session.Vfs.SawFailure) ? message
            : throw new SqliteException(code, message);
    }
}
