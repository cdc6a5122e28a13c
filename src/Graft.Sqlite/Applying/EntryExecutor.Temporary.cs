namespace Graft.Sqlite;

/// <content>
/// Recreates a connection's temporary objects, and keeps a request from losing the rows that it holds in them
/// (docs/internals/sqlite-effects.md, "Temporary objects").
/// </content>
internal sealed partial class EntryExecutor
{
    /// <summary>Why discarding the temporary objects now could lose rows; null if that is safe.</summary>
    /// <remarks>
    /// SQLite resolves a name in the temporary schema first and then in the main one (sqlite3FindTable in build.c), so
    /// a later statement that is meant for a discarded table would use the stored table that it hid.
    /// </remarks>
    internal string? WhyNotDiscardTemporary =>
        !_client.MayLoseTemporary ? null
        : session.Temporary.UnusedCopy is { } table ? SqlErrors.UnusedTemporaryCopy(table)
        : HasConnection && session.Temporary.UnusedTrigger is { } trigger ? ConnectionErrors.UnusedTrigger(trigger)
        : FindHiddenRelation() is { } name ? SqlErrors.TemporaryHidesStored(name)
        : null;

    /// <summary>Whether the transaction may have changed temporary objects that its connection keeps.</summary>
    internal bool MustReturnTemporary => _client.MustReturnTemporary(_traits | _calls.EarlierTraits);

    /// <inheritdoc cref="CarriedConnection.IsPresent"/>
    internal bool HasConnection => _client.IsPresent;

    private string? WhyNotReturnTemporary()
    {
        if (!_client.OwnsTemporary || !session.Temporary.IsUsed)
        {
            return null;
        }

        RefreshSchema();
        return _client.PrepareCommit(_traits | _calls.EarlierTraits);
    }

    // Runs the statements like the client's own, but on a separate budget. The objects end up outside the entry's
    // savepoint, so they survive its rollback, and a retry finds them in place.
    private bool TryRestore(TemporaryImage image)
    {
        if (session.Temporary.Objects.Count > 0)
        {
            return true;
        }

        (SqlCommandHead head, IReadOnlyList<SkippedStatement> skipped, int level, EntryMeter meter) = (
            _head,
            _skipped,
            _level,
            _meter
        );
        (_head, _skipped, _inTransaction) = (head with { AllOrNothing = true }, [], false);
        _meter = new EntryMeter();
        _meter.Begin(SqlRequest.StepBudgetMax, isTimed: false);
        SqlFailure? failure = TemporaryScript.Run(session.Connection, image, RunRestoring);
        (_head, _skipped, _level, _inTransaction) = (head, skipped, level, _calls.AreOpen);
        _meter = meter;
        _answer.Begin(head.AnswerBytesMax);
        if (failure is not null)
        {
            _lost = _lost is null ? null : new(SkippedStatement.Whole, failure.Code, failure.Message, 0, default);
            Refuse(failure.Code, failure.Message);
            return false;
        }

        session.Entry.Release();
        session.Entry.Begin();
        session.Temporary.Begin();
        session.Cache.Clear();
        (_traits, _ordinal, _failed, _calls.HaveWritten) = (StatementTraits.None, 0, false, false);
        return true;
    }

    private SqlFailure? RunRestoring(byte[] sql, ReadOnlySpan<SqlValue> values)
    {
        _level = 0;
        do
        {
            _answer.Begin(int.MaxValue);
            (_traits, _ordinal, _failed, _mustRetry) = (StatementTraits.None, 0, false, false);
            _binder.Clear();
            foreach (SqlValue value in values)
            {
                _binder.Add(default, value);
            }

            RunCompiled(sql, isOnlyItem: true);
        } while (_mustRetry && _ordinal == 1);

        // A second statement in a definition would have run without foreign keys.
        if (_ordinal > 1)
        {
            _mustRetry = false;
            return new SqlFailure(0, ResultCode.Error, ConnectionErrors.InvalidDefinition);
        }

        if (_lost is { } lost)
        {
            return new SqlFailure(0, lost.Code, lost.Message);
        }

        ValidateSchema();
        return Refusal is not null ? new SqlFailure(0, RefusalCode, Refusal)
            : _failed ? SqlAnswerCodec.FindFailure(_answer.End(0))
            : null;
    }

    private string? FindHiddenRelation() =>
        session.Temporary.Objects.Count == 0
            ? null
            : session
                .Names.Objects.Where(static each => each.IsRelation)
                .Select(static each => each.FoldedName)
                .FirstOrDefault(session.Temporary.Has);

    private static bool WritesOnlyTemporary(StatementTraits traits) =>
        (traits & (StatementTraits.WritesTemporary | StatementTraits.WritesMain)) == StatementTraits.WritesTemporary;

    // A request that would lose rows together with its temporary tables is rolled back. A statement that failed may be
    // the one that creates the copy, or the one that copies the rows back.
    private void ValidateTemporary()
    {
        if (Refusal is not null || (_failed && IsAtomic))
        {
            return;
        }

        if (_client.OwnsTemporary && WhyNotDiscardTemporary is null)
        {
            if (WhyNotReturnTemporary() is { } tooLarge)
            {
                Refuse(ResultCode.TemporaryTooLarge, session.Errors.NotApplied(tooLarge));
            }
        }
        else if (session.Temporary.Failure is var (code, error))
        {
            if (_traits.HasFlag(StatementTraits.WritesMain) || WhyNotDiscardTemporary is not null)
            {
                Refuse(code, SqlErrors.FailedWithTemporary(error));
            }
        }
        else if (WhyNotDiscardTemporary is { } reason)
        {
            Refuse(ResultCode.Error, session.Errors.NotApplied(reason));
        }
    }

    private void RecordCopies(SqliteStatement statement, StatementTraits traits, int code)
    {
        if (session.Temporary.IsUsed && _client.TracksCopies && code == ResultCode.Done)
        {
            session.Temporary.RecordStatement(statement.Sql, WritesOnlyTemporary(traits), session.Names.Objects);
        }
    }

    private void RecordFailure(int code, string error)
    {
        if (_traits.HasFlag(StatementTraits.CreatesTemporary))
        {
            session.Temporary.Failure ??= (code, error);
        }
    }

    // Rejects a request that needs a temporary table of an earlier request, because it may also drop the original. The
    // second execution for an undo skips rejected requests, so the outcome may depend on this node.
    private void RefuseIfExpired(ReadOnlySpan<byte> sql, int code, string error)
    {
        if (
            session.ReplicatesEffects
            && !_calls.AreOpen
            && !_client.OwnsTemporary
            && !session.Temporary.IsUsed
            && _authorizer.Rights is null
            && session.Hooks.Observer is null
            && !RebuildStatements.IsDropTable(sql)
            && session.Temporary.Recent?.Explain(error) is { } explained
        )
        {
            Refuse(code, session.Errors.NotApplied(explained));
        }
    }

    private string ExplainTemporarySpace(int code, string error, StatementTraits traits) =>
        code == ResultCode.Full && session.Temporary.IsUsed && traits.HasFlag(StatementTraits.WritesTemporary)
            ? SqlErrors.TemporarySpaceExceeded(error, TemporarySchema.BytesMax)
            : error;

    // The authorizer doesn't see a table's new name, and Graft's own SQL runs before the request ends.
    private static bool RenamesToReserved(ReadOnlySpan<byte> sql, StatementTraits traits)
    {
        if (!traits.HasFlag(StatementTraits.WritesTemporary) || !RebuildStatements.IsRenameTable(sql))
        {
            return false;
        }

        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        return TemporarySchema.IsReserved(SqlTokens.Name(sql, tokens[tokens.Count - 1]));
    }
}
