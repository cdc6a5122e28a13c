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
internal sealed partial class EntryExecutor(WriterSession session) : IDisposable
{
    // Budget multiplier for statements that touch a virtual table. The steps of the virtual table's inner statements
    // are not charged and differ between nodes, so the cutoff is far above the budget.
    private const long VirtualFactor = 64;
    private const StatementTraits NewIndex = StatementTraits.ChangesSchema | StatementTraits.TouchesVirtual;

    // The maximum length of a statement quoted in a node's fatal error message.
    private const int ShownBytesMax = 500;

    private readonly SqlAnswerWriter _answer = new();
    private readonly ParameterBinder _binder = new(session.Errors, session.CarriesConnections);
    private readonly WriteAuthorizer _authorizer = session.Hooks.Authorizer;
    private IReadOnlyList<SkippedStatement> _skipped = [];
    private SqlCommandHead _head;
    private StatementTraits _traits;
    private SkippedStatement? _lost;
    private (int Code, string Why)? _refused;
    private int _ordinal;
    private int _item;
    private bool _inTransaction;
    private bool _failed;
    private bool _sawPragma;
    private bool _schemaStale;
    private int _changes;

    public void Dispose() => _answer.Dispose();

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
        _head = SqlCommandCodec.ReadHead(body, out SqlItemReader items, takesRowCounts: session.Rules.ExpectsRowCounts);
        items.Validate();
        return RunToEnd(items, isLoaded: false, at, skipped, hasLittleStack);
    }

    private EntryEnd RunToEnd(
        SqlItemReader items,
        bool isLoaded,
        in AppliedAt at,
        IReadOnlyList<SkippedStatement> skipped,
        bool hasLittleStack = false
    )
    {
        _level = skipped.Count == 0 ? 0 : skipped.Max(static skip => skip.Level);
        _foreignKeys.MayBeBroken = false;
        _modes.SavesFrom = int.MaxValue;
        EntryEnd? end;
        do
        {
            end = RunAtLevel(items, isLoaded, at, skipped);
        } while (end is null && !hasLittleStack);
        _binder.Clear();
        ForgetSwitches();
        session.ThrowIfFileFailed();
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
        Begin(at, skipped);
        if (skipped.FirstOrDefault(static skip => skip.Ordinal == SkippedStatement.Whole) is { } whole)
        {
            Undo(session.Entry);
            RefreshSchema();
            return new EntryEnd(_answer.Refuse(whole.Steps, whole.Code, Encoding.UTF8.GetBytes(whole.Message)), null);
        }

        AdoptConnection(items);
        SqlAnswerMark start = _answer.Mark();
        if (isLoaded)
        {
            RunLoaded(start);
        }
        else
        {
            while (CanContinue() && items.ReadItem())
            {
                RunItem(ref items);
            }
        }

        AddVirtualTables();
        CheckRecursiveTriggers(start);
        CheckForeignKeys(start);
        if (_lost is { } lost)
        {
            return new EntryEnd(null, lost);
        }

        if (!_mustRetry)
        {
            return new EntryEnd(End(start), null);
        }

        Undo(session.Entry);
        ForgetPragma();
        FollowChanges();
        return null;
    }

    /// <summary>
    /// Returns the rejection for a command that is not executed, such as a malformed one or one of an unknown kind.
    /// </summary>
    internal byte[] RefuseUnread(string reason, int code = ResultCode.Error)
    {
        _answer.Begin(SqlFormat.CommandAnswerBytesMax);
        return _answer.Refuse(0, code, Encoding.UTF8.GetBytes(reason));
    }

    /// <summary>Returns the result of a command that succeeded and has no output.</summary>
    internal byte[] DoneResult()
    {
        _answer.Begin(SqlFormat.AnswerBytesMin);
        _answer.WriteChange(0, 0, 0);
        return _answer.End(0);
    }

    private void Begin(in AppliedAt at, IReadOnlyList<SkippedStatement> skipped, bool isReplay = false)
    {
        session.Vfs.SetTime(at.Time);
        ForgetSwitches();
        _foreignKeys.Begin();
        session.DeferredKeys.Restart();
        session.Temporary.Begin();
        _client.Reset();
        session.Entry.Begin();
        session.ResetChanges();
        session.Hooks.BeginEntry(at.Seed);
        _answer.Begin(_head.AnswerBytesMax);
        _skipped = skipped;
        (_traits, _calls.EarlierTraits) = (StatementTraits.None, StatementTraits.None);
        (_calls.AreOpen, _authorizer.IsInteractive, _calls.HaveWritten) = (false, false, false);
        (_calls.IsLong, _calls.IsOutOfSpace) = (false, false);
        _lost = null;
        _refused = null;
        (_ordinal, _item, _changes) = (0, 0, 0);
        _meter.Begin(_head.StepBudget, isTimed: session.Limits.Begin(_head, isReplay));
        _mustRetry = false;
        (_inTransaction, _failed, _sawPragma, _schemaStale) = (false, false, false, false);
    }

    // A request that disabled foreign keys is atomic: half of a migration could delete data that the other half was
    // meant to copy.
    private bool IsAtomic => _head.AllOrNothing || (_foreignKeys.WasOff && !_calls.AreOpen);

    private string? Refusal => _refused?.Why;

    private int RefusalCode => _refused?.Code ?? 0;

    // Called between statements. After an I/O error, SQLite may roll back the batch's transaction without reporting the
    // error, and the next statement would run in autocommit mode.
    private bool CanContinue()
    {
        session.ThrowIfFileFailed();
        session.Connection.ThrowIfStopped();
        return _lost is null && Refusal is null && !_mustRetry && !(_failed && IsAtomic);
    }

    private void RunItem(ref SqlItemReader items)
    {
        _item = items.Item;
        _binder.Begin(ref items);
        BeginCounters();
        ReadOnlySpan<byte> sql = items.Sql.Span;
        if (sql.Contains((byte)0))
        {
            Fail(ResultCode.Error, session.Errors.NulCharacter);
            return;
        }

        RefreshSchema();
        RestartKeys();
        if (!CanContinue())
        {
            return;
        }

        sql = session.Hooks.Ids is { } ids ? ids.Write(items.Sql).Span : sql;

        RunCompiled(sql, isOnlyItem: items.Count == 1);
        if (_head.BindStrictly && CanContinue() && _binder.HasUnused())
        {
            Fail(ResultCode.Range, session.Errors.TooManyParameterValues);
        }
    }

    // Uses the cached statement if there is one.
    private void RunCompiled(ReadOnlySpan<byte> sql, bool isOnlyItem)
    {
        // Outside an interactive transaction, recompile a statement that calls graft_id so that the authorizer rejects
        // the call.
        if (
            session.Cache.TryGet(sql, out CachedStatement? cached)
            && (_calls.AreOpen || !cached.Traits.HasFlag(StatementTraits.AsksForIds))
        )
        {
            // Charge the compile cost even on a cache hit, because another node may have to compile the statement.
            if (PayFor(cached.Cost))
            {
                _gate.Restore(cached.Grant, _authorizer.Rights);
                RunTimed(sql, cached.Statement, cached.Traits, cached.Cost, standsAlone: isOnlyItem);
                cached.Statement.Reset();
            }
        }
        else
        {
            RunText(sql, isOnlyItem);
        }
    }

    private void RunText(ReadOnlySpan<byte> sql, bool isOnlyItem)
    {
        try
        {
            RunStatements(sql, isOnlyItem);
        }
        finally
        {
            _foreignKeys.EndStatement();
        }
    }

    // Runs the statements of an SQL text in order. Each is prepared against the schema left by the previous one.
    private void RunStatements(ReadOnlySpan<byte> sql, bool isOnlyItem)
    {
        if (
            UnmeteredCallDetector.WhyNot(sql, session.Rules, session.Errors, session.Rules.ReadsAsSqlite) is
            { } unmeteredError
        )
        {
            Fail(ResultCode.Error, unmeteredError);
            return;
        }

        _authorizer.Rights?.BeginText(sql);
        ReadOnlySpan<byte> text = SqliteLibrary.Preparable(sql);
        int at = 0;
        while (at < sql.Length && CanContinue())
        {
            _foreignKeys.EndStatement();
            RefreshSchema();
            RestartKeys();
            if (_tableRows.AreAccepted && !IsQueryOnly && VirtualTableRow.Read(sql[at..]) is { } row)
            {
                at += row.Length;
                AddSchemaRow(row);
                continue;
            }

            if (session.Rules.AllowsEffects && CanContinue() && ColumnAlteration.Read(sql[at..]) is { } alteration)
            {
                at = AlterColumn(alteration) ? at + alteration.Length : sql.Length;
                continue;
            }

            SqlCost cost = session.Measure.First(sql[at..], session.Costs, out _);
            if (!CanContinue() || !PayFor(cost))
            {
                return;
            }

            SuspendKeysIfRebuilding(sql[at..]);
            _authorizer.BeginPrepare(
                session.Costs,
                _meter.LeftAtOnce,
                session.Measure.Altered(sql[at..]),
                session.HasOpenForeignKeys()
            );
            int code = Prepare(text[at..], out SqliteStatement? statement, out int used);
            StatementGrant grant = _gate.GrantFor(_authorizer.Rights);
            _authorizer.IsTrusted = true;
            StatementTraits traits = _authorizer.Traits | Replacements.TraitsOf(session, statement);
            _traits |= traits;
            SqlCost triggers = _authorizer.Triggers;
            if (!PayFor(triggers))
            {
                statement?.Dispose();
                return;
            }

            cost = WithFrames(cost, triggers, statement is null ? default : statement.Sql);
            if (code == ResultCode.Error && at == 0 && session.Hooks.Ids?.UndoRewrite() is { } sent)
            {
                // Retry the SQL as sent. With an explicit rowid SQLite compiles more code, for example for an upsert
                // into a table without a key.
                RunCompiled(sent.Span, isOnlyItem);
                return;
            }

            if (code != ResultCode.Ok)
            {
                _ordinal++;
                (code, string message) = session.Errors.Translate(
                    code,
                    session.Connection.Message,
                    _authorizer.Refusal
                );
                FailOrThrow(code, message);
                RefuseIfExpired(sql[at..], code, message);
                return;
            }

            if (
                statement is not null
                && (
                    WhyNotRun(statement, traits, sql.Slice(at, used))
                    ?? TranslateVectorIndex(ref statement, traits, sql.Slice(at, used))
                )
                    is var (errorCode, reason)
            )
            {
                statement.Dispose();
                _ordinal++;
                Fail(errorCode, reason);
                return;
            }

            bool isOnly = used == sql.Length;
            at += used;
            if (statement is null)
            {
                continue;
            }

            if (traits.HasFlag(StatementTraits.Alters) && session.Rules.PreparesTwice)
            {
                ViewColumns.ComputeAll(session.Connection);
            }

            // A pragma takes effect when prepared, so it must be prepared every time. Savepoint statements aren't
            // cached either, because they are not allowed in every context.
            const StatementTraits Uncacheable =
                StatementTraits.Pragma
                | StatementTraits.ChangesSchema
                | StatementTraits.Savepoint
                | StatementTraits.RollsBackTo;
            bool keep = isOnly && sql.Length <= FixedSettings.KeptSqlBytesMax && (traits & Uncacheable) == 0;
            cost = WithLongTokens(cost, isCached: keep && !session.Cache.IsPaused);
            try
            {
                RunTimed(sql[(at - used)..at], statement, traits, cost, standsAlone: isOnlyItem && isOnly);
                keep &= _lost is null;
            }
            catch
            {
                // An unfinalized statement would keep a closed connection and its locks alive.
                statement.Dispose();
                throw;
            }

            if (keep)
            {
                statement.Reset();
                session.Cache.Add(new CachedStatement(sql.ToArray(), statement, traits, cost, grant));
            }
            else
            {
                statement.Dispose();
            }
        }
    }

    private void RunTimed(
        ReadOnlySpan<byte> sql,
        SqliteStatement statement,
        StatementTraits traits,
        in SqlCost cost,
        bool standsAlone
    )
    {
        long began = session.Hooks.Times?.Now ?? 0;
        try
        {
            RunStatement(statement, traits, cost, standsAlone);
        }
        catch (SqliteException failed) when (failed.Statement is null && !failed.IsOfIndex)
        {
            string shape = StatementShape.Of(Encoding.UTF8.GetString(sql[..Math.Min(sql.Length, ShownBytesMax)]));
            throw new SqliteException(failed.Code, failed.Message, failed) { Statement = shape };
        }

        int rows = traits.HasFlag(StatementTraits.ChangesRows) ? _changes : 0;
        session.Hooks.Times?.Record(sql, began, rows, isWrite: true);
    }

    private void RunStatement(SqliteStatement statement, StatementTraits traits, in SqlCost cost, bool standsAlone)
    {
        _traits |= traits;
        _sawPragma |= traits.HasFlag(StatementTraits.DefersForeignKeys);
        int ordinal = _ordinal++;
        if (_skipped.FirstOrDefault(skip => skip.Ordinal == ordinal) is { } skip)
        {
            // Consume the statement's parameters so that later statements get the right ones.
            _binder.TryBind(statement);
            statement.Reset();
            _meter.Pay(skip.Steps);
            Fail(skip.Code, skip.Message);
            if (!skip.FailsAlone)
            {
                EndTransaction(keep: false);
            }
            else if (IsUndoneAlone(skip.Code, statement, traits))
            {
                FollowUndone();
            }

            session.Hooks.RestoreState(skip.Behind);
            _changes = 0;
            return;
        }

        if (statement.IsExplain && !(statement.IsQueryPlan && session.ReplicatesEffects))
        {
            Fail(ResultCode.Authorization, session.Errors.ExplainInWrite);
            return;
        }

        traits = statement.IsExplain ? StatementTraits.None : traits;
        if ((traits & StatementTraits.Transaction) != 0)
        {
            ChangeTransaction(traits);
            return;
        }

        if ((traits & (StatementTraits.Savepoint | StatementTraits.RollsBackTo)) != 0)
        {
            ChangeSavepoint(statement, traits);
            return;
        }

        if ((traits & StatementTraits.Switch) != 0)
        {
            Switch(traits);
            return;
        }

        if (IsQueryOnly && !statement.IsReadOnly && !statement.IsExplain)
        {
            Fail(ResultCode.ReadOnly, ConnectionErrors.QueryOnly);
            return;
        }

        _calls.HaveWritten |= !statement.IsReadOnly && !statement.IsExplain && !WritesOnlyTemporary(traits);

        _foreignKeys.BeginStatement();

        long usedBefore = _meter.Used;
        if (!PayForSchema(traits))
        {
            return;
        }

        if (!_binder.TryBind(statement))
        {
            string bindError = _binder.Message ?? session.Connection.Message;
            statement.Reset();
            FailOrThrow(_binder.Code, bindError);
            return;
        }

        // In a non-atomic request with several statements, each statement outside a transaction gets an implicit one.
        // The defer_foreign_keys pragma is the exception, so that the setting applies to the next statement.
        bool guarded =
            !IsAtomic && !_inTransaction && !standsAlone && !traits.HasFlag(StatementTraits.DefersForeignKeys);
        bool isSaved = ordinal >= _modes.SavesFrom && MayFailAlone(statement, traits);
        if (guarded || isSaved)
        {
            session.Single.Begin();
        }

        if (traits.HasFlag(StatementTraits.Alters))
        {
            session.Single.PrepareIndexes();
        }

        bool isShown = ShowChanges();

        // Compiling the statement and preparing for it also read the database.
        session.ThrowIfFileFailed();
        SqlAnswerMark mark = _answer.Mark();
        int level = LevelOf(traits, cost);
        (_calls.ChunkStart, _calls.RowsEmitted) = (null, 0);
        int code = Step(statement, traits, level, cost, out bool isTooLarge, out long rows);
        if (!statement.IsReadOnly)
        {
            session.DeferredKeys.RecordChange();
        }

        // Read the error message now: the full-text index checks after the statement make SQLite discard it.
        string message = code == ResultCode.Done ? "" : session.Connection.Message;
        mark = _calls.ChunkStart ?? mark;
        RecordCopies(statement, traits, code);
        _changes = !isShown || session.Changes != 0 || Counts(statement, traits) ? session.Changes : _changes;
        if (code == ResultCode.Done && traits.HasFlag(StatementTraits.ChangesSchema))
        {
            session.Capture?.RecordSchemaStatement(statement.Sql);
        }

        // An FTS3 index creates a table on its first merge command. Nodes that start afterwards see that table.
        _schemaStale |=
            traits.HasFlag(StatementTraits.ChangesSchema)
            || (session.Rules.JudgesOpenedTables && _authorizer.Traits.HasFlag(StatementTraits.ChangesSchema));
        session.SchemaChanged |= _schemaStale;
        session.Hooks.Pieces.HasNewIndex |= (traits & NewIndex) == NewIndex;
        if (session.Hooks.SawLastRowId)
        {
            // After a row with the maximum rowid, SQLite picks random rowids, even within this statement, so the step
            // count is not deterministic.
            _meter.ResetTo(usedBefore);
            EndRefused(statement, ResultCode.Constraint, session.Errors.MaximumRowId);
        }
        else if (IsTooLong(code, level, traits, cost))
        {
            EndTooLong(statement, level, cost);
        }
        else if (isTooLarge)
        {
            EndRefused(
                statement,
                ResultCode.TooBig,
                _calls.IsOutOfSpace
                    ? session.Errors.NoSpaceForResult
                    : session.Errors.ResultTooLarge(_head.AnswerBytesMax)
            );
        }
        else if (session.Hooks.WasInterrupted || session.Functions.IsOverBudget || _meter.IsSpent)
        {
            // The budget overrun depends on where the statement was interrupted, so report exactly the budget.
            _meter.Spend();
            EndRefused(statement, ResultCode.Interrupt, session.Limits.OverBudget(_head.StepBudget));
        }
        else if (code != ResultCode.Done)
        {
            _answer.RollBack(mark);
            EndFailed(statement, traits, (code, message), ordinal, _meter.Used - usedBefore, guarded, isSaved);
        }
        else if (_binder.ExpectedRowCount is { } expected && expected != rows)
        {
            statement.Reset();
            _answer.RollBack(mark);
            FailForCount(new SqlRowCountMismatch(expected, rows));
        }
        else if (guarded)
        {
            statement.Reset();
            EndSingle(mark);
        }
        else if (isSaved)
        {
            statement.Reset();
            session.Single.Release();
        }
    }
}
