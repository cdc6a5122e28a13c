using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Adapts a <see cref="SqlConnection"/> to the shell. The writes of a script's transaction are buffered and sent as one
/// request on <c>COMMIT</c>, because a dump has thousands of them. They run earlier if a result is needed.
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
    private readonly List<ConnectionStatement> _buffered = [];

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
    internal bool IsInTransaction => _buffered.Count > 0 || _sql.IsInTransaction;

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
        bool canWait =
            _buffered.Count == 0
                ? info.Kind == StatementKind.Begin && !_sql.IsInTransaction && !IsHeld
                : info.Writes
                    || info.Kind == StatementKind.Commit
                    || (ConnectionPragmas.IsSet(info) && !statement.RunsAlone);

        // SQLite ignores PRAGMA foreign_keys within a transaction.
        if (IsInScript && canWait && info.ForeignKeys is null)
        {
            _hasBufferedWrites = info.Writes || (_hasBufferedWrites && _buffered.Count > 0);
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
        ConnectionStatement[] all = [.. _buffered];
        _buffered.Clear();
        if (SqlConnection.IsWholeTransaction(all))
        {
            SqlResponse whole = await CallAsync(
                CallKind.Write,
                cancel => _sql.ExecuteWholeAsync(all, ExecutionOptions.None, cancel),
                cancellation
            );
            if (!IsOrdinary(whole.Failure) || _settings.Bails)
            {
                await report(
                    whole.First,
                    whole.Failure is { Item: >= 0 } failure ? all[failure.Item + 1].Statement.Sql : ""
                );
                return;
            }
        }

        try
        {
            for (int at = 0; at < all.Length; )
            {
                ConnectionStatement[] next = [.. all.Skip(at).Take(_sql.IsInTransaction ? CallStatementsMax : 1)];
                next = next[..SqlConnection.CountJoined(next, 0)];
                _isBeginning = at == 0;
                SqlResponse response = await ExecuteAsync(next, ExecutionOptions.Atomic, cancellation);
                if (response.Failure is not null && _isBeginning)
                {
                    await AbortFailedBeginAsync();
                }

                at += response.Failure is { Item: >= 0 } failure ? failure.Item + 1 : next.Length;
                if (response.Failure is { Item: > 0 } && IsOrdinary(response.Failure))
                {
                    // The statements before the failed one remain in the transaction, and may have returned rows.
                    SqlResult[] earlier = [.. response.First.Results.TakeWhile(static each => each is not SqlFailure)];
                    await report(new SqlAnswer(earlier, 0, null), "");
                }

                if (response.Failure is not null || !next[0].Info.IsControl)
                {
                    await report(response.First, all[at - 1].Statement.Sql);
                }
            }
        }
        catch
        {
            // The transaction must not be committed without the remaining statements.
            await (
                _isBeginning && all[^1].Info.Kind != StatementKind.Commit ? AbortFailedBeginAsync() : _sql.AbortAsync()
            );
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
        _buffered.Clear();
        return _sql.DisposeAsync();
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
