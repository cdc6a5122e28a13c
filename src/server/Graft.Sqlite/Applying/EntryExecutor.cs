using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Runs the statements of one entry inside a batch's transaction, or those of an interactive transaction on a private
/// copy of the database. Runs synchronously on the calling thread.
/// </summary>
/// <remarks>
/// The result depends only on the database, the command, the timestamp and the seed, and never on the batch, the caches
/// or the connection's history.
/// </remarks>
internal sealed class EntryExecutor : IDisposable
{
    private readonly WriterSession _session;
    private readonly EntryPipeline _pipeline;

    /// <summary>Creates the executor of a session.</summary>
    /// <param name="session">The session.</param>
    /// <param name="isForked">See <see cref="EntryProgress.IsForked"/>.</param>
    internal EntryExecutor(WriterSession session, bool isForked = false)
    {
        (_session, _pipeline) = (session, new EntryPipeline(session, isForked));
        Calls = new CallExecutor(session, _pipeline);
    }

    /// <summary>Runs interactive transactions on the same session.</summary>
    internal CallExecutor Calls { get; }

    internal ShallowCommands Shallow => _pipeline.Shallow;

    /// <summary>The steps that the last entry used, even if the entry was rejected.</summary>
    internal long StepsTaken => _pipeline.Budget.Meter.Used;

    /// <summary>Whether the last entry used only rows of ordinary tables, which SQLite rolls back in full.</summary>
    internal bool UsedOnlyRows =>
        (
            Progress.AllTraits
            & (StatementTraits.ChangesSchema | StatementTraits.WritesStatistics | StatementTraits.TouchesVirtual)
        ) == 0;

    private EntryProgress Progress => _pipeline.Progress;

    private AttemptOutcome Outcome => _pipeline.Outcome;

    public void Dispose() => _pipeline.Dispose();

    /// <inheritdoc cref="ForeignKeySwitch.Settle"/>
    internal void SettleForeignKeys() => _pipeline.ForeignKeys.Settle();

    /// <summary>Runs an entry.</summary>
    /// <param name="body">The bytes after the command's kind.</param>
    /// <param name="at">The timestamp and seed.</param>
    /// <param name="skipped">
    /// Statements that rolled back the transaction in earlier attempts. They are not run again, and their recorded
    /// errors are returned instead.
    /// </param>
    /// <param name="hasLittleStack">
    /// Whether the thread has a default-sized stack. If so, an entry whose values turn out to be long needs more stack
    /// and is rolled back. The outcome then has neither a result nor a lost transaction.
    /// </param>
    /// <exception cref="SqlFormatException">The command is malformed; nothing was executed.</exception>
    /// <exception cref="SqliteException">An error local to this node. The state is now unknown.</exception>
    internal EntryEnd Run(
        ReadOnlyMemory<byte> body,
        in AppliedAt at,
        IReadOnlyList<SkippedStatement> skipped,
        bool hasLittleStack = false
    )
    {
        Progress.Head = SqlCommandCodec.ReadHead(
            body,
            out SqlItemReader items,
            takesRowCounts: _session.Rules.ExpectsRowCounts,
            takesDryRun: _session.Rules.HasDryRuns
        );
        items.Validate();
        return RunToEnd(items, isLoaded: false, at, skipped, hasLittleStack);
    }

    /// <summary>Runs the uploaded script atomically.</summary>
    /// <param name="stepBudget">The output of <see cref="WriteAllowance.Encode"/>.</param>
    /// <param name="at">The timestamp and seed.</param>
    /// <param name="skipped">Statements of the script that rolled back the transaction in earlier attempts.</param>
    /// <exception cref="SqliteException">An error local to this node. The state is now unknown.</exception>
    internal EntryEnd RunLoaded(long stepBudget, in AppliedAt at, IReadOnlyList<SkippedStatement> skipped)
    {
        Progress.Head = new SqlCommandHead(
            AllOrNothing: true,
            BindStrictly: false,
            Math.Min(stepBudget, SqlRequest.StepBudgetMax),
            SqlFormat.CommandAnswerBytesMax
        )
        {
            TimeLimit = WriteAllowance.TimeOf(stepBudget),
        };
        _pipeline.Binder.Clear();
        return RunToEnd(default, isLoaded: true, at, skipped);
    }

    /// <summary>
    /// Returns the rejection for a command that is not executed, such as a malformed one or one of an unknown kind.
    /// </summary>
    internal byte[] RefuseUnread(string reason, int code = ResultCode.Error) => Outcome.Rejection(0, code, reason);

    /// <summary>Returns the result of a command that succeeded and has no output.</summary>
    internal byte[] DoneResult()
    {
        Outcome.Answer.Begin(SqlFormat.AnswerBytesMin);
        Outcome.Answer.WriteChange(0, 0, 0);
        return Outcome.Answer.End(0);
    }

    private EntryEnd RunToEnd(
        SqlItemReader items,
        bool isLoaded,
        in AppliedAt at,
        IReadOnlyList<SkippedStatement> skipped,
        bool hasLittleStack = false
    )
    {
        _pipeline.Limits.Level = skipped.Count == 0 ? 0 : skipped.Max(static skip => skip.Level);
        _pipeline.KeyCheck.MayBeBroken = false;
        _pipeline.Failures.SavesFrom = int.MaxValue;
        EntryEnd? end;
        do
        {
            end = RunAtLevel(items, isLoaded, at, skipped);
        } while (end is null && !hasLittleStack);
        _pipeline.Binder.Clear();
        _pipeline.Pragmas.Reset();
        _session.ThrowIfFileFailed();
        return end.GetValueOrDefault();
    }

    // Returns null if the entry must be retried, as when a value exceeds the limit of this value level (see
    // EntryMeter). The attempt is then rolled back and the next level is set.
    private EntryEnd? RunAtLevel(
        SqlItemReader items,
        bool isLoaded,
        in AppliedAt at,
        IReadOnlyList<SkippedStatement> skipped
    )
    {
        _pipeline.Begin(at, skipped);
        if (Progress.FindSkipped(SkippedStatement.Whole) is { } whole)
        {
            _pipeline.Schema.Undo(_session.Entry);
            _pipeline.Schema.Refresh();
            return new EntryEnd(
                Outcome.Answer.Refuse(whole.Steps, whole.Code, Encoding.UTF8.GetBytes(whole.Message)),
                null
            );
        }

        _pipeline.Connection.Adopt(items);
        SqlAnswerMark start = Outcome.Answer.Mark();
        if (isLoaded)
        {
            _pipeline.Scripts.RunLoaded(start);
        }
        else
        {
            _pipeline.Scripts.RunItems(items);
        }

        _pipeline.TableRows.AddToSchema();
        _pipeline.Pragmas.CheckRecursiveTriggers(start);
        _pipeline.Pragmas.CheckForeignKeys(start);
        if (Outcome.Lost is { } lost)
        {
            return new EntryEnd(null, lost);
        }

        if (!Outcome.MustRetry)
        {
            return new EntryEnd(End(start), null);
        }

        _pipeline.Schema.Undo(_session.Entry);
        _pipeline.Transaction.ResetDeferral();
        _pipeline.Schema.FollowChanges();
        return null;
    }

    private byte[] End(SqlAnswerMark start)
    {
        Validate(start);
        if (Progress.Head.IsDryRun && Outcome.Refusal is null && !Outcome.HasFailedAtomically)
        {
            Outcome.Refuse(ResultCode.DryRun, SqlErrors.DryRun);
        }

        bool undone = Outcome.Refusal is not null || Outcome.HasFailedAtomically;
        _pipeline.Connection.Write(isCommitted: !undone);
        if (undone)
        {
            _pipeline.Schema.Undo(_session.Entry);
        }
        else
        {
            _pipeline.Keep();
        }

        _pipeline.Transaction.ResetDeferral();

        _pipeline.Schema.FollowChanges();
        return Outcome.Refusal is null
            ? Outcome.Answer.End(_pipeline.Budget.ReportedSteps)
            : Outcome.Answer.Refuse(
                _pipeline.Budget.ReportedSteps,
                Outcome.RefusalCode,
                Encoding.UTF8.GetBytes(Outcome.Refusal)
            );
    }

    private void Validate(SqlAnswerMark start)
    {
        if (Outcome.Refusal is not null)
        {
            return;
        }

        if (_session.Hooks.SawLastRowId)
        {
            // The row with the maximum rowid was written between two statements, when a full-text index flushed pending
            // data.
            Outcome.Refuse(ResultCode.Constraint, _session.Errors.MaximumRowId);
        }
        else if (Outcome.HasFailedAtomically)
        {
            // The request is rolled back because of a failed statement, so no other rule applies.
            Progress.InTransaction = false;
        }
        else if (Progress.InTransaction && _session.Rules.ReportsFailedCommits && HasFailedCommit())
        {
            Outcome.Refuse(ResultCode.ConstraintForeignKey, _session.Errors.NotApplied(SqliteMessages.ForeignKey));
        }
        else if (Progress.InTransaction)
        {
            Outcome.Refuse(
                ResultCode.Error,
                _pipeline.Transaction.BeganWithSavepoint
                    ? SqlErrors.SavepointWithoutRelease
                    : _session.Errors.BeginWithoutCommit
            );
        }
        else
        {
            _pipeline.Schema.Validate();
            ValidateForeignKeys(start);
            _pipeline.Temporary.Validate();
        }

        ReportRollback();
        Outcome.ValidateSize();
    }

    // A client that asked for an atomic request knows that a failure rolls back everything, and so does a connection.
    private void ReportRollback()
    {
        if (
            _session.Rules.AbortsFailedTransactions
            && !Progress.Head.AllOrNothing
            && !_pipeline.Client.IsPresent
            && (Outcome.HasFailedAtomically ? 0 : Outcome.RolledBackFrom) is { } first
        )
        {
            Outcome.Answer.WriteRollback(Outcome.Item, first, Encoding.UTF8.GetBytes(SqlErrors.RolledBack));
        }
    }

    // A COMMIT that violates a deferred foreign key leaves its transaction open (sqlite.org/foreignkeys.html, 4.2).
    private bool HasFailedCommit() =>
        Outcome.HasFailed
        && Progress.Traits.HasFlag(StatementTraits.Commits)
        && _pipeline.KeyCheck.HasDeferredViolations();

    // RELEASE does not check deferred foreign keys, and the batch's COMMIT would fail for all entries.
    private void ValidateForeignKeys(SqlAnswerMark start)
    {
        if (Outcome.Refusal is not null || !_pipeline.KeyCheck.HasDeferredViolations())
        {
            return;
        }

        if (!Progress.IsAtomic)
        {
            Outcome.Answer.RollBack(start);
            Outcome.RolledBackFrom = null;
            _pipeline.Schema.Undo(_session.Entry);
            _session.Entry.Begin();
        }

        Outcome.Fail(ResultCode.ConstraintForeignKey, SqliteMessages.ForeignKey);
    }
}
