using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A connection's transaction, from <c>BEGIN</c> to commit or rollback. The database transaction is opened lazily, at
/// the first statement.
/// </summary>
internal sealed class ConnectionTransaction(ISqlDatabase database, ConnectionCounters counters) : IAsyncDisposable
{
    // SQLITE_ERROR.
    private const int Error = 1;

    private const int AnswerBytesMax = 16 << 20;

    // The savepoints of a transaction that was begun by SAVEPOINT. Releasing the first one commits the transaction.
    private readonly List<string> _savepoints = [];
    private SqlTransactionOptions? _options;
    private IReadOnlyList<SqlStatement> _before = [];
    private SqlTransaction? _open;
    private SqlFailure? _lost;
    private bool _isOfSavepoint;

    /// <summary>
    /// Whether the client has begun a transaction and not ended it. If the transaction was rolled back for any reason
    /// other than a statement's own error, every further statement is rejected until <c>ROLLBACK</c> or <c>COMMIT</c>.
    /// Otherwise later statements would take effect without the earlier ones.
    /// </summary>
    internal bool IsOpen => _options is not null;

    /// <summary>Executes a transaction control statement.</summary>
    /// <param name="statement">The parsed statement.</param>
    /// <param name="sql">The statement's SQL text.</param>
    /// <param name="options">The options for a new transaction.</param>
    /// <param name="before">Pragmas to apply at the start of a new transaction.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    internal async ValueTask<SqlResult> ChangeAsync(
        TransactionStatement statement,
        SqlStatement sql,
        SqlTransactionOptions options,
        IReadOnlyList<SqlStatement> before,
        CancellationToken cancellation
    )
    {
        bool isNew = !IsOpen;
        switch (statement.Step)
        {
            case TransactionStep.Malformed:
                return Failed($"near \"{statement.Name}\": syntax error");
            case TransactionStep.Begin when IsOpen:
                return Failed("cannot start a transaction within a transaction");
            case TransactionStep.Begin:
                Begin(options with { IsReadOnly = statement.IsReadOnly }, before);
                return Done;
            case TransactionStep.Commit when !IsOpen:
                return Failed("cannot commit - no transaction is active");
            case TransactionStep.Commit:
                return await CommitAsync(cancellation);
            case TransactionStep.RollBack when !IsOpen:
                return Failed("cannot rollback - no transaction is active");
            case TransactionStep.RollBack:
                await DisposeAsync();
                return Done;
            case TransactionStep.Savepoint when !IsOpen:
                Begin(options, before);
                _isOfSavepoint = true;
                break;
            case TransactionStep.Release or TransactionStep.RollBackTo when !IsOpen:
                return Failed($"no such savepoint: {statement.Name}");
            default:
                break;
        }

        int at = _savepoints.FindLastIndex(name => name.Equals(statement.Name, StringComparison.OrdinalIgnoreCase));
        if (_isOfSavepoint && statement.Step == TransactionStep.Release && at == 0)
        {
            return await CommitAsync(cancellation);
        }

        SqlResult? result = null;
        try
        {
            result = (await ExecuteAsync([sql], cancellation)).Results[0];
        }
        finally
        {
            // If the opening savepoint failed, end the transaction, because nothing would ever commit it.
            if (isNew && result is null or SqlFailure)
            {
                await DisposeAsync();
            }
        }

        if (_isOfSavepoint && result is not SqlFailure)
        {
            int kept =
                statement.Step == TransactionStep.Savepoint ? _savepoints.Count
                : statement.Step == TransactionStep.Release ? at
                : at + 1;
            _savepoints.RemoveRange(kept, _savepoints.Count - kept);
            if (statement.Step == TransactionStep.Savepoint)
            {
                _savepoints.Add(statement.Name);
            }
        }

        return result;
    }

    /// <summary>Runs statements in the transaction.</summary>
    /// <returns>Their results, up to the first error.</returns>
    internal async ValueTask<SqlAnswer> ExecuteAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        if (_lost is { } lost)
        {
            return new SqlAnswer([lost], 0, null);
        }

        (SqlTransaction open, SqlRequest request) = await OpenAsync(statements, cancellation);
        try
        {
            // The first error stops the request but leaves the transaction open.
            return await FollowAsync(
                await open.ExecuteAsync(request with { AllOrNothing = true }, AnswerBytesMax, cancellation)
            );
        }
        catch (TransactionRefusedException exception)
        {
            return Lose(exception.Failure);
        }
    }

    /// <summary>Runs a statement in the transaction and streams a result of any size.</summary>
    /// <returns>The result in chunks. The statement has run by the time the first chunk arrives.</returns>
    internal async IAsyncEnumerable<SqlAnswer> StreamAsync(
        SqlStatement statement,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        SqlAnswer? failure = _lost is { } lost ? new SqlAnswer([lost], 0, null) : null;
        SqlStream? stream = null;
        if (failure is null)
        {
            (SqlTransaction open, SqlRequest request) = await OpenAsync([statement], cancellation);
            try
            {
                stream = await open.StreamAsync(request, cancellation);
            }
            catch (TransactionRefusedException exception)
            {
                failure = Lose(exception.Failure);
            }
        }

        if (stream is null)
        {
            yield return failure!;
            yield break;
        }

        await foreach (SqlAnswer piece in stream.Pieces.WithCancellation(cancellation))
        {
            yield return await FollowAsync(piece);
        }
    }

    /// <summary>Rolls back the transaction if it is open.</summary>
    public async ValueTask DisposeAsync()
    {
        SqlTransaction? open = _open;
        Reset();
        if (open is not null)
        {
            await open.DisposeAsync();
        }
    }

    private static SqlChange Done => new(0, 0, 0);

    private async ValueTask<(SqlTransaction Open, SqlRequest Request)> OpenAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        if (_open is not null)
        {
            return (_open, new SqlRequest(counters.Within(statements)));
        }

        _open = await database.BeginAsync(_options!, cancellation);
        if (_before.Count > 0)
        {
            await _open.ExecuteAsync(new SqlRequest(_before), cancellation);
        }

        return (_open, new SqlRequest(counters.ForWriting(statements)));
    }

    // Updates the state if a result shows that the transaction has ended.
    private async ValueTask<SqlAnswer> FollowAsync(SqlAnswer answer)
    {
        if (answer.Refusal is { } refusal)
        {
            return Lose(refusal);
        }

        if (answer.FirstFailure is { } failure && _open is { IsOpen: false } && await WasRolledBackByAsync(failure))
        {
            Reset();
        }

        return answer;
    }

    private static SqlFailure Failed(string message) => new(0, Error, message);

    // Reports a conflict in the words SQLite uses when another connection has written since the transaction began
    // reading.
    private static SqlFailure FailureOf(SqlFailure failure) =>
        failure.Code == TransactionConflictException.Code
            ? failure with
            {
                Item = 0,
                Message = $"database is locked: {failure.Message}",
            }
            : failure with
            {
                Item = 0,
            };

    private SqlAnswer Lose(SqlFailure failure)
    {
        failure = FailureOf(failure);
        _lost = failure with
        {
            Message = $"the transaction was rolled back; send ROLLBACK, then retry the transaction ({failure.Message})",
        };
        return new SqlAnswer([failure], 0, null);
    }

    private void Begin(SqlTransactionOptions options, IReadOnlyList<SqlStatement> before) =>
        (_options, _before) = (options, before);

    // A statement can roll the transaction back, as with ON CONFLICT ROLLBACK, and the client learns that from the
    // statement's error. But if the transaction timed out at the same moment, the next statement must report the
    // timeout.
    private async ValueTask<bool> WasRolledBackByAsync(SqlFailure failure)
    {
        try
        {
            await _open!.ExecuteAsync(new SqlRequest([new SqlStatement("SELECT 1")]));
            return false;
        }
        catch (TransactionRefusedException exception)
        {
            return exception.Failure.Message == failure.Message;
        }
    }

    private void Reset()
    {
        (_options, _open, _lost, _isOfSavepoint) = (null, null, null, false);
        _savepoints.Clear();
    }

    private async ValueTask<SqlResult> CommitAsync(CancellationToken cancellation)
    {
        if (_lost is { } lost)
        {
            Reset();
            return lost;
        }

        SqlTransaction? open = _open;
        try
        {
            if (open is not null)
            {
                await open.CommitAsync(default, cancellation);
            }

            Reset();
            return Done;
        }
        catch (TransactionRefusedException exception)
        {
            // As in SQLite, a foreign key violation leaves the transaction open.
            if (!open!.IsOpen)
            {
                Reset();
            }

            return FailureOf(exception.Failure);
        }
        catch
        {
            Reset();
            throw;
        }
    }
}
