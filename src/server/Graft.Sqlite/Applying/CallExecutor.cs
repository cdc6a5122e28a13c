using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Runs an interactive transaction, whose calls run sequentially within one entry. Per-transaction connection state
/// carries over between calls: the random generator, <c>changes()</c>, the last rowid, savepoints and deferred foreign
/// keys.
/// </summary>
internal sealed class CallExecutor(WriterSession session, EntryPipeline pipeline)
{
    private IReadOnlyList<SkippedStatement> _skipped = [];

    // Allocates rowids for new rows; null when the calls are replayed.
    private IRowIds? _ids;
    private long _stepsOfLastCall;

    /// <inheritdoc cref="StatementStepper.Pieces"/>
    internal ResultChunks? Pieces
    {
        set => pipeline.Stepper.Pieces = value;
    }

    /// <summary>Whether the calls of the next commit have already run here, and passed the commit's checks.</summary>
    internal bool IsPrepared { get; set; }

    /// <summary>The value level (see <see cref="EntryMeter"/>) that the call needs.</summary>
    internal int Level => pipeline.Limits.Level;

    /// <summary>Whether a statement that may have written has run since the transaction began.</summary>
    internal bool HasWritten => Progress.HasWritten;

    /// <summary>Whether a statement in the last call failed.</summary>
    internal bool HasFailed => Outcome.HasFailed;

    /// <summary>The first failed statement of the last call; null if there is none.</summary>
    internal SqlFailure? FirstFailure => Outcome.FirstFailure;

    /// <summary>Whether the result of the last call exceeded the size limit.</summary>
    internal bool HasLongAnswer => Outcome.Answer.IsOverLimit;

    /// <summary>The digest of the last call's results.</summary>
    internal UInt128 AnswerDigest => session.Functions.Recorded.With(Outcome.Answer.Digest());

    /// <summary>
    /// The table in which the last call needed a rowid that was already in use; null if there is none.
    /// </summary>
    internal string? TakenTable => session.Hooks.Ids?.Taken;

    /// <inheritdoc cref="WriteClock.IsOutOfOrder"/>
    internal bool IsOutOfOrder => session.Clock.IsOutOfOrder;

    /// <inheritdoc cref="CarriedConnection.IsPresent"/>
    internal bool HasConnection => pipeline.Client.IsPresent;

    /// <summary>Whether the transaction may have changed temporary objects that its connection keeps.</summary>
    internal bool MustReturnTemporary => pipeline.Client.MustReturnTemporary(Progress.AllTraits);

    /// <inheritdoc cref="TemporaryGuard.WhyNotDiscardTemporary"/>
    internal string? WhyNotDiscardTemporary => pipeline.Temporary.WhyNotDiscardTemporary;

    private EntryProgress Progress => pipeline.Progress;

    private AttemptOutcome Outcome => pipeline.Outcome;

    /// <summary>
    /// Whether the calls after a retried call start at that call's value level (see <see cref="EntryMeter"/>). If the
    /// retry had a cause other than long values, the later calls keep their own levels, as they did on the originating
    /// node, where they ran after the retry. SQL rule set 2 raises their levels in either case.
    /// </summary>
    internal bool RaisesLaterCalls(TransactionCall call) =>
        !Outcome.IsLocalRetry && (pipeline.Limits.Level > call.Level || !session.Rules.KeepsLevels);

    /// <summary>Returns the error for a replay that has stopped at a call, or at the commit's check.</summary>
    internal string DescribeConflict(int call, int calls) =>
        IsOutOfOrder ? SqlErrors.TimeConflict(call, calls) : session.Errors.ResultConflict(call, calls);

    /// <inheritdoc cref="RecordedFunctionResults.Take"/>
    internal ReadOnlyMemory<byte> TakeRecorded() => session.Functions.Recorded.Take();

    /// <summary>Reloads the session's schema information if the last call changed the schema.</summary>
    internal void UpdateSchema() => pipeline.Schema.Refresh();

    /// <summary>
    /// Sets the statements to skip in subsequent transactions. Their ordinals count across all calls of a transaction.
    /// </summary>
    internal void Skip(IReadOnlyList<SkippedStatement> statements) => _skipped = statements;

    /// <summary>Begins an interactive transaction inside the batch's transaction.</summary>
    /// <param name="head">The transaction's settings.</param>
    /// <param name="isAgain">Whether this is a retry of the transaction from the start.</param>
    internal void BeginCalls(in TransactionHead head, bool isAgain)
    {
        Progress.Head = new SqlCommandHead(
            AllOrNothing: false,
            BindStrictly: false,
            head.StepBudget,
            SqlFormat.CommandAnswerBytesMax
        )
        {
            TimeLimit = head.TimeLimit,
        };
        pipeline.Begin(
            new AppliedAt(default, head.Time, head.Seed),
            _skipped,
            isReplay: !Progress.IsForked && head.Ids is null,
            head
        );
        (Progress.IsInteractive, Progress.InTransaction, _ids) = (true, true, head.Ids);
        session.Hooks.Ids?.BeginTransaction();
        pipeline.KeyCheck.MayBeBroken &= isAgain;
        pipeline.Failures.SavesFrom = isAgain ? pipeline.Failures.SavesFrom : int.MaxValue;
        if (head.ForeignKeysOff)
        {
            pipeline.Pragmas.BeginWithoutForeignKeys();
        }
    }

    /// <summary>Runs a call. The result remains available until the next call.</summary>
    /// <param name="call">The call. An empty body checks whether the transaction could be committed now.</param>
    /// <exception cref="SqlFormatException">The call is malformed; nothing was executed.</exception>
    /// <exception cref="SqliteException">An error local to this node. The state is now unknown.</exception>
    internal CallEnd RunCall(TransactionCall call)
    {
        SqlItemReader items = default;
        pipeline.Stepper.IsChunked = false;
        pipeline.Stepper.Pieces?.Restart();
        if (!call.Body.IsEmpty)
        {
            SqlCommandHead head = SqlCommandCodec.ReadHead(call.Body, out items, int.MaxValue, takesDryRun: false);
            items.Validate();
            pipeline.Stepper.IsChunked = head.AnswerBytesMax == int.MaxValue;
            Progress.Head = head with
            {
                StepBudget = Progress.Head.StepBudget,
                AnswerBytesMax = Math.Min(head.AnswerBytesMax, SqlQuery.AnswerBytesCeiling),
            };
        }

        long stepsBefore = pipeline.Budget.Meter.Used;
        session.Hooks.Enter();
        Outcome.Answer.Begin(Progress.Head.AnswerBytesMax);
        (Progress.EarlierTraits, Progress.Traits) = (Progress.AllTraits, StatementTraits.None);
        pipeline.Limits.Level = Math.Min(call.Level, session.Rules.ValueLevelMax);
        Outcome.ForgetFailures();
        if (call.Time is { } time)
        {
            session.Clock.Set(time);
        }

        pipeline.Connection.Adopt(items);

        // Needed even for a call without statements: state left by an earlier entry is not the same on every node.
        session.Hooks.Ids?.BeginCall(call.Ids, isAgain: call.Digest is not null, _ids);
        session.Functions.Recorded.BeginCall(
            call.Digest is null ? default(ReadOnlyMemory<byte>?) : call.RecordedResults
        );
        bool isUnit = !call.Body.IsEmpty && Progress.Head.ExpectsRowCounts;
        if (isUnit)
        {
            session.Transaction.Begin();
        }

        if (!call.Body.IsEmpty)
        {
            pipeline.Scripts.RunItems(items);
        }

        session.Hooks.Ids?.EndCall();
        if (call.Body.IsEmpty)
        {
            ValidateCommit();
        }
        else
        {
            pipeline.TableRows.AddToSchema();
            pipeline.TableRows.Clear();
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
        if (Outcome.Lost is { Ordinal: SkippedStatement.Whole } whole)
        {
            Outcome.Refuse(whole.Code, whole.Message);
        }
        else
        {
            // The limit can be exceeded by the error of a statement that rolled back the transaction.
            Outcome.ValidateSize();
        }

        pipeline.Connection.Write(isCommitted: false);
        return Outcome.Refusal is null
            ? Outcome.Answer.Release(_stepsOfLastCall)
            : Outcome.Answer.Refuse(_stepsOfLastCall, Outcome.RefusalCode, Encoding.UTF8.GetBytes(Outcome.Refusal));
    }

    /// <summary>Returns the result of a command in which a call was rejected.</summary>
    internal byte[] TakeRefusal() =>
        Outcome.Rejection(pipeline.Budget.ReportedSteps, Outcome.RefusalCode, Outcome.Refusal!);

    /// <summary>Returns the result of a command that is rejected without running.</summary>
    internal byte[] RefuseWhole(SkippedStatement rejection) =>
        Outcome.Rejection(rejection.Steps, rejection.Code, rejection.Message);

    /// <summary>Handles a call that rolled back the batch's transaction.</summary>
    /// <returns>
    /// The rejection to return when the batch is replayed, or the statement to skip in the replay. If the budget was
    /// exhausted, the original error is kept.
    /// </returns>
    internal SkippedStatement EndLost(int code, string reason)
    {
        SkippedStatement lost = Outcome.Lost!;
        ForgetCalls();
        return lost.FailsAlone ? lost
            : lost.Ordinal == SkippedStatement.Whole && !HasLongAnswer
                ? lost with
                {
                    Steps = pipeline.Budget.ReportedSteps,
                }
            : new SkippedStatement(SkippedStatement.Whole, code, reason, pipeline.Budget.ReportedSteps, default);
    }

    /// <summary>Keeps the transaction's changes.</summary>
    /// <returns>The result of the commit command.</returns>
    internal byte[] KeepCalls()
    {
        IsPrepared = false;
        session.Hooks.Enter();
        session.Hooks.Ids?.KeepTransaction();
        pipeline.Keep();
        EndCalls();
        return CommitResult();
    }

    /// <summary>Returns the result of a commit whose check has passed.</summary>
    internal byte[] CommitResult()
    {
        Outcome.Answer.Begin(SqlFormat.AnswerBytesMin);
        Outcome.Answer.WriteChange(0, 0, 0);
        Outcome.Answer.WriteConnection(pipeline.Connection.Report(isCommitted: true));
        return Outcome.Answer.End(pipeline.Budget.ReportedSteps);
    }

    /// <summary>Rolls back the transaction's changes, unless that has already happened.</summary>
    /// <returns>The rejection of the commit command.</returns>
    internal byte[] UndoCalls(int code, string reason)
    {
        if (Progress.IsInteractive)
        {
            pipeline.Schema.Undo(session.Entry);
            EndCalls();
        }

        return Outcome.Rejection(pipeline.Budget.ReportedSteps, code, reason);
    }

    /// <summary>Resets the connection for a new transaction after the SQLite transaction was rolled back.</summary>
    /// <returns>Whether the connection's schema information may be stale.</returns>
    internal bool ForgetCalls()
    {
        // A rollback turns defer_foreign_keys off, but doesn't expire the statements that were compiled with it
        // (sqlite3RollbackAll in main.c). They would keep a row that violates a foreign key.
        if (pipeline.Transaction.MayDefer)
        {
            session.Cache.Clear();
        }

        bool hasChanged =
            pipeline.Schema.IsStale
            || (Progress.AllTraits & (StatementTraits.WritesStatistics | StatementTraits.ChangesSchema)) != 0;
        (Progress.IsInteractive, pipeline.Schema.IsStale) = (false, false);
        pipeline.Pragmas.Reset();
        Outcome.Answer.ReleaseBuffer();
        return hasChanged;
    }

    // A call with expected row counts is atomic, and the transaction continues if the call fails. Anything that aborts
    // the transaction also rolls back the call.
    private void EndUnit()
    {
        if (Outcome.IsAbandoned)
        {
            return;
        }

        if (Outcome.HasFailed)
        {
            pipeline.Schema.UndoWithin(session.Transaction);
        }
        else
        {
            session.Transaction.Release();
        }
    }

    private CallEnd EndCall(long stepsBefore)
    {
        if (!Outcome.IsAbandoned)
        {
            ValidateCall();
        }

        _stepsOfLastCall = pipeline.Budget.HidesSteps ? 0 : pipeline.Budget.Meter.Used - stepsBefore;
        if (Outcome.Lost is { } lost)
        {
            if (lost.Ordinal != SkippedStatement.Whole)
            {
                Outcome.Fail(lost.Code, lost.Message);
            }

            return CallEnd.Lost;
        }

        if (!Outcome.MustRetry && Outcome.Refusal is null)
        {
            return CallEnd.Done;
        }

        pipeline.Schema.Undo(session.Entry);
        EndCalls();
        return Outcome.Refusal is null ? CallEnd.Rises : CallEnd.Refused;
    }

    // Problems that a later call cannot fix abort the transaction. The same problems cause a whole request to be
    // rejected.
    private void ValidateCall()
    {
        if (session.Hooks.SawLastRowId)
        {
            Outcome.Refuse(ResultCode.Constraint, session.Errors.MaximumRowId);
            return;
        }

        pipeline.Schema.Validate();
        Outcome.ValidateSize();
    }

    private void ValidateCommit()
    {
        string? broken =
            pipeline.KeyCheck.HasDeferredViolations() ? SqliteMessages.ForeignKey
            : pipeline.ForeignKeys.RanWithout ? pipeline.KeyCheck.FindNewViolations()
            : null;
        if (broken is not null)
        {
            Outcome.Fail(ResultCode.ConstraintForeignKey, broken);
        }
        else if (WhyNotDiscardTemporary is { } reason)
        {
            Outcome.Fail(ResultCode.Error, reason);
        }
        else if (Outcome.CanContinue() && pipeline.Temporary.WhyNotReturnTemporary() is { } tooLarge)
        {
            Outcome.Fail(ResultCode.TemporaryTooLarge, tooLarge);
        }
        else if (Outcome.CanContinue())
        {
            Outcome.WriteChange(0);
        }
    }

    private void EndCalls()
    {
        Progress.Traits |= Progress.EarlierTraits;
        pipeline.Transaction.ResetDeferral();
        pipeline.Schema.FollowChanges();
        pipeline.Pragmas.Reset();
        Outcome.Answer.ReleaseBuffer();
        Progress.IsInteractive = false;
    }
}
