using Graft.Client;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// The shell's current transaction. Write statements are buffered and sent as one request on <c>COMMIT</c>, because a
/// dump has thousands of them. As soon as a result is needed, an interactive transaction is opened on a node.
/// </summary>
internal sealed class ShellTransaction : IAsyncDisposable
{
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

    // The savepoint that makes a group of statements atomic.
    private const string Savepoint = "_graft_command";

    private readonly List<string> _buffered = [];
    private SqlTransaction? _open;

    /// <summary>Whether <c>BEGIN</c> has been entered.</summary>
    internal bool HasBegun => _buffered.Count > 0;

    /// <summary>Whether the transaction is open on a node, where each statement runs immediately.</summary>
    internal bool IsOpen => _open is not null;

    /// <summary>
    /// Whether the transaction was rolled back other than by the user. Nothing more runs until <c>ROLLBACK</c> or
    /// <c>COMMIT</c>.
    /// </summary>
    internal bool IsLost { get; private set; }

    /// <summary>The buffered statements, to be sent as one request.</summary>
    internal string Text => string.Join('\n', _buffered);

    /// <summary>Creates the error for a statement entered after the transaction was lost.</summary>
    internal static FailureException WasRolledBack() =>
        new(
            new Failure(
                FailureCode.Sql,
                "the transaction was rolled back; enter ROLLBACK, then retry the transaction from BEGIN"
            )
            {
                Outcome = Outcome.NotApplied,
            }
        );

    /// <summary>Buffers a statement.</summary>
    internal void Keep(string sql) => _buffered.Add(sql);

    /// <summary>Opens an interactive transaction on a node and runs the buffered statements there.</summary>
    /// <param name="client">The client.</param>
    /// <param name="areKeysOff">Whether foreign key enforcement is off.</param>
    /// <param name="toStatement">Converts SQL text to a statement.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>
    /// The response if a buffered statement failed, otherwise null. If the cluster doesn't support interactive
    /// transactions, <c>IsOpen</c> remains false.
    /// </returns>
    internal async Task<SqlAnswer?> OpenAsync(
        GraftClient client,
        bool areKeysOff,
        Func<string, SqlStatement> toStatement,
        CancellationToken cancellation
    )
    {
        try
        {
            _open = await SqlTransaction.BeginAsync(
                (query, consistency, cancel) => client.QueryAsync(query, consistency, default, cancel),
                (command, cancel) => client.WriteAsync(command, default, cancel),
                new SqlTransactionOptions { ForeignKeysOff = areKeysOff, IdleMax = SqlTransactionOptions.LifeCeiling },
                cancellation
            );
        }
        catch (Exception exception)
            when (exception is QueryFailedException or SqlFormatException or TransactionRefusedException)
        {
            // A member runs an older release, or the state machine isn't a database. Fall back to a single request.
            return null;
        }

        SqlStatement[] buffered = [.. _buffered.Skip(1).Select(toStatement)];
        return buffered.Length > 0 && await ExecuteAsync(buffered, cancellation) is { FirstFailure: not null } failed
            ? failed
            : null;
    }

    /// <summary>Runs statements on the node.</summary>
    internal async Task<SqlAnswer> ExecuteAsync(IReadOnlyList<SqlStatement> statements, CancellationToken cancellation)
    {
        try
        {
            SqlAnswer response = await _open!.ExecuteAsync(
                new SqlRequest(statements) { AllOrNothing = true },
                cancellation
            );
            if (response.Refusal is null)
            {
                // If the transaction has ended here, a statement with an OR ROLLBACK clause caused a rollback.
                ResetIfEnded();
            }

            return response;
        }
        catch (TransactionRefusedException rejection)
        {
            return new SqlAnswer([], 0, rejection.Failure);
        }
        catch (ReadFailedException failed)
        {
            // Only the original node holds the transaction. Another node may be the leader by now, but can only report
            // that the transaction is unknown.
            return new SqlAnswer([], 0, failed.UnfinishedLevel is null ? NodeLost : TimedOut);
        }
        finally
        {
            if (_open is { IsOpen: false })
            {
                (_open, IsLost) = (null, true);
            }
        }
    }

    /// <summary>Runs statements on the node atomically: if one fails, none has any effect.</summary>
    /// <returns>The response, without the results of the surrounding savepoint statements.</returns>
    internal async Task<SqlAnswer> ExecuteAtomicAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        var release = new SqlStatement($"RELEASE {Savepoint}");
        SqlAnswer response;
        try
        {
            response = await ExecuteAsync(
                [new SqlStatement($"SAVEPOINT {Savepoint}"), .. statements, release],
                cancellation
            );
        }
        catch (OperationCanceledException) when (_open is not null)
        {
            // The node keeps running the statements, and we would never learn the result. So roll back the whole
            // transaction.
            SqlTransaction open = _open;
            (_open, IsLost) = (null, true);
            await open.DisposeAsync();
            throw;
        }

        if (response.FirstFailure is not null && IsOpen)
        {
            // In an interactive transaction, an error only ends the request and keeps the effects of earlier
            // statements.
            await ExecuteAsync([new SqlStatement($"ROLLBACK TO {Savepoint}"), release], cancellation);
        }

        return response with
        {
            Results =
            [
                .. response
                    .Results.Where(result => result.Item != 0 && result.Item <= statements.Count)
                    .Select(static result => result.Item < 0 ? result : result with { Item = result.Item - 1 }),
            ],
        };
    }

    /// <summary>Commits the transaction on the node.</summary>
    internal async Task<SqlAnswer> CommitAsync(CancellationToken cancellation)
    {
        try
        {
            await _open!.CommitAsync(default, cancellation);
            return new SqlAnswer([], 0, null);
        }
        catch (TransactionRefusedException rejection)
        {
            return new SqlAnswer([], 0, rejection.Failure);
        }
        catch (ReadFailedException failed)
        {
            // Fetching the transaction's changes from the node failed, so nothing was written.
            _ = _open!.DisposeAsync().AsTask();
            return new SqlAnswer([], 0, failed.UnfinishedLevel is null ? NodeLost : TimedOut);
        }
        finally
        {
            ResetIfEnded();
        }
    }

    /// <summary>Discards the buffered statements, and rolls back the transaction on the node, if one is open.</summary>
    public async ValueTask DisposeAsync()
    {
        _buffered.Clear();
        IsLost = false;
        if (_open is { } open)
        {
            _open = null;
            await open.DisposeAsync();
        }
    }

    private void ResetIfEnded()
    {
        if (_open is { IsOpen: false })
        {
            _open = null;
            _buffered.Clear();
        }
    }
}
