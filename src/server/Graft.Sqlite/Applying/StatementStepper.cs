namespace Graft.Sqlite;

/// <summary>
/// Steps a compiled statement within the entry's limits and writes its rows, in chunks if the result is unlimited.
/// </summary>
internal sealed class StatementStepper(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    EntryBudget budget,
    ValueLimits limits,
    ChangeCounter changes
)
{
    // Budget multiplier for statements that touch a virtual table. The steps of the virtual table's inner statements
    // are not charged and differ between nodes, so the cutoff is far above the budget.
    private const long VirtualFactor = 64;

    // Copying and hashing this many bytes of a large result takes about as long as one step.
    private const int AnswerBytesPerStep = 256;

    private readonly WriteAuthorizer _authorizer = session.Hooks.Authorizer;

    // Whether the space for storing chunks is exhausted.
    private bool _isOutOfSpace;

    // The number of the running statement's rows that are in earlier chunks.
    private long _rowsEmitted;

    /// <summary>Whether the current call's result is chunked.</summary>
    internal bool IsChunked { get; set; }

    /// <summary>
    /// Receives the chunks of the next call's result, if that result is chunked. If null, the chunks are discarded but
    /// still included in the digest.
    /// </summary>
    internal ResultChunks? Pieces { get; set; }

    /// <summary>
    /// The start of the current chunk within the last statement's result; null if the chunk began before that
    /// statement.
    /// </summary>
    internal SqlAnswerMark? ChunkStart { get; private set; }

    internal void Begin() => (IsChunked, _isOutOfSpace) = (false, false);

    /// <summary>Runs a statement until it completes, fails or exceeds a limit.</summary>
    /// <remarks>With <paramref name="hasChanged"/>, a change just before the statement counts as its own.</remarks>
    internal StepResult Run(SqliteStatement statement, StatementTraits traits, in SqlCost cost, bool hasChanged = false)
    {
        int level = limits.LevelOf(traits, cost);
        (ChunkStart, _rowsEmitted) = (null, 0);
        int code = Step(statement, traits, level, cost, hasChanged, out bool isTooLarge, out long rows);
        return new StepResult(code, level, isTooLarge, rows);
    }

    /// <summary>Rejects or retries the entry if the statement that has just run exceeded a limit.</summary>
    /// <returns>Whether it did. The statement has then been reset.</returns>
    internal bool EndIfOverLimit(
        SqliteStatement statement,
        StatementTraits traits,
        in SqlCost cost,
        in StepResult result
    )
    {
        if (session.Hooks.SawLastRowId)
        {
            EndRefused(statement, ResultCode.Constraint, session.Errors.MaximumRowId);
        }
        else if (limits.IsTooLong(result.Code, result.Level, traits, cost))
        {
            EndTooLong(statement, result.Level, cost);
        }
        else if (result.IsTooLarge)
        {
            EndRefused(
                statement,
                ResultCode.TooBig,
                _isOutOfSpace
                    ? session.Errors.NoSpaceForResult
                    : session.Errors.ResultTooLarge(progress.Head.AnswerBytesMax)
            );
        }
        else if (session.Hooks.WasInterrupted || session.Functions.IsOverBudget || budget.Meter.IsSpent)
        {
            EndRefused(statement, ResultCode.Interrupt, budget.Exhaust());
        }
        else
        {
            return false;
        }

        return true;
    }

    // Rejects the whole request. An unfinished statement may roll back the batch's transaction: either one that was
    // interrupted, or one whose result rows were not all read (observed with a full-text index).
    internal void EndRefused(SqliteStatement statement, int code, string reason)
    {
        statement.Reset();
        if (session.Vfs.SawFailure)
        {
            throw new SqliteException(ResultCode.InputOutput, "I/O error while a statement was being aborted.");
        }

        if (session.Connection.IsAutocommit)
        {
            outcome.Lost = new SkippedStatement(SkippedStatement.Whole, code, reason, budget.Meter.Used, default);
        }
        else if (outcome.MustLoseTransaction())
        {
            outcome.Lost = new SkippedStatement(SkippedStatement.Whole, code, reason, budget.ReportedSteps, default);
        }
        else
        {
            outcome.Refuse(code, reason);
        }
    }

    private void EndTooLong(SqliteStatement statement, int level, in SqlCost cost)
    {
        int valueBytesMax = limits.BytesOf(cost, level);
        if (valueBytesMax < EntryMeter.BytesAt(level))
        {
            EndRefused(statement, ResultCode.TooBig, session.Errors.ValuesTooLarge(cost.Words, valueBytesMax));
            return;
        }

        statement.Reset();
        if (outcome.MustLoseTransaction())
        {
            outcome.Lost = new SkippedStatement(SkippedStatement.None, ResultCode.TooBig, "", 0, default)
            {
                Level = level + 1,
            };
            return;
        }

        outcome.MustRetry = true;
        limits.Level = level + 1;
    }

    // Returns Done or an error code, or sets isTooLarge if the result became too large. Also counts the rows that the
    // statement returned or, if it has no result columns, changed.
    private int Step(
        SqliteStatement statement,
        StatementTraits traits,
        int level,
        in SqlCost cost,
        bool hasChanged,
        out bool isTooLarge,
        out long rows
    )
    {
        int valueBytesMax = limits.BytesOf(cost, level);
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
            long left = budget.Meter.StepsLeft(level) * share;
            statement.ResetSteps();
            session.LimitValues(valueBytesMax);
            limits.AllowVectorChunks(traits, cost);
            session.LimitPatterns(WriteLimits.PatternBytesFor(valueBytesMax));
            session.Functions.Begin(budget.Meter.Left, budget.Meter.LeftAtOnce);
            session.Functions.Vectors?.Write = statement;
            session.Functions.Recorded.IsOn =
                progress.IsInteractive && session.Functions.Recorded.AreSupported && statement.IsReadOnly;
            _authorizer.BeginRun(traits);
            session.Hooks.Ids?.BeginStatement();
            long lastBefore = library.LastInsertRowId(session.Connection.Handle);
            session.Hooks.BeginSteps(
                traits.HasFlag(StatementTraits.TouchesVirtual)
                    ? Math.Min(left, long.MaxValue / VirtualFactor) * VirtualFactor
                    : left
            );
            limits.LimitTriggerDepth(statement, cost.Frames, traits, valueBytesMax);
            int code = statement.Step();
            int columns = statement.ColumnCount;
            if (columns > 0 && code is ResultCode.Row or ResultCode.Done)
            {
                outcome.Answer.BeginColumns(outcome.Item, statement, columns);
            }

            bool canContinue = true;
            while (code == ResultCode.Row && canContinue)
            {
                WriteRow(statement, traits, columns);
                canContinue =
                    !outcome.Answer.IsOverLimit
                    && (
                        !IsChunked
                        || !outcome.Answer.IsChunkReady
                        || EmitChunk(statement, columns, (statement.Steps / share) << (2 * level))
                    );
                code = canContinue ? statement.Step() : code;
            }

            isTooLarge = !canContinue && (outcome.Answer.IsOverLimit || _isOutOfSpace);
            session.Hooks.EndSteps();
            session.Functions.End();
            session.Functions.Vectors?.Write = null;
            session.LimitValues(FixedSettings.ValueBytesMax);
            session.LimitPatterns(FixedSettings.PatternBytesMax);
            _authorizer.IsTrusted = true;
            budget.Meter.PaySteps((statement.Steps + StepsOfCheck(statement)) / share, level);
            budget.Meter.Pay(session.Functions.Paid);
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

            hasChanged |= library.TotalChanges(session.Connection.Handle) != before;
            long affected = hasChanged ? changes.AffectedBy(statement, traits) : 0;
            long lastRowId = library.LastInsertRowId(session.Connection.Handle);
            if (columns > 0)
            {
                rows = _rowsEmitted + outcome.Answer.EndRows(affected, lastRowId);
            }
            else
            {
                rows = affected;
                outcome.Answer.WriteChange(outcome.Item, affected, lastRowId);
            }

            isTooLarge = outcome.Answer.IsOverLimit;
            return code;
        }
    }

    private void WriteRow(SqliteStatement statement, StatementTraits traits, int columns)
    {
        const int NameColumn = 1;
        bool isOurs = traits.HasFlag(StatementTraits.ListsTables) && OwnNames.IsOurs(statement.Bytes(NameColumn));
        if (!isOurs && !traits.HasFlag(StatementTraits.TellsOfOwn))
        {
            outcome.Answer.WriteRow(statement, columns);
        }
    }

    // Emits a chunk of the result between two rows. Returns false if the statement must stop.
    private bool EmitChunk(SqliteStatement statement, int columns, long steps)
    {
        _rowsEmitted += outcome.Answer.EndRows(0, 0);
        budget.Meter.Pay(outcome.Answer.Length / AnswerBytesPerStep);
        _isOutOfSpace =
            !outcome.Answer.IsOverLimit
            && outcome.Answer.EndChunk(isWanted: Pieces is not null) is { } piece
            && !Pieces!.TryAdd(piece);
        if (outcome.Answer.IsOverLimit || _isOutOfSpace || budget.Meter.Left < steps)
        {
            return false;
        }

        ChunkStart = outcome.Answer.Mark();
        outcome.Answer.BeginColumns(outcome.Item, statement, columns);
        return true;
    }

    // The number of a statement's steps that are charged as one.
    private int ShareOf(StatementTraits traits) =>
        traits.HasFlag(StatementTraits.ReadsAllRows) ? session.Rules.StepsOfUpkeep : 1;

    // The steps that SQLite's inner statements took to check existing rows. The statement's own counter excludes them.
    // The progress handler counts both, in whole thousands.
    private long StepsOfCheck(SqliteStatement statement) =>
        !_authorizer.HasCheckedRows ? 0 : Math.Max(0, session.Hooks.StepsSeen - statement.Steps);

    private void PayForIds()
    {
        if (session.Hooks.Ids is { } ids)
        {
            budget.Meter.Pay(ids.EndStatement());
            if (ids.Failure is { } failed)
            {
                throw failed;
            }
        }
    }
}

/// <summary>The outcome of stepping a statement.</summary>
/// <param name="Code">SQLite's last result code.</param>
/// <param name="Level">The value level (see <see cref="EntryMeter"/>) at which the statement ran.</param>
/// <param name="IsTooLarge">Whether the result became too large.</param>
/// <param name="Rows">The number of rows that the statement returned or, without result columns, changed.</param>
internal readonly record struct StepResult(int Code, int Level, bool IsTooLarge, long Rows);
