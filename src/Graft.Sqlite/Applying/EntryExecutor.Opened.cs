namespace Graft.Sqlite;

/// <summary><content>Checks that can reject a compiled statement.</content></summary>
internal sealed partial class EntryExecutor
{
    private readonly StatementGate _gate = new(session.Connection, session.Errors, session.Rules.HidesOwnTables);

    // Hide the step count from restricted accounts: rows that a view filters out take steps too.
    private long ReportedSteps => _authorizer.Rights is BytecodePermissionCheck ? 0 : _meter.Used;

    private (int Code, string Reason)? WhyNotRun(
        SqliteStatement statement,
        StatementTraits traits,
        ReadOnlySpan<byte> sql
    )
    {
        if (traits == StatementTraits.Pragma && statement.Name(0).SequenceEqual("data_version"u8))
        {
            return (ResultCode.Authorization, session.Errors.PragmaNotAllowed("data_version"));
        }

        if (
            traits.HasFlag(StatementTraits.ChangesSchema)
            && session.Rules.HasDecimals
            && SchemaCollations.HasDecimal(sql)
        )
        {
            return (ResultCode.Authorization, session.Errors.DecimalCollationInSchema);
        }

        if (RenamesToReserved(sql, traits))
        {
            return (ResultCode.Authorization, SqlErrors.ReservedTemporaryName);
        }

        // An INSERT has result columns only with RETURNING.
        if (
            traits.HasFlag(StatementTraits.MarksLocale)
            && (
                statement.ColumnCount > 0
                || !LocaleCalls.AreColumns(sql)
                || (session.Rules.RestrictsLocales && LocaleCalls.AreSortedWithOtherValues(sql))
            )
        )
        {
            return (ResultCode.Authorization, session.Errors.LocaleNotAllowed);
        }

        // SQLite 3.35 returns arbitrary memory or crashes if a write to a view returns the rowid.
        return traits.HasFlag(StatementTraits.ChangesView) && session.Measure.ReturnsRowId(sql)
            ? (ResultCode.Error, session.Errors.ViewRowId)
            : null;
    }

    // SQLite's error contains the text of an unnamed CHECK constraint, or the name of an expression index
    // (sqlite3UniqueConstraint in insert.c). Hide both from an account that has write but not read permission on the
    // table.
    private string WithoutCondition(int code, string message)
    {
        bool isHidden =
            session.Rules.HidesConditions
            && _authorizer.Rights is BytecodePermissionCheck { WritesHidden: true }
            && (code == ResultCode.ConstraintCheck || message.Contains(": index '", StringComparison.Ordinal));
        return isHidden ? message.Split(':')[0] : message;
    }

    private void WriteRow(SqliteStatement statement, StatementTraits traits, int columns)
    {
        const int NameColumn = 1;
        bool isOurs = traits.HasFlag(StatementTraits.ListsTables) && OwnNames.IsOurs(statement.Bytes(NameColumn));
        if (!isOurs && !traits.HasFlag(StatementTraits.TellsOfOwn))
        {
            _answer.WriteRow(statement, columns);
        }
    }

    private int TryPrepare(ReadOnlySpan<byte> text, out SqliteStatement? statement, out int used) =>
        _gate.TryPrepare(
            text,
            session.Names,
            (BytecodePermissionCheck?)_authorizer.Rights,
            isWrite: !session.ReplicatesEffects,
            out statement,
            out used
        );

    private int Prepare(ReadOnlySpan<byte> text, out SqliteStatement? statement, out int used)
    {
        if (!session.Rules.JudgesOpenedTables)
        {
            return session.Connection.TryPrepare(text, keep: true, out statement, out used);
        }

        int code = TryPrepare(text, out statement, out used);

        // SQLite computes a view's columns once per connection (sqlite3ViewGetColumnNames in build.c), and reports a
        // failure only to the first statement. So every node uses the outcome of the second attempt.
        if (ResultCode.Primary(code) == ResultCode.Error && session.Rules.PreparesTwice && _authorizer.Refusal is null)
        {
            code = TryPrepare(text, out statement, out used);
        }

        _authorizer.Refusal ??= _gate.Refusal;
        if (LacksVectorSearch(code))
        {
            _authorizer.Refusal ??= VectorErrors.NeedsEffects;
            return ResultCode.Authorization;
        }

        return code;
    }
}
