using Graft.Client;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>The state of an open connection: the transaction and the emulated SQLite connection state.</summary>
/// <param name="cluster">The client.</param>
/// <param name="memory">The state carried over from when the connection was last open.</param>
internal sealed partial class Session(Cluster cluster, ConnectionMemory memory)
{
    private const int Error = 1;
    private const int ReadOnly = 8;
    private const int Interrupted = 9;
    private const int TooBig = 18;

    // A call can carry 16 MiB. Leave some of that for headers.
    internal const int ReadBytesMax = (16 << 20) - (64 << 10);
    private const int WriteBytesMax = 1 << 20;

    // The timeout for notifying the node of a rollback. An unreachable node rolls back automatically.
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(5);

    private bool? _foreignKeys = cluster.Settings.ForeignKeys;
    private SqlTransaction? _transaction;
    private GraftException? _failure;
    private bool _hasChanged;
    private bool _hasInserted;
    private bool _isStateStale;
    private long? _totalBefore;
    private TimeSpan _timeout = GraftClient.TimeoutMax;
    private bool _sendsRowId;

    /// <summary>
    /// Whether a transaction has begun and the user has not ended it yet. The node may already have lost the
    /// transaction.
    /// </summary>
    internal bool IsInTransaction { get; private set; }

    private SqlTransactionOptions Options =>
        new()
        {
            ForeignKeysOff = _foreignKeys == false,

            // The transaction begins in the same call as its first statement.
            IsDeferred = true,

            // Allow slow transactions, as a local file does. If this process exits, the node keeps the transaction for
            // this long.
            IdleMax = TimeSpan.FromMinutes(2),
            StepBudget = SqlRequest.StepBudgetMax,
        };

    /// <summary>Converts a command timeout to a call timeout.</summary>
    /// <param name="seconds">The command timeout, or zero for no limit.</param>
    internal static TimeSpan TimeoutOf(int seconds) =>
        seconds <= 0 || seconds > GraftClient.TimeoutMax.TotalSeconds
            ? GraftClient.TimeoutMax
            : TimeSpan.FromSeconds(seconds);

    /// <summary>Executes the statements of a command.</summary>
    /// <param name="statements">The statements.</param>
    /// <param name="isAtomic">Whether an error rolls back all of the statements, even within a transaction.</param>
    /// <param name="timeout">The timeout.</param>
    /// <param name="cancellation">Cancels the command.</param>
    /// <returns>The responses, in order.</returns>
    /// <exception cref="GraftSqlException">A statement failed.</exception>
    /// <exception cref="GraftException">The cluster did not respond.</exception>
    internal async Task<IReadOnlyList<AnswerPart>> ExecuteAsync(
        IReadOnlyList<BoundStatement> statements,
        bool isAtomic,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        cancellation.ThrowIfCancellationRequested();
        _timeout = timeout;
        if (!IsInTransaction && IsWholeTransaction(statements))
        {
            try
            {
                // A single request is atomic, which is all that the enclosing BEGIN and COMMIT require.
                return
                [
                    Done(statements[0]),
                    await RunAsync([.. statements.Skip(1).SkipLast(1)], isAtomic, timeout, cancellation),
                    Done(statements[^1]),
                ];
            }
            catch (GraftSqlException failed) when (failed.StatementIndex is not null)
            {
                // The request had no effect. SQLite would leave the transaction open, with the statements before the
                // error applied, so run the statements again in an interactive transaction.
            }
        }

        bool wasInTransaction = IsInTransaction;
        try
        {
            return await RunPartsAsync(statements, isAtomic, timeout, cancellation);
        }
        catch (Exception failed)
            when (!wasInTransaction && IsInTransaction && failed is not GraftSqlException { StatementIndex: not null })
        {
            // A retry of the command starts with the same BEGIN, so don't leave the transaction open.
            await AbandonAsync();
            throw;
        }
    }

    private async Task<IReadOnlyList<AnswerPart>> RunPartsAsync(
        IReadOnlyList<BoundStatement> statements,
        bool isAtomic,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        var parts = new List<AnswerPart>(1);
        for (int at = 0; at < statements.Count; )
        {
            int end = at;
            while (end < statements.Count && !IsControl(statements[end]))
            {
                end++;
            }

            if (end > at)
            {
                parts.Add(
                    await RunAsync(
                        end - at == statements.Count ? statements : [.. statements.Take(end).Skip(at)],
                        isAtomic,
                        timeout,
                        cancellation
                    )
                );
            }
            else
            {
                await ControlAsync(statements[at].Text.Kind, timeout);
                parts.Add(Done(statements[at]));
                end++;
            }

            if (!IsInTransaction && parts[^1].HasWritten)
            {
                // Callers assume that a canceled command had no effect, so ignore cancellation once a write has
                // committed.
                cancellation = CancellationToken.None;
            }

            at = end;
        }

        return parts;
    }

    private async Task ControlAsync(StatementKind kind, TimeSpan timeout)
    {
        switch (kind)
        {
            case StatementKind.Begin:
                Begin();
                break;
            case StatementKind.Commit:
                await CommitAsync(timeout);
                break;
            default:
                await RollbackAsync();
                break;
        }
    }

    private static AnswerPart Done(params IReadOnlyList<BoundStatement> statements) =>
        new(
            [.. statements.Select(static each => new SentStatement(each, []))],
            new SqlAnswer([.. statements.Select(static (_, item) => new SqlChange(item, 0, 0))], 0, null)
        );

    private static bool IsControl(BoundStatement statement) =>
        statement.Text.Kind is StatementKind.Begin or StatementKind.Commit or StatementKind.Rollback;

    private static bool IsWholeTransaction(IReadOnlyList<BoundStatement> statements) =>
        statements.Count > 2
        && statements[0].Text.Kind == StatementKind.Begin
        && statements[^1].Text.Kind == StatementKind.Commit
        && !statements.Skip(1).SkipLast(1).Any(static each => IsControl(each) || each.Text.IsForeignKeys);

    private async Task<AnswerPart> RunAsync(
        IReadOnlyList<BoundStatement> statements,
        bool isAtomic,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        // PRAGMA foreign_keys is per-connection state. SQLite ignores the pragma within a transaction
        // (https://sqlite.org/pragma.html#pragma_foreign_keys).
        if (statements.All(static each => each.Text.ForeignKeys is not null))
        {
            _foreignKeys = IsInTransaction ? _foreignKeys : statements[^1].Text.ForeignKeys;
            return Done(statements);
        }

        // Respond locally only if foreign keys are off. Only the cluster knows whether they are on, because ON has no
        // effect in a cluster that doesn't enforce them.
        if (_foreignKeys is false && statements is [{ Text.IsForeignKeys: true } pragma])
        {
            SqlValue[] value = [SqlValue.FromInteger(0)];
            return new AnswerPart(
                [new SentStatement(pragma, [])],
                new SqlAnswer([new SqlRows(0, [new SqlColumn("foreign_keys", "", "")], value, 0, 0)], 0, null)
            );
        }

        IReadOnlyList<SentStatement> sent = Prepare(statements);
        if (IsInTransaction)
        {
            return Check(await RunWithinAsync(sent, isAtomic, cancellation));
        }

        if (
            statements.All(static each =>
                each is { Text.Kind: StatementKind.Read or StatementKind.Pragma, ExpectedRowCount: null }
            )
        )
        {
            AnswerPart read = await ReadAsync(sent, timeout, cancellation);
            bool isWrite =
                read.First.FirstFailure is { } failure
                && (
                    (failure.Code & 0xFF) == ReadOnly
                    || (
                        failure.Code != Interrupted
                        && statements.Any(static each => each.Text.Kind == StatementKind.Pragma)
                    )
                );
            if (!isWrite)
            {
                return Check(read);
            }
        }

        AnswerPart written = Check(await WriteAsync(sent, timeout, cancellation));
        _foreignKeys = statements.LastOrDefault(static each => each.Text.ForeignKeys is not null)?.Text.ForeignKeys
            ?? _foreignKeys;
        return written;
    }

    private List<SentStatement> Prepare(IReadOnlyList<BoundStatement> statements)
    {
        // The node tracks the changes made by earlier statements of the same request or transaction.
        bool knowsChanges = IsInTransaction && _hasChanged;
        bool knowsRow = IsInTransaction && _hasInserted;
        long? totalBefore = IsInTransaction ? _totalBefore : memory.TotalChanges;
        var sent = new List<SentStatement>(statements.Count);
        _sendsRowId = false;
        foreach (BoundStatement statement in statements)
        {
            sent.Add(
                statement.Text.SessionCalls.Count == 0
                    ? new SentStatement(statement, [])
                    : SentStatement.WithValues(statement, value => ValueOf(value, statement.Text.InsertsSeveralRows))
            );
            knowsChanges |= statement.Text.ChangesRows;
            knowsRow |= statement.Text.InsertsRows;
        }

        return sent;

        string? ValueOf(SessionValue value, bool insertsSeveralRows)
        {
            switch (value)
            {
                case SessionValue.LastRowId when !knowsRow:
                    _sendsRowId |= insertsSeveralRows;
                    string row = SentStatement.Write(memory.LastRowId);
                    return insertsSeveralRows ? null : row;
                case SessionValue.Changes when !knowsChanges:
                    return SentStatement.Write(memory.Changes);
                case SessionValue.TotalChanges:
                    string before = SentStatement.Write(
                        (knowsChanges ? totalBefore : memory.TotalChanges)
                            ?? throw ConnectionMemory.Lost("total_changes()")
                    );
                    return !knowsChanges ? before
                        : totalBefore == 0 ? null
                        : $"({before}+total_changes())";
                default:
                    return null;
            }
        }
    }

    // Adds a parameter to the first statement. The parameter sets the initial value of last_insert_rowid()
    // (docs/internals/sqlite.md, D5).
    private IReadOnlyList<SqlStatement> WithLastRowId(IReadOnlyList<SqlStatement> statements) =>
        !_sendsRowId
            ? statements
            :
            [
                statements[0] with
                {
                    Parameters =
                    [
                        .. statements[0].Parameters,
                        new SqlParameter("graft_last_insert_rowid", SqlValue.FromInteger(memory.LastRowId)),
                    ],
                },
                .. statements.Skip(1),
            ];

    private async Task<AnswerPart> ReadAsync(
        IReadOnlyList<SentStatement> statements,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        var query = new SqlQuery([.. statements.Select(static each => each.Statement)])
        {
            RowsMax = int.MaxValue,
            AnswerBytesMax = int.MaxValue,
            TimeMax = timeout < SqlQuery.TimeCeiling ? timeout : SqlQuery.TimeCeiling,
        };
        return await AnswerPart.TakeAsync(statements, await cluster.QueryAsync(query, timeout, cancellation));
    }

    private async Task<AnswerPart> WriteAsync(
        IReadOnlyList<SentStatement> statements,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        // The foreign_keys pragma applies to the rest of the request. Omit the pragma for VACUUM, which must be the
        // only statement in a request.
        bool isAlone = statements is [{ Bound.Text.Kind: StatementKind.Vacuum }];
        SqlStatement[] switches =
            _foreignKeys is { } areOn && !isAlone
                ? [new SqlStatement($"PRAGMA foreign_keys={(areOn ? "ON" : "OFF")}")]
                : [];
        var request = new SqlRequest(WithLastRowId([.. switches, .. statements.Select(static each => each.Statement)]))
        {
            AllOrNothing = true,
            AnswerBytesMax = WriteBytesMax,
        };
        SqlAnswer response = await cluster.WriteAsync(request, timeout, cancellation);
        if (response.Refusal is { Code: Interrupted })
        {
            // The request exceeded the default step budget. Retry with the maximum budget, which queues the request
            // with the other expensive writes.
            response = await cluster.WriteAsync(
                request with
                {
                    StepBudget = SqlRequest.StepBudgetMax,
                },
                timeout,
                cancellation
            );
        }

        return response.Refusal is { Code: TooBig }
            ? await new LongWrite(cluster, Options, timeout, memory).RunAsync(
                statements,
                WithLastRowId([.. statements.Select(static each => each.Statement)]),
                cancellation
            )
            : new AnswerPart(statements, AtomicCall.Part(response, switches.Length, statements.Count));
    }

    private async Task<AnswerPart> RunWithinAsync(
        IReadOnlyList<SentStatement> statements,
        bool isAtomic,
        CancellationToken cancellation
    )
    {
        if (_failure is not null)
        {
            throw FailureMap.Of(_failure);
        }

        _transaction ??= await cluster.BeginAsync(Options, () => _timeout, cancellation);
        IReadOnlyList<SqlStatement> texts = WithLastRowId([.. statements.Select(static each => each.Statement)]);
        try
        {
            if (statements.Any(static each => each.Bound.ExpectedRowCount is not null))
            {
                // A request with expected row counts is rolled back automatically on failure.
                return new AnswerPart(
                    statements,
                    await _transaction.ExecuteAsync(new SqlRequest(texts), ReadBytesMax, cancellation)
                );
            }

            return isAtomic && statements.Count > 1
                ? new AnswerPart(statements, await AtomicCall.RunAsync(_transaction, texts, ReadBytesMax, cancellation))
                : await StreamAsync(_transaction, statements, texts, cancellation);
        }
        catch (OperationCanceledException)
        {
            // The statements may have run although the user sees a cancellation, so they must never be committed.
            await EndAsync(_transaction);
            throw;
        }
    }

    private async Task<AnswerPart> StreamAsync(
        SqlTransaction transaction,
        IReadOnlyList<SentStatement> statements,
        IReadOnlyList<SqlStatement> texts,
        CancellationToken cancellation
    )
    {
        SqlStream response = await transaction.StreamAsync(new SqlRequest(texts) { AllOrNothing = true }, cancellation);

        // If part of the response is lost, the user sees a failure, so a later commit must not keep the statements'
        // effects.
        IAsyncEnumerable<SqlAnswer> chunks = ResponseChunks.OnFailureAsync(
            response.Pieces,
            _ => EndAsync(transaction),
            CancellationToken.None
        );
        AnswerPart part = await AnswerPart.TakeAsync(statements, response with { Pieces = chunks });
        if (part is { Rest: not null, HasWritten: true })
        {
            // The statements have run, but their change counts come only at the end of the response.
            (_isStateStale, _hasChanged) = (true, true);
            _hasInserted |= statements.Any(static each => each.Bound.Text.InsertsRows);
        }

        return part;
    }

    // Fetches the connection state from the node, if the state was at the end of a large response and may not have been
    // read.
    private async Task CatchUpAsync(SqlTransaction transaction)
    {
        if (_isStateStale && !transaction.IsOpen)
        {
            memory.Forget();
        }
        else if (_isStateStale)
        {
            SqlAnswer response = await transaction.ExecuteAsync(
                new SqlRequest([ConnectionMemory.StateQuery]),
                CancellationToken.None
            );
            memory.Record(response, _totalBefore);
            _isStateStale = false;
        }
    }

    // Returns whether a failed commit was in fact applied. An unknown outcome is resolved first.
    private async Task<bool> HasCommittedAsync()
    {
        if (_failure is not UnknownOutcomeException unknown)
        {
            return false;
        }

        if (unknown is { IsAnswerLost: true } or { IsForgotten: true } or { Write.Session: 0 })
        {
            throw FailureMap.Of(unknown);
        }

        if (await cluster.HasTakenEffectAsync(unknown.Write, CancellationToken.None))
        {
            return true;
        }

        _failure = new TransactionConflictException(
            "the transaction was not committed and never will be; retry the transaction"
        );
        return false;
    }

    private async Task EndAsync(SqlTransaction transaction)
    {
        _timeout = _timeout < EndTimeout ? _timeout : EndTimeout;
        await transaction.RollbackAsync();
    }

    private AnswerPart Check(AnswerPart part)
    {
        if (part.First.FirstFailure is { } failure)
        {
            _hasChanged |= IsInTransaction;
            _hasInserted |= part.Statements.Any(static each => each.Bound.Text.InsertsRows);
            _ = part.Rest?.DisposeAsync().AsTask();
            throw part.ErrorOf(failure);
        }

        if (part is { Rest: not null, HasWritten: true })
        {
            // The change counts are not known yet. They are fetched later with ConnectionMemory.StateQuery.
            return part;
        }

        foreach (SqlResult result in part.First.Results)
        {
            (long rows, long lastRowId) = result switch
            {
                SqlChange change => (change.RowsAffected, change.LastRowId),
                SqlRows changed => (changed.RowsAffected, changed.LastRowId),
                _ => (0, 0),
            };
            if (part.Statements[result.Item].Bound.Text.ChangesRows)
            {
                bool inserts = part.Statements[result.Item].Bound.Text.InsertsRows;
                memory.Record(rows, lastRowId, inserts);
                (_hasChanged, _hasInserted) = (true, _hasInserted || inserts);
            }
        }

        return part;
    }
}
