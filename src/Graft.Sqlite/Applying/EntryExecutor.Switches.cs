using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// <content>Pragmas that apply to the rest of the request, and virtual tables in the form used by dumps from SQLite's
/// shell.</content>
/// </summary>
internal sealed partial class EntryExecutor
{
    private readonly VirtualTableRows _tableRows = new();
    private readonly StatementModes _modes = new(session);

    private void Switch(StatementTraits traits)
    {
        if ((traits & (StatementTraits.SuspendsForeignKeys | StatementTraits.ResumesForeignKeys)) != 0)
        {
            SwitchForeignKeys(traits.HasFlag(StatementTraits.SuspendsForeignKeys));
            return;
        }

        if ((traits & (StatementTraits.KeepsReferences | StatementTraits.FollowsReferences)) != 0)
        {
            _modes.SetLegacyAlterTable(traits.HasFlag(StatementTraits.KeepsReferences));
            _client.Set(PragmaFlags.LegacyAlterTable, _modes.KeepsReferences);
        }
        else if ((traits & (StatementTraits.TriggersRecurse | StatementTraits.TriggersRunOnce)) != 0)
        {
            _modes.SetRecursiveTriggers(traits.HasFlag(StatementTraits.TriggersRecurse));
            _client.Set(PragmaFlags.RecursiveTriggers, _modes.TriggersRecurse);
        }
        else if (traits.HasFlag(StatementTraits.OpensSchema))
        {
            _tableRows.AreAccepted = true;
            _client.Set(PragmaFlags.WritableSchema, isOn: true);
        }
        else
        {
            AddVirtualTables();
            _client.Set(PragmaFlags.WritableSchema, isOn: false);
        }

        WriteChange(0);
    }

    // Rejects a request that contains only the pragma: the client expects the connection to retain the setting, which
    // ends with the request.
    private void CheckRecursiveTriggers(SqlAnswerMark start)
    {
        if (_modes.TriggersRecurse && _ordinal == 1 && !_calls.AreOpen && !_client.IsPresent && CanContinue())
        {
            _answer.RollBack(start);
            Fail(ResultCode.Authorization, session.Errors.RecursiveTriggersPragmaAlone);
        }
    }

    private void ForgetSwitches()
    {
        _foreignKeys.Resume();
        _modes.SetLegacyAlterTable(isOn: false);
        _modes.SetRecursiveTriggers(isOn: false);
        _tableRows.AreAccepted = false;
        _tableRows.Clear();
    }

    // Hold back the row until all of the virtual table's shadow tables exist. SQLite's shell likewise sees the table
    // only after the schema is reloaded.
    private void AddSchemaRow(VirtualTableRow row)
    {
        _ordinal++;
        SqlCost cost = session.Measure.First(row.Sql, session.Costs, out _);
        if (!PayFor(cost))
        {
            return;
        }

        // Compile the SQL without running it, in order to authorize the statement like any other CREATE VIRTUAL TABLE
        // and to verify that the definition is valid in a schema.
        _authorizer.Rights?.BeginText(row.Sql);
        _authorizer.BeginPrepare(session.Costs, _meter.LeftAtOnce, [], session.HasOpenForeignKeys());
        int code = session.Connection.TryPrepare(row.Sql, keep: false, out SqliteStatement? statement, out int used);
        _authorizer.IsTrusted = true;
        statement?.Dispose();
        _traits |= _authorizer.Traits;
        if (code != ResultCode.Ok)
        {
            (code, string message) = session.Errors.Translate(code, session.Connection.Message, _authorizer.Refusal);
            FailOrThrow(code, message);
        }
        else if (
            used != row.Sql.Length
            || !_authorizer.Traits.HasFlag(StatementTraits.ChangesSchema)
            || !row.MatchesDefinition
            || _tableRows.Has(row)
        )
        {
            Fail(ResultCode.Error, session.Errors.InvalidVirtualTableRow(Encoding.UTF8.GetString(row.Name)));
        }
        else
        {
            _tableRows.Add(row);
            _calls.HaveWritten = true;
            WriteChange(1);
        }
    }

    private void AddVirtualTables()
    {
        _tableRows.AreAccepted = false;
        if (_tableRows.All.Count == 0 || !CanContinue() || !PayForSchema(StatementTraits.ChangesSchema))
        {
            return;
        }

        foreach (VirtualTableRow row in _tableRows.All)
        {
            if (!row.TryAdd(session))
            {
                Refuse(ResultCode.Error, session.Errors.TableExists(Encoding.UTF8.GetString(row.Name)));
                return;
            }

            if (row.HasAutomerge(session.Connection))
            {
                Refuse(ResultCode.Error, session.Errors.Automerge);
                return;
            }
        }

        _tableRows.Clear();

        // This reloads the schema, which makes SQLite see the new tables.
        session.ReloadStatistics();
    }

    private unsafe void WriteChange(long affected) =>
        _answer.WriteChange(_item, affected, session.Connection.Library.LastInsertRowId(session.Connection.Handle));
}
