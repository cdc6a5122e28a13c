using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Adapts a <see cref="SqlConnection"/> to the shell. The writes of a script's transaction are buffered and sent as one
/// request on <c>COMMIT</c>, or in several calls if they are many. They run earlier if a result is needed.
/// </summary>
internal sealed class ShellConnection : IAsyncDisposable
{
    private const int CallStatementsMax = 2000;

    private static readonly SqlFailure NodeLost = new(
        SqlFailure.OfRequest,
        TransactionConflictException.Code,
        "the node that holds the transaction is unreachable. Nothing was applied. Retry the transaction from BEGIN"
    );

    private static readonly SqlFailure TimedOut = new(
        SqlFailure.OfRequest,
        TransactionConflictException.Code,
        "the statement timed out. Nothing was applied. Retry the transaction from BEGIN, "
            + "with a longer --timeout if the statement is slow"
    );

    private readonly Connection _connection;
    private readonly ShellSettings _settings;
    private readonly ClientBackend _backend;
    private readonly SqlConnection _sql;
    private StatementBuffer _buffered = new();

    // Whether the last transaction of a script began with writes, as a migration does.
    private bool _hasBufferedWrites;
    private bool _isBeginning;

    internal ShellConnection(Invocation run, Connection connection, ShellSettings settings)
    {
        (_connection, _settings, _backend) = (connection, settings, new ClientBackend(run, connection.Client));
        _sql = new SqlConnection(_backend, new ConnectionMemory());
        _backend.RunsScript = () => _sql.IsHeld || (_hasBufferedWrites && (_isBeginning || _sql.IsInTransaction));
    }

    /// <summary>Whether a <c>BEGIN</c> has not yet been committed or rolled back.</summary>
    internal bool IsInTransaction => !_buffered.IsEmpty || _sql.IsInTransaction;

    /// <inheritdoc cref="SqlConnection.IsHeld"/>
    internal bool IsHeld => _sql.IsHeld;

    /// <summary>Whether the statements come from a script, rather than from a user who waits for each result.</summary>
    internal bool IsInScript
    {
        get => _sql.Memory.Future == ConnectionFuture.NeedsTemporary;
        set => _sql.Memory.Future = value ? ConnectionFuture.NeedsTemporary : ConnectionFuture.Continues;
    }

    /// <summary>Whether a text names something that involves one of the connection's temporary objects.</summary>
    internal bool MayUseTemporary(string text) => _sql.Memory.State.For([new SqlStatement(text)]).HasTemporary;

    /// <summary>Buffers a statement of a script's transaction if its result isn't needed yet.</summary>
    internal bool TryBuffer(ConnectionStatement statement)
    {
        StatementInfo info = statement.Info;
        bool canWait = _buffered.IsEmpty
            ? info.Kind == StatementKind.Begin && !_sql.IsInTransaction && !IsHeld
            : info.Writes
                || info.Kind == StatementKind.Commit
                || (ConnectionPragmas.IsSet(info) && !statement.RunsAlone);

        // SQLite ignores PRAGMA foreign_keys within a transaction.
        if (IsInScript && canWait && info.ForeignKeys is null)
        {
            _hasBufferedWrites = info.Writes || (_hasBufferedWrites && !_buffered.IsEmpty);
            _buffered.Add(statement);
        }

        return IsInScript && canWait;
    }

    /// <summary>
    /// Runs the buffered statements. With <c>.bail off</c>, their transaction continues after an error.
    /// </summary>
    /// <param name="report">Receives each response, with the text of the failed statement, if any.</param>
    /// <param name="cancellation">Cancels the statements.</param>
    internal async Task FlushAsync(Func<SqlAnswer, string, Task> report, CancellationToken cancellation)
    {
        if (_buffered.IsEmpty)
        {
            return;
        }

        using StatementBuffer buffer = _buffered;
        _buffered = new();
        if (
            await TryRunWholeAsync(buffer, cancellation) is var (whole, sql)
            && (!IsOrdinary(whole.FirstFailure) || _settings.Bails)
        )
        {
            await report(whole, sql);
            return;
        }

        try
        {
            await foreach ((SqlResponse response, ConnectionStatement last) in RunInCallsAsync(buffer, cancellation))
            {
                if (response.Failure is not null && _isBeginning)
                {
                    await AbortFailedBeginAsync();
                }

                if (response.Failure is { Item: > 0 } && IsOrdinary(response.Failure))
                {
                    // The statements before the failed one remain in the transaction, and may have returned rows.
                    SqlResult[] earlier = [.. response.First.Results.TakeWhile(static each => each is not SqlFailure)];
                    await report(new SqlAnswer(earlier, 0, null), "");
                }

                if (response.Failure is not null || !last.Info.IsControl)
                {
                    await report(response.First, last.Statement.Sql);
                }
            }
        }
        catch
        {
            // The transaction must not be committed without the remaining statements.
            await (_isBeginning && !buffer.EndsWithCommit ? AbortFailedBeginAsync() : _sql.AbortAsync());
            throw;
        }
        finally
        {
            _isBeginning = false;
        }

        // If the wait for the write lock has failed, the transaction's statements must not be committed one by one.
        async ValueTask AbortFailedBeginAsync()
        {
            await _sql.BeginAsync(TransactionMode.Deferred, CancellationToken.None);
            await _sql.AbortAsync();
        }
    }

    /// <summary>Runs statements. The buffer must have been flushed.</summary>
    internal async Task<SqlResponse> ExecuteAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        bool commits = _sql.IsInTransaction
            ? statements[0].Info.Kind is StatementKind.Commit or StatementKind.Release
            : statements.Any(static each => each.Info.Writes);
        SqlResponse response = await CallAsync(
            commits ? CallKind.Write : CallKind.Read,
            cancel => _sql.ExecuteAsync(statements, options, cancel),
            cancellation
        );
        if (
            IsInScript
            && response.Failure is { } failure
            && !IsOrdinary(failure)
            && statements.Any(static each => each.Info.Writes)
        )
        {
            // The script doesn't expect this write to fail, so the rest of its transaction must not commit.
            await _sql.AbortAsync();
        }

        return response;
    }

    /// <summary>Commits what a script has left uncommitted because of its large temporary tables.</summary>
    internal async Task EndScriptAsync(ConnectionFuture future, CancellationToken cancellation)
    {
        _sql.Memory.Future = future;
        if (
            IsHeld
            && await _connection.CallAsync(CallKind.Write, async (_, _) => await _sql.CommitHeldAsync(), cancellation)
                is { } failure
        )
        {
            throw new FailureException(FailureMap.OfSql(failure, "", Outcome.None));
        }
    }

    /// <summary>Discards the buffered statements, and rolls back any transaction.</summary>
    public ValueTask DisposeAsync()
    {
        _buffered.Dispose();
        _buffered = new();
        return _sql.DisposeAsync();
    }

    // Runs a complete transaction, which has no effect if it fails. Returns the response and the text of the failed
    // statement, or null if the transaction is incomplete.
    private async Task<(SqlAnswer Answer, string Sql)?> TryRunWholeAsync(
        StatementBuffer buffer,
        CancellationToken cancellation
    )
    {
        if (!buffer.EndsWithCommit)
        {
            return null;
        }

        if (buffer.IsLarge)
        {
            // A single write needs much more memory, but can't conflict or lose its node.
            (SqlAnswer answer, string sql) = await RunLargeAsync(buffer, cancellation);
            if (
                answer.FirstFailure is not { Code: TransactionConflictException.Code } conflict
                || conflict == TimedOut
                || buffer.Bytes > CommandParts.BytesMax
            )
            {
                return (answer, sql);
            }
        }

        ConnectionStatement[] all = [.. buffer.ReadSegments().SelectMany(static segment => segment)];
        if (!SqlConnection.IsWholeTransaction(all))
        {
            return null;
        }

        SqlResponse whole = await CallAsync(
            CallKind.Write,
            cancel => _sql.ExecuteWholeAsync(all, ExecutionOptions.None, cancel),
            cancellation
        );
        return (whole.First, whole.Failure is { Item: >= 0 } failure ? all[failure.Item + 1].Statement.Sql : "");
    }

    private async Task<(SqlAnswer Answer, string Sql)> RunLargeAsync(
        StatementBuffer buffer,
        CancellationToken cancellation
    )
    {
        ConnectionState before = _sql.Memory.State;
        List<SqlResult> rows = [];
        long changed = 0;
        try
        {
            await foreach ((SqlResponse response, ConnectionStatement last) in RunInCallsAsync(buffer, cancellation))
            {
                if (response.Failure is { } failure)
                {
                    await _sql.DisposeAsync();
                    _sql.Memory.State = before;
                    return (response.First, failure.Item >= 0 ? last.Statement.Sql : "");
                }

                rows.AddRange(response.First.Results.OfType<SqlRows>());
                changed += response.First.Results.OfType<SqlChange>().Sum(static change => change.RowsAffected);
            }
        }
        catch
        {
            await _sql.DisposeAsync();
            throw;
        }
        finally
        {
            _isBeginning = false;
        }

        return (new SqlAnswer([.. rows, new SqlChange(0, changed, _sql.Memory.State.LastRowId)], 0, null), "");
    }

    // Returns each call's response with the last statement that the call ran, and continues after that statement.
    private async IAsyncEnumerable<(SqlResponse Response, ConnectionStatement Last)> RunInCallsAsync(
        StatementBuffer buffer,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        _isBeginning = true;
        foreach (ConnectionStatement[] segment in buffer.ReadSegments())
        {
            for (int at = 0; at < segment.Length; _isBeginning = false)
            {
                ConnectionStatement[] next = [.. segment.Skip(at).Take(_sql.IsInTransaction ? CallStatementsMax : 1)];
                next = next[..SqlConnection.CountJoined(next, 0)];
                SqlResponse response = await ExecuteAsync(next, ExecutionOptions.Atomic, cancellation);
                at += response.Failure is { Item: >= 0 } failure ? failure.Item + 1 : next.Length;
                yield return (response, segment[at - 1]);
            }
        }
    }

    // Whether SQLite raises such an error too, unlike one from Graft's restrictions, limits and timeouts.
    private static bool IsOrdinary(SqlFailure? failure) =>
        failure is { Item: >= 0 }
        && ResultCode.Primary(failure.Code)
            is ResultCode.Error
                or ResultCode.Constraint
                or ResultCode.Mismatch
                or ResultCode.ReadOnly;

    private Task<SqlResponse> CallAsync(
        CallKind kind,
        Func<CancellationToken, ValueTask<SqlResponse>> call,
        CancellationToken cancellation
    ) =>
        _connection.CallAsync(
            kind,
            async (_, cancel) =>
            {
                _backend.Consistency = _settings.Consistency;
                bool isOnNode = _sql.HasBegunOnNode;
                try
                {
                    return await call(cancel);
                }
                catch (ReadFailedException failed) when (isOnNode)
                {
                    // Only the original node holds the transaction, so advice about leaders would mislead.
                    await (kind == CallKind.Write && !IsHeld ? _sql.DisposeAsync() : _sql.AbortAsync());
                    return SqlResponse.Of(failed.UnfinishedLevel is null ? NodeLost : TimedOut);
                }
            },
            cancellation
        );
}
