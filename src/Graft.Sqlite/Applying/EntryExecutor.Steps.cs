namespace Graft.Sqlite;

/// <content>Steps a compiled statement.</content>
internal sealed partial class EntryExecutor
{
    // Returns Done or an error code, or sets isTooLarge if the result became too large. Also counts the rows that the
    // statement returned or, if it has no result columns, changed.
    private int Step(
        SqliteStatement statement,
        StatementTraits traits,
        int level,
        in SqlCost cost,
        out bool isTooLarge,
        out long rows
    )
    {
        int valueBytesMax = BytesOf(cost, level);
        (isTooLarge, rows) = (false, 0);
        SqliteLibrary library = session.Connection.Library;
        unsafe
        {
            if (session.Hooks.Settings.AreStale && traits.HasFlag(StatementTraits.TouchesVirtual))
            {
                session.Hooks.Settings.Reload(session.Connection, _authorizer.FullTextTables);
            }

            int before = library.TotalChanges(session.Connection.Handle);
            int share = ShareOf(traits);
            long left = _meter.StepsLeft(level) * share;
            statement.ResetSteps();
            session.LimitValues(valueBytesMax);
            session.LimitPatterns(WriteLimits.PatternBytesFor(valueBytesMax));
            session.Functions.Begin(_meter.Left, _meter.LeftAtOnce);
            session.Functions.Vectors?.Write = statement;
            session.Functions.Recorded.IsOn =
                _calls.AreOpen && session.Functions.Recorded.AreSupported && statement.IsReadOnly;
            _authorizer.BeginRun(traits);
            session.Hooks.Ids?.BeginStatement();
            long lastBefore = library.LastInsertRowId(session.Connection.Handle);
            session.Hooks.BeginSteps(
                traits.HasFlag(StatementTraits.TouchesVirtual)
                    ? Math.Min(left, long.MaxValue / VirtualFactor) * VirtualFactor
                    : left
            );
            LimitTriggerDepth(statement, cost.Frames, traits, valueBytesMax);
            int code = statement.Step();
            int columns = statement.ColumnCount;
            if (columns > 0 && code is ResultCode.Row or ResultCode.Done)
            {
                _answer.BeginColumns(_item, statement, columns);
            }

            bool canContinue = true;
            while (code == ResultCode.Row && canContinue)
            {
                WriteRow(statement, traits, columns);
                canContinue =
                    !_answer.IsOverLimit
                    && (
                        !_calls.IsLong
                        || !_answer.IsChunkReady
                        || EmitChunk(statement, columns, (statement.Steps / share) << (2 * level))
                    );
                code = canContinue ? statement.Step() : code;
            }

            isTooLarge = !canContinue && (_answer.IsOverLimit || _calls.IsOutOfSpace);
            session.Hooks.EndSteps();
            session.Functions.End();
            session.Functions.Vectors?.Write = null;
            session.LimitValues(FixedSettings.ValueBytesMax);
            session.LimitPatterns(FixedSettings.PatternBytesMax);
            _authorizer.IsTrusted = true;
            _meter.PaySteps((statement.Steps + StepsOfCheck(statement)) / share, level);
            _meter.Pay(session.Functions.Paid);
            PayForIds();

            // After an insert that is a command to a full-text index, SQLite's last rowid comes from an uninitialized
            // variable.
            if (traits.HasFlag(StatementTraits.InsertsVirtual))
            {
                library.SetLastInsertRowId(session.Connection.Handle, session.Hooks.VirtualRowId ?? lastBefore);
            }

            if (code != ResultCode.Done)
            {
                session.Hooks.Settings.AreStale = true;
                return code;
            }

            long affected =
                library.TotalChanges(session.Connection.Handle) == before ? 0
                : library.Changes(session.Connection.Handle) is var changes
                && (changes != 0 || Counts(statement, traits))
                    ? changes
                : _changes;
            long lastRowId = library.LastInsertRowId(session.Connection.Handle);
            if (columns > 0)
            {
                rows = _calls.RowsEmitted + _answer.EndRows(affected, lastRowId);
            }
            else
            {
                rows = affected;
                _answer.WriteChange(_item, affected, lastRowId);
            }

            isTooLarge = _answer.IsOverLimit;
            return code;
        }
    }
}
