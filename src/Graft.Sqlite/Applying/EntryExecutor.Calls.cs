using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// <content>Interactive transactions, whose calls run sequentially within one entry. Per-transaction connection state
/// carries over between calls: the random generator, <c>changes()</c>, the last rowid, savepoints and deferred foreign
/// keys.</content>
/// </summary>
internal sealed partial class EntryExecutor
{
    // Copying and hashing this many bytes of a large result takes about as long as one step.
    private const int AnswerBytesPerStep = 256;

    private readonly OpenCalls _calls = new();

    /// <summary>Whether the executor runs on a fork: a private copy of the database that is never committed.</summary>
    internal bool IsForked
    {
        get => _calls.IsForked;
        init => _calls.IsForked = value;
    }

    /// <inheritdoc cref="OpenCalls.Pieces"/>
    internal ResultChunks? Pieces
    {
        set => _calls.Pieces = value;
    }

    /// <inheritdoc cref="OpenCalls.IsCheck"/>
    internal bool IsCheck
    {
        get => _calls.IsCheck;
        set => _calls.IsCheck = value;
    }

    /// <summary>The value level (see <see cref="EntryMeter"/>) that the call needs.</summary>
    internal int Level => _level;

    /// <summary>
    /// Whether the calls after a retried call start at that call's value level (see <see cref="EntryMeter"/>). If the
    /// retry had a cause other than long values, the later calls keep their own levels, as they did on the originating
    /// node, where they ran after the retry. SQL rule set 2 raises their levels in either case.
    /// </summary>
    internal bool RaisesLaterCalls(TransactionCall call) => _level > call.Level || !session.Rules.KeepsLevels;

    /// <summary>Whether a statement that may have written has run since the transaction began.</summary>
    internal bool HasWritten => _calls.HaveWritten;

    /// <summary>Whether a statement in the last call failed.</summary>
    internal bool HasFailed => _failed;

    /// <summary>Whether the result of the last call exceeded the size limit.</summary>
    internal bool HasLongAnswer => _answer.IsOverLimit;

    /// <summary>The digest of the last call's results.</summary>
    internal UInt128 AnswerDigest => session.Functions.Recorded.With(_answer.Digest());

    /// <inheritdoc cref="RecordedFunctionResults.Take"/>
    internal ReadOnlyMemory<byte> TakeRecorded() => session.Functions.Recorded.Take();

    /// <summary>
    /// The table in which the last call needed a rowid that was already in use; null if there is none.
    /// </summary>
    internal string? TakenTable => session.Hooks.Ids?.Taken;

    /// <summary>Reloads the session's schema information if the last call changed the schema.</summary>
    internal void UpdateSchema() => RefreshSchema();

    /// <summary>
    /// Sets the statements to skip in subsequent transactions. Their ordinals count across all calls of a transaction.
    /// </summary>
    internal void Skip(IReadOnlyList<SkippedStatement> statements) => _calls.Skipped = statements;

    /// <summary>Begins an interactive transaction inside the batch's transaction.</summary>
    /// <param name="head">The transaction's settings.</param>
    /// <param name="isAgain">Whether this is a retry of the transaction from the start.</param>
    internal void BeginCalls(in TransactionHead head, bool isAgain)
    {
        _head = new SqlCommandHead(
            AllOrNothing: false,
            BindStrictly: false,
            head.StepBudget,
            SqlFormat.CommandAnswerBytesMax
        )
        {
            TimeLimit = head.TimeLimit,
        };
        Begin(new AppliedAt(default, head.Time, head.Seed), _calls.Skipped, isReplay: !IsForked);
        (_calls.AreOpen, _inTransaction, _authorizer.IsInteractive, _calls.Ids) = (true, true, true, head.Ids);
        session.Hooks.Ids?.BeginTransaction();
        _foreignKeys.MayBeBroken &= isAgain;
        _modes.SavesFrom = isAgain ? _modes.SavesFrom : int.MaxValue;
        if (head.ForeignKeysOff)
        {
            BeginWithoutForeignKeys();
        }
    }

    private void BeginWithoutForeignKeys()
    {
        if (!session.EnforcesForeignKeys)
        {
            return;
        }

        // The check at commit would reveal referencing rows in tables that the account may not read.
        if (_authorizer.Rights is { } rights)
        {
            Refuse(ResultCode.Authorization, rights.SchemaChangeError());
            return;
        }

        RecordBrokenBefore();
        _foreignKeys.Set(isOff: true);
    }

    /// <summary>Runs a call. The result remains available until the next call.</summary>
    /// <param name="call">The call. An empty body checks whether the transaction could be committed now.</param>
    /// <exception cref="SqlFormatException">The call is malformed; nothing was executed.</exception>
    /// <exception cref="SqliteException">An error local to this node. The state is now unknown.</exception>
    internal CallEnd RunCall(TransactionCall call)
    {
        SqlItemReader items = default;
        _calls.IsLong = false;
        _calls.Pieces?.Restart();
        if (!call.Body.IsEmpty)
        {
            SqlCommandHead head = SqlCommandCodec.ReadHead(call.Body, out items, int.MaxValue);
            items.Validate();
            _calls.IsLong = head.AnswerBytesMax == int.MaxValue;
            _head = head with
            {
                StepBudget = _head.StepBudget,
                AnswerBytesMax = Math.Min(head.AnswerBytesMax, SqlQuery.AnswerBytesCeiling),
            };
        }

        long stepsBefore = _meter.Used;
        session.Hooks.Enter();
        _answer.Begin(_head.AnswerBytesMax);
        (_calls.EarlierTraits, _traits) = (_calls.EarlierTraits | _traits, StatementTraits.None);
        (_level, _item, _failed) = (Math.Min(call.Level, session.Rules.ValueLevelMax), 0, false);
        AdoptConnection(items);

        // Needed even for a call without statements: state left by an earlier entry is not the same on every node.
        session.Hooks.Ids?.BeginCall(call.Ids, isAgain: call.Digest is not null, _calls.Ids);
        session.Functions.Recorded.BeginCall(
            call.Digest is null ? default(ReadOnlyMemory<byte>?) : call.RecordedResults
        );
        bool isUnit = !call.Body.IsEmpty && _head.ExpectsRowCounts;
        if (isUnit)
        {
            session.Transaction.Begin();
        }

        while (!call.Body.IsEmpty && CanContinue() && items.ReadItem())
        {
            RunItem(ref items);
        }

        session.Hooks.Ids?.EndCall();
        if (call.Body.IsEmpty)
        {
            ValidateCommit();
        }
        else
        {
            AddVirtualTables();
            _tableRows.Clear();
        }

        if (isUnit)
        {
            EndUnit();
        }

        return EndCall(stepsBefore);
    }

    /// <summary>Returns the result of the last call, or the reason the transaction cannot continue.</summary>
    internal ReadOnlyMemory<byte> TakeAnswer()
    {
        if (_lost is { Ordinal: SkippedStatement.Whole } whole)
        {
            Refuse(whole.Code, whole.Message);
        }
        else if (Refusal is null && _answer.IsOverLimit)
        {
            // The limit was exceeded by the error of a statement that rolled back the transaction.
            Refuse(ResultCode.TooBig, session.Errors.ResultTooLarge(_head.AnswerBytesMax));
        }

        _answer.WriteConnection(Refusal is null ? ReportConnection(isCommitted: false) : null);
        return Refusal is null
            ? _answer.Release(_calls.StepsOfLast)
            : _answer.Refuse(_calls.StepsOfLast, RefusalCode, Encoding.UTF8.GetBytes(Refusal));
    }

    /// <summary>Returns the result of a command in which a call was rejected.</summary>
    internal byte[] TakeRefusal()
    {
        _answer.Begin(SqlFormat.CommandAnswerBytesMax);
        return _answer.Refuse(ReportedSteps, RefusalCode, Encoding.UTF8.GetBytes(Refusal!));
    }

    /// <summary>Returns the result of a command that is rejected without running.</summary>
    internal byte[] RefuseWhole(SkippedStatement rejection)
    {
        _answer.Begin(SqlFormat.CommandAnswerBytesMax);
        return _answer.Refuse(rejection.Steps, rejection.Code, Encoding.UTF8.GetBytes(rejection.Message));
    }

    /// <summary>Handles a call that rolled back the batch's transaction.</summary>
    /// <returns>
    /// The rejection to return when the batch is replayed, or the statement to skip in the replay. If the budget was
    /// exhausted, the original error is kept.
    /// </returns>
    internal SkippedStatement EndLost(int code, string reason)
    {
        SkippedStatement lost = _lost!;
        ForgetCalls();
        return lost.FailsAlone ? lost
            : lost.Ordinal == SkippedStatement.Whole && !HasLongAnswer ? lost with { Steps = ReportedSteps }
            : new SkippedStatement(SkippedStatement.Whole, code, reason, ReportedSteps, default);
    }

    /// <summary>Keeps the transaction's changes.</summary>
    /// <returns>The result of the commit command.</returns>
    internal byte[] KeepCalls()
    {
        session.Hooks.Ids?.KeepTransaction();
        Keep();
        EndCalls();
        return CommitResult();
    }

    /// <summary>Returns the result of a commit whose check has passed.</summary>
    internal byte[] CommitResult()
    {
        _answer.Begin(SqlFormat.AnswerBytesMin);
        _answer.WriteChange(0, 0, 0);
        _answer.WriteConnection(ReportConnection(isCommitted: true));
        return _answer.End(ReportedSteps);
    }

    /// <summary>Rolls back the transaction's changes, unless that has already happened.</summary>
    /// <returns>The rejection of the commit command.</returns>
    internal byte[] UndoCalls(int code, string reason)
    {
        if (_calls.AreOpen)
        {
            Undo(session.Entry);
            EndCalls();
        }

        _answer.Begin(SqlFormat.CommandAnswerBytesMax);
        return _answer.Refuse(ReportedSteps, code, Encoding.UTF8.GetBytes(reason));
    }

    /// <summary>Resets the connection for a new transaction after the SQLite transaction was rolled back.</summary>
    /// <returns>Whether the connection's schema information may be stale.</returns>
    internal bool ForgetCalls()
    {
        bool hasChanged =
            _schemaStale
            || ((_traits | _calls.EarlierTraits) & (StatementTraits.WritesStatistics | StatementTraits.ChangesSchema))
                != 0;
        (_calls.AreOpen, _authorizer.IsInteractive, _schemaStale) = (false, false, false);
        ForgetSwitches();
        _answer.ReleaseBuffer();
        return hasChanged;
    }

    // A call with expected row counts is atomic, and the transaction continues if the call fails. Anything that aborts
    // the transaction also rolls back the call.
    private void EndUnit()
    {
        if (_lost is not null || _mustRetry || Refusal is not null)
        {
            return;
        }

        if (_failed)
        {
            UndoWithin(session.Transaction);
        }
        else
        {
            session.Transaction.Release();
        }
    }

    // Emits a chunk of the result between two rows. Returns false if the statement must stop.
    private bool EmitChunk(SqliteStatement statement, int columns, long steps)
    {
        _calls.RowsEmitted += _answer.EndRows(0, 0);
        _meter.Pay(_answer.Length / AnswerBytesPerStep);
        _calls.IsOutOfSpace =
            !_answer.IsOverLimit
            && _answer.EndChunk(isWanted: _calls.Pieces is not null) is { } piece
            && !_calls.Pieces!.TryAdd(piece);
        if (_answer.IsOverLimit || _calls.IsOutOfSpace || _meter.Left < steps)
        {
            return false;
        }

        _calls.ChunkStart = _answer.Mark();
        _answer.BeginColumns(_item, statement, columns);
        return true;
    }

    private CallEnd EndCall(long stepsBefore)
    {
        if (_lost is null && !_mustRetry && Refusal is null)
        {
            ValidateCall();
        }

        _calls.StepsOfLast = _authorizer.Rights is BytecodePermissionCheck ? 0 : _meter.Used - stepsBefore;
        if (_lost is { } lost)
        {
            if (lost.Ordinal != SkippedStatement.Whole)
            {
                Fail(lost.Code, lost.Message);
            }

            return CallEnd.Lost;
        }

        if (!_mustRetry && Refusal is null)
        {
            return CallEnd.Done;
        }

        Undo(session.Entry);
        EndCalls();
        return Refusal is null ? CallEnd.Rises : CallEnd.Refused;
    }

    // Problems that a later call cannot fix abort the transaction. The same problems cause a whole request to be
    // rejected.
    private void ValidateCall()
    {
        if (session.Hooks.SawLastRowId)
        {
            Refuse(ResultCode.Constraint, session.Errors.MaximumRowId);
            return;
        }

        ValidateSchema();
        if (Refusal is null && _answer.IsOverLimit)
        {
            Refuse(ResultCode.TooBig, session.Errors.ResultTooLarge(_head.AnswerBytesMax));
        }
    }

    private void ValidateCommit()
    {
        string? broken =
            HasDeferredViolations() ? SqliteMessages.ForeignKey
            : _foreignKeys.RanWithout ? NewlyBrokenKeys()
            : null;
        if (broken is not null)
        {
            Fail(ResultCode.ConstraintForeignKey, broken);
        }
        else if (WhyNotDiscardTemporary is { } reason)
        {
            Fail(ResultCode.Error, reason);
        }
        else if (CanContinue() && WhyNotReturnTemporary() is { } tooLarge)
        {
            Fail(ResultCode.TemporaryTooLarge, tooLarge);
        }
        else if (CanContinue())
        {
            WriteChange(0);
        }
    }

    private void EndCalls()
    {
        _traits |= _calls.EarlierTraits;
        ForgetPragma();
        FollowChanges();
        ForgetSwitches();
        _answer.ReleaseBuffer();
        (_calls.AreOpen, _authorizer.IsInteractive) = (false, false);
    }

    // FTS4 flushes pending data at a client's savepoint, just as at Graft's own savepoints.
    private void ChangeSavepoint(SqliteStatement statement, StatementTraits traits)
    {
        if (_head.ExpectsRowCounts)
        {
            Fail(ResultCode.Error, session.Errors.SavepointWithRowCounts);
            return;
        }

        if (traits.HasFlag(StatementTraits.RollsBackTo))
        {
            session.Single.FinishIndexes();
        }

        int code = Savepoint.Step(session, statement);
        if (code != ResultCode.Done)
        {
            string message = session.Connection.Message;
            statement.Reset();
            FailOrThrow(code, message);
            return;
        }

        statement.Reset();
        if (traits.HasFlag(StatementTraits.RollsBackTo))
        {
            _schemaStale |= session.SchemaChanged;
            FollowUndone();
        }

        WriteChange(0);
    }
}
