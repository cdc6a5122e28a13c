using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>Runs a query on a reader that holds a snapshot.</summary>
internal static class QueryRun
{
    // A SQL function cannot be interrupted, so the total cost of a query's metered calls is capped at about ten
    // seconds.
    private const long FunctionStepsMax = 400_000_000;
    private const long FunctionStepsPerSecond = 40_000_000;

    private static readonly ConnectionState Unchanged = new() { IsUnchanged = true };

    /// <summary>Runs a query.</summary>
    /// <param name="reader">A reader with an open transaction.</param>
    /// <param name="query">The query.</param>
    /// <param name="emit">
    /// Receives the chunks of a large result, each encoded as a complete result; null to return everything at the end.
    /// A chunk ends partway through a statement's rows, and the next one continues them.
    /// </param>
    /// <param name="spent">The time already used on an earlier reader that was preempted.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <returns>
    /// The encoded result, or the last chunk of a streamed one; null if the query was preempted before emitting
    /// anything and must be restarted.
    /// </returns>
    /// <exception cref="SqlFormatException">The query is malformed.</exception>
    /// <exception cref="SqliteException">The database cannot be read.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    internal static ReadOnlyMemory<byte>? Run(
        Reader reader,
        ReaderQuery query,
        Action<byte[], ReaderHooks>? emit,
        TimeSpan spent,
        CancellationToken cancellation
    )
    {
        var items = new SqlItemReader(new SqlByteReader(query.Items));
        items.Validate();
        SqlQueryHead head = query.Head;
        head = head with
        {
            TimeMax = head.TimeMax < SqlQuery.TimeCeiling ? head.TimeMax : SqlQuery.TimeCeiling,

            // A streamed result is never held in memory in full, so the size ceiling does not apply.
            AnswerBytesMax = emit is null
                ? Math.Min(head.AnswerBytesMax, SqlQuery.AnswerBytesCeiling)
                : head.AnswerBytesMax,
        };
        ConnectionState? connection = reader.CarriesConnections ? ConnectionParameter.Read(items) : null;
        var state = new State(reader, head, emit)
        {
            KeepsTemporary = connection is { Future: not ConnectionFuture.OneShot },
        };
        reader.Answer.Begin(head.AnswerBytesMax);
        reader.Hooks.Begin(head.TimeMax > spent ? head.TimeMax - spent : TimeSpan.Zero, cancellation);
        reader.Functions.Begin(
            (long)
                Math.Max(
                    FunctionStepsPerSecond,
                    Math.Min(FunctionStepsMax, head.TimeMax.TotalSeconds * FunctionStepsPerSecond)
                )
        );
        TemporaryBudget.Current = reader.Share?.Temporary;
        try
        {
            reader.RefreshSchema();
            if (connection is not null && ReaderConnection.Begin(reader, connection, query.Items.Span) is { } failure)
            {
                FailToBegin(state, failure);
                items.ReadItem();
            }

            reader.Forbid(connection?.Functions);
            SurplusValues surplus = default;
            while (!state.Ended && items.ReadItem())
            {
                (state.Item, state.HasItemFailed) = (items.Item, false);
                if (head.BindStrictly && surplus.AreIn(items))
                {
                    state.Fail(ResultCode.Range, SqlErrors.Standard.TooManyParameterValues);
                    continue;
                }

                reader.Binder.Begin(ref items);
                reader.ShowLastRowId(reader.Binder.LastRowId);
                RunText(state, items.Sql.Span);
            }

            // Clients expect a result for every statement.
            while (emit is null && state.Ended && items.ReadItem())
            {
                state.Item = items.Item;
                state.Fail(state.RefusalCode, QueryErrors.NotRun);
            }

            // SQLite's error message can push the result over its limit.
            if (state.Refusal is null && reader.Answer.IsOverLimit)
            {
                state.Refuse(ResultCode.TooBig, TooLong(state));
            }
        }
        finally
        {
            TemporaryBudget.Current = null;
            ReaderConnection.End();
            reader.Forbid(null);
            reader.Hooks.End();
        }

        cancellation.ThrowIfCancellationRequested();
        if (state.MustRestart)
        {
            return null;
        }

        // Hide the step count from restricted accounts: rows that a view filters out take steps too.
        long steps = reader.Hooks.Authorizer.Rights is null ? state.Steps : 0;
        reader.Answer.WriteConnection(connection is not null && state.Refusal is null ? Unchanged : null);
        return state.Refusal is not { } reason ? reader.Answer.Release(steps)
            : emit is null ? reader.Answer.EndRefused(steps, state.RefusalCode, Encoding.UTF8.GetBytes(reason))
            : reader.Answer.Refuse(steps, state.RefusalCode, Encoding.UTF8.GetBytes(reason));
    }

    // Ends the query, and reports the error as the result of its first item.
    private static void FailToBegin(State state, SqlFailure failure)
    {
        if (ResultCode.Primary(failure.Code) is ResultCode.Interrupt or ResultCode.Full or ResultCode.NoMemory)
        {
            Fail(state, failure.Code);
        }
        else
        {
            state.Refuse(failure.Code, failure.Message);
        }

        state.HasLostSnapshot = true;
    }

    private static void RunText(State state, ReadOnlySpan<byte> sql)
    {
        Reader reader = state.Reader;
        if (sql.Contains((byte)0))
        {
            state.Fail(ResultCode.Error, SqlErrors.Standard.NulCharacter);
            return;
        }

        if (reader.Cache.TryGet(sql, out CachedStatement? cached))
        {
            try
            {
                reader.Gate.Restore(cached.Grant, reader.Hooks.Authorizer.Rights);
                RunTimed(state, sql, cached.Statement, cached.Cost, StatementTraits.None);
            }
            finally
            {
                cached.Statement.Reset();
            }

            return;
        }

        if (UnmeteredCallDetector.WhyNot(sql, reader.Rules, SqlErrors.Standard, isExact: true) is { } unmeteredReason)
        {
            state.Fail(ResultCode.Error, unmeteredReason);
            return;
        }

        ReadOnlySpan<byte> text = SqliteLibrary.Preparable(sql);
        int at = 0;
        while (at < sql.Length && !state.Ended && !state.HasItemFailed)
        {
            SqlCost cost = reader.Measure.First(sql[at..], reader.Costs, out _);
            if (cost.FindQueryError() is { } tooExpensive)
            {
                state.Refuse(ResultCode.TooBig, tooExpensive);
                return;
            }

            (
                reader.Hooks.Authorizer.IsTrusted,
                reader.Hooks.Authorizer.Refusal,
                reader.Hooks.Authorizer.SawCheck,
                reader.Hooks.Authorizer.Traits
            ) = (false, null, false, StatementTraits.None);
            int code = TryPrepare(reader, text[at..], out SqliteStatement? statement, out int used);

            // Prepare again, as in a write: SQLite's errors about a view's columns depend on the connection's history.
            if (ResultCode.Primary(code) == ResultCode.Error && reader.Hooks.Authorizer.Refusal is null)
            {
                code = TryPrepare(reader, text[at..], out statement, out used);
            }

            reader.Hooks.Authorizer.Refusal ??= reader.Gate.Refusal;
            reader.Hooks.Authorizer.IsTrusted = true;
            if (code != ResultCode.Ok)
            {
                // SQLite reports libSQL's ALTER COLUMN as a syntax error.
                Fail(state, ColumnAlteration.Read(sql[at..]) is null ? code : ResultCode.ReadOnly);
                return;
            }

            bool isOnly = used == sql.Length;
            at += used;
            if (statement is null)
            {
                continue;
            }

            // A statement left open would hold its snapshot and the connection forever.
            bool isKept = false;
            StatementGrant grant = reader.Gate.GrantFor(reader.Hooks.Authorizer.Rights);
            StatementTraits traits = reader.Hooks.Authorizer.Traits;
            try
            {
                if (reader.Hooks.Authorizer.SawCheck)
                {
                    reader.ReadFullText();
                }

                RunTimed(state, sql[(at - used)..at], statement, cost, traits);
                isKept =
                    isOnly
                    && statement.IsReadOnly
                    && !reader.Hooks.Authorizer.SawCheck
                    && traits == StatementTraits.None;
            }
            finally
            {
                if (!isKept)
                {
                    statement.Dispose();
                }
            }

            if (isKept)
            {
                statement.Reset();
                reader.Cache.Add(new CachedStatement(sql.ToArray(), statement, StatementTraits.None, cost, grant));
            }
        }
    }

    private static int TryPrepare(
        Reader reader,
        ReadOnlySpan<byte> text,
        out SqliteStatement? statement,
        out int used
    ) =>
        reader.Gate.TryPrepare(
            text,
            reader.Names,
            reader.Hooks.Authorizer.Rights,
            isWrite: false,
            out statement,
            out used
        );

    private static void RunTimed(
        State state,
        ReadOnlySpan<byte> sql,
        SqliteStatement statement,
        in SqlCost cost,
        StatementTraits traits
    )
    {
        StatementTimes? times = state.Reader.Times;
        (long began, long rows) = (times?.Now ?? 0, state.Rows);
        RunStatement(state, statement, cost, traits);
        times?.Record(sql, began, Math.Max(0, state.Rows - rows), isWrite: false);
    }

    private static void RunStatement(State state, SqliteStatement statement, in SqlCost cost, StatementTraits traits)
    {
        Reader reader = state.Reader;
        if (!reader.Binder.TryBind(statement))
        {
            string reason = reader.Binder.Message ?? reader.Connection.Message;
            statement.Reset();
            FailOrThrow(state, reader.Binder.Code, reason);
            return;
        }

        SqlAnswerWriter answer = reader.Answer;
        SqlAnswerMark mark = answer.Mark();
        long rowsBefore = state.Rows;
        statement.ResetSteps();
        reader.Hooks.Authorizer.BeginRun();

        // Without a budget, only an estimate from the statement's length bounds its memory.
        int valueBytes = MemoryScope.Current is null
            ? EntryMeter.BytesFor(cost.Words, FixedSettings.ValueBytesMax)
            : FixedSettings.ValueBytesMax;
        reader.Connection.LimitValues(valueBytes);
        reader.Functions.LimitValues(valueBytes);

        // Get the columns after the first step, which may find a changed schema and recompile the statement.
        int code = statement.Step();
        int columns = statement.ColumnCount;
        if (columns > 0 && code is ResultCode.Row or ResultCode.Done)
        {
            answer.BeginColumns(state.Item, statement, columns);
        }

        for (; code == ResultCode.Row; code = statement.Step())
        {
            bool isOurs = traits.HasFlag(StatementTraits.ListsTables) && OwnNames.IsOurs(statement.Bytes(1));
            if (isOurs || traits.HasFlag(StatementTraits.TellsOfOwn))
            {
                continue;
            }

            answer.WriteRow(statement, columns);
            if (state.Head.IsTooMany(++state.Rows) || answer.IsOverLimit)
            {
                break;
            }

            if (state.TryEmitChunk())
            {
                mark = answer.Mark();
                answer.BeginColumns(state.Item, statement, columns);
            }
        }

        reader.Connection.LimitValues(FixedSettings.ValueBytesMax);
        reader.Hooks.Authorizer.IsTrusted = true;
        state.Steps += statement.Steps;
        string? limit = state.Head.IsTooMany(state.Rows)
            ? string.Create(CultureInfo.InvariantCulture, $"the query has more than {state.Head.RowsMax} rows; ")
                + "add a LIMIT clause, or raise the row limit (max_rows over HTTP, or graft query --limit)"
            : null;
        if (limit is null && code == ResultCode.Done)
        {
            if (columns > 0)
            {
                answer.EndRows(0, 0);
            }
            else
            {
                answer.WriteChange(state.Item, 0, 0);
            }
        }

        limit ??=
            answer.IsOverLimit ? TooLong(state)
            : ResultCode.Primary(code) == ResultCode.TooBig && valueBytes < FixedSettings.ValueBytesMax
                ? SqlErrors.Standard.ValuesTooLarge(cost.Words, valueBytes)
            : null;
        if (limit is not null)
        {
            // Discard only this statement's rows.
            answer.RollBack(mark);
            state.Rows = rowsBefore;
            state.Refuse(ResultCode.TooBig, limit);
        }
        else if (code is not (ResultCode.Row or ResultCode.Done))
        {
            answer.RollBack(mark);
            Fail(state, code);
            statement.Reset();
        }
    }

    private static string TooLong(State state) =>
        $"the result would exceed {state.Head.AnswerBytesMax} bytes; select less data, or "
        + (
            state.IsStream || state.Head.AnswerBytesMax < SqlQuery.AnswerBytesCeiling
                ? "raise the result size limit (max_bytes over HTTP)"
                : "stream the result (format=ndjson over HTTP, or graft sql --csv)"
        );

    private static void Fail(State state, int code)
    {
        Reader reader = state.Reader;
        (code, string message) = SqlErrors.Standard.Translate(
            code,
            reader.Connection.Message,
            reader.Hooks.Authorizer.Refusal
        );
        switch (ResultCode.Primary(code))
        {
            // Preparing a statement can be interrupted too, because SQLite may have to read the schema.
            case ResultCode.Interrupt when reader.Hooks.WasPreempted:
                state.GiveBack();
                break;
            case ResultCode.Interrupt:
                state.Refuse(
                    ResultCode.Interrupt,
                    reader.Hooks.IsClosing ? QueryErrors.Closing
                        : reader.Hooks.BlocksCheckpoint ? QueryErrors.BlockedCheckpoint
                        : string.Create(
                            CultureInfo.InvariantCulture,
                            $"the query timed out after {state.Head.TimeMax.TotalSeconds:0.###} s; "
                                + $"narrow the query, or "
                        ) + (state.Head.TimeMax < SqlQuery.TimeCeiling ? "raise the timeout" : "run it on a backup")
                );
                break;
            case ResultCode.Full:
                state.Refuse(code, QueryErrors.TemporarySpaceExceeded);
                state.HasLostSnapshot = reader.Connection.IsAutocommit;
                break;

            // Queries are not replicated, so SQLite's allocation limit need not be distinguished from this node running
            // out of memory.
            case ResultCode.NoMemory:
                state.Refuse(ResultCode.TooBig, MemoryErrors.Query.Message);
                state.HasLostSnapshot = reader.Connection.IsAutocommit;
                break;
            case ResultCode.ReadOnly:
                state.Fail(code, QueryErrors.ReadOnly);
                break;
            case ResultCode.TooBig:
                FailOrThrow(state, code, SqlErrors.WithValueLimit(code, message));
                break;
            default:
                bool hasNoHint = state.KeepsTemporary || reader.Hooks.Authorizer.Rights is not null;
                FailOrThrow(state, code, (hasNoHint ? null : reader.TemporaryNames?.Explain(message)) ?? message);
                break;
        }
    }

    private static void FailOrThrow(State state, int code, string message)
    {
        MemoryScope.ThrowIfRefused();
        if (!ErrorClass.IsResult(code, fileFailed: false))
        {
            throw new SqliteException(code, message);
        }

        state.Fail(code, message);
    }

    private sealed class State(Reader reader, SqlQueryHead head, Action<byte[], ReaderHooks>? emit)
    {
        private long _emittedBytes;

        internal Reader Reader { get; } = reader;

        internal SqlQueryHead Head { get; } = head;

        /// <summary>Whether the query belongs to a connection whose temporary objects don't expire.</summary>
        internal bool KeepsTemporary { get; init; }

        internal bool IsStream => emit is not null;

        internal int Item { get; set; }

        /// <summary>Whether a statement of the item has failed, which skips the item's other statements.</summary>
        internal bool HasItemFailed { get; set; }

        internal long Rows { get; set; }

        internal long Steps { get; set; }

        internal string? Refusal { get; private set; }

        internal int RefusalCode { get; private set; }

        /// <summary>
        /// Whether SQLite has rolled back the read transaction, which can happen after SQLITE_FULL or SQLITE_NOMEM
        /// (sqlite3VdbeHalt in vdbeaux.c). Later statements would read a different snapshot.
        /// </summary>
        internal bool HasLostSnapshot { get; set; }

        /// <summary>
        /// Whether no more statements may run, because the query was interrupted, the snapshot is lost, or a streamed
        /// result has hit a limit and its chunks cannot be retracted.
        /// </summary>
        internal bool Ended =>
            Refusal is not null && (emit is not null || HasLostSnapshot || RefusalCode == ResultCode.Interrupt);

        /// <summary>Whether the query was preempted before emitting any chunk, and must be restarted.</summary>
        internal bool MustRestart { get; private set; }

        /// <summary>
        /// Emits the buffered result as a chunk once the buffer is large enough, and starts the next chunk. The size
        /// limit applies to all chunks combined.
        /// </summary>
        internal bool TryEmitChunk()
        {
            if (emit is null || !Reader.Answer.IsChunkReady)
            {
                return false;
            }

            int length = Reader.Answer.Length;
            Reader.Answer.EndRows(0, 0);
            if (Reader.Answer.IsOverLimit)
            {
                return false;
            }

            emit(Reader.Answer.End(0), Reader.Hooks);
            _emittedBytes += length;
            Reader.Answer.Begin(
                Head.AnswerBytesMax == int.MaxValue
                    ? int.MaxValue
                    : (int)Math.Max(SqlFormat.AnswerBytesMin, Head.AnswerBytesMax - _emittedBytes)
            );
            return true;
        }

        internal void Fail(int code, string message)
        {
            HasItemFailed = true;
            Reader.Answer.WriteFailure(Item, code, Encoding.UTF8.GetBytes(message));
        }

        /// <summary>
        /// Yields the reader to waiting queries. The query can be restarted only if no chunk has been emitted.
        /// </summary>
        internal void GiveBack()
        {
            MustRestart = _emittedBytes == 0;
            Refuse(ResultCode.Interrupt, QueryErrors.Preempted);
        }

        /// <summary>
        /// Records that a statement hit a limit. The error is reported for the whole result and, unless the result is
        /// streamed, also replaces the statement's rows.
        /// </summary>
        internal void Refuse(int code, string reason)
        {
            if (Refusal is null || code == ResultCode.Interrupt)
            {
                (RefusalCode, Refusal) = (code, reason);
            }

            if (emit is null)
            {
                Fail(code, reason);
            }
        }
    }
}
