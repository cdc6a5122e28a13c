using Graft.Client;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// Adapts a <see cref="SqlConnection"/> to ADO.NET: commands are atomic, errors are exceptions, and a transaction whose
/// commit has failed lasts until the application ends it.
/// </summary>
#pragma warning disable CA1001 // AbandonAsync disposes the connection.
internal sealed class Session
#pragma warning restore CA1001
{
    private static readonly ConnectionStatement[] Commit = [ConnectionStatement.Of("COMMIT")];
    private static readonly ConnectionStatement[] Rollback = [ConnectionStatement.Of("ROLLBACK")];

    private readonly ClusterBackend _backend;
    private readonly SqlConnection _connection;
    private GraftException? _failedCommit;

    /// <summary>Opens a session.</summary>
    /// <param name="cluster">The client.</param>
    /// <param name="memory">
    /// The state from when the connection was last open. Dapper and Entity Framework open and close the connection for
    /// each command, and Microsoft's provider likewise keeps the state of a pooled connection.
    /// </param>
    internal Session(Cluster cluster, ConnectionMemory memory)
        : this(new ClusterBackend(cluster), memory)
    {
        if (!cluster.Settings.Pooling || memory.IsTemporaryLost)
        {
            (memory.State, memory.IsTemporaryLost) = (memory.State with { Temporary = null, Pragmas = default }, false);
        }

        memory.Pragmas &= ~PragmaFlags.ForeignKeysOff;
        memory.Pragmas |= cluster.Settings.ForeignKeys == false ? PragmaFlags.ForeignKeysOff : PragmaFlags.None;
        memory.Application = cluster.Settings.ApplicationName is { Length: > 0 } name
            ? ApplicationParameter.Of(name)
            : null;
    }

    private Session(ClusterBackend backend, ConnectionMemory memory) =>
        (_backend, _connection) = (backend, new SqlConnection(backend, memory));

    internal Cluster Cluster => _backend.Cluster;

    internal ConnectionMemory Memory => _connection.Memory;

    /// <summary>The node that telemetry last reported for this session.</summary>
    internal NodeAddress? Server { get; set; }

    /// <summary>
    /// Whether a transaction has begun and the user has not ended it yet. The node may already have lost the
    /// transaction.
    /// </summary>
    internal bool IsInTransaction => _connection.IsInTransaction || _failedCommit is not null;

    /// <summary>Creates a session with the same pragmas and temporary tables, but with its own transaction.</summary>
    internal Session CreateSibling(Cluster cluster) => new(new ClusterBackend(cluster), Memory);

    /// <inheritdoc cref="ClusterBackend.Reconnect"/>
    internal void AllowReconnect(Func<CancellationToken, Task<Cluster>> reconnect) => _backend.Reconnect = reconnect;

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
    internal ValueTask<AnswerPart[]> ExecuteAsync(
        BoundStatement[] statements,
        bool isAtomic,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        cancellation.ThrowIfCancellationRequested();
        _backend.Timeout = timeout;
        ConnectionStatement[] all = Array.ConvertAll(statements, static each => each.ForConnection());
        if (Array.Exists(statements, static each => each.Text.MayReadRowId))
        {
            ThrowIfNoRowId(all);
        }

        ExecutionOptions options =
            ExecutionOptions.Atomic | ExecutionOptions.Streamed | (isAtomic ? ExecutionOptions.AtomicInTransaction : 0);
        return all is [{ Info.Kind: StatementKind.Read or StatementKind.Write }]
            ? ExecuteOneAsync(statements, all, options, cancellation)
            : ExecuteScriptAsync(statements, all, options, cancellation);
    }

    private async ValueTask<AnswerPart[]> ExecuteOneAsync(
        BoundStatement[] bound,
        ConnectionStatement[] all,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        ThrowIfCommitFailed();
        SqlResponse response = await _connection.ExecuteAsync(all, options, cancellation);
        return
        [
            response.Failure is null ? new(bound, response.First, response.Rest) : await CheckAsync(bound, response),
        ];
    }

    private async ValueTask<AnswerPart[]> ExecuteScriptAsync(
        BoundStatement[] bound,
        ConnectionStatement[] all,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        bool wasInTransaction = IsInTransaction;
        if (!wasInTransaction && SqlConnection.IsWholeTransaction(all))
        {
            SqlResponse whole = await _connection.ExecuteWholeAsync(all, options, cancellation);
            if (whole.Failure is not { Item: >= 0 })
            {
                return [Done(bound[0]), await CheckAsync(bound[1..^1], whole), Done(bound[^1])];
            }

            // SQLite would leave the transaction open, with the statements before the error applied.
            await whole.DiscardAsync();
        }

        try
        {
            return await RunPartsAsync(bound, all, options, cancellation);
        }
        catch (Exception failed)
            when (!wasInTransaction
                && (_connection.IsHeld || failed is not GraftSqlException { StatementIndex: not null })
            )
        {
            // A retry of the command starts with the same BEGIN, so don't leave the transaction open.
            await AbandonAsync();
            throw;
        }
        finally
        {
            _connection.Memory.Future = ConnectionFuture.Continues;
        }
    }

    /// <summary>Begins a transaction. An immediate one waits for the write lock.</summary>
    /// <exception cref="GraftSqlException">A transaction is already active, or the wait failed.</exception>
    internal async Task BeginAsync(TransactionMode mode, TimeSpan timeout, CancellationToken cancellation)
    {
        ThrowIfCommitFailed();
        _backend.Timeout = timeout;
        try
        {
            if (await _connection.BeginAsync(mode, cancellation) is { } failure)
            {
                throw FailureMap.Of(failure);
            }
        }
        catch (Exception failed) when (FailureMap.CanMap(failed))
        {
            throw FailureMap.Of(failed);
        }
    }

    /// <summary>Commits the transaction. Cannot be canceled, because the outcome would then be unknown.</summary>
    /// <remarks>
    /// Calling this method again after a failure reports the same failure. An unknown outcome is resolved first, so
    /// that a second failure is not mistaken for proof that nothing was committed.
    /// </remarks>
    /// <exception cref="GraftException">The transaction was not committed, or the outcome is unknown.</exception>
    internal async Task CommitAsync(TimeSpan timeout)
    {
        _backend.Timeout = timeout;
        if (await HasCommittedAsync())
        {
            _failedCommit = null;
            return;
        }

        ThrowIfCommitFailed();
        bool wasInTransaction = IsInTransaction;
        try
        {
            await EndAsync(Commit);
        }
        catch (GraftException failed) when (wasInTransaction && !IsInTransaction)
        {
            _failedCommit = failed;
            throw;
        }
    }

    /// <summary>Rolls back the transaction, even if the node has already lost it.</summary>
    /// <exception cref="GraftException">
    /// An earlier commit that reported a failure was in fact applied, or has an unknown outcome.
    /// </exception>
    internal async Task RollbackAsync()
    {
        if (_failedCommit is null)
        {
            await EndAsync(Rollback);
            return;
        }

        bool isCommitted = await HasCommittedAsync();
        _failedCommit = null;
        if (isCommitted)
        {
            throw FailureMap.Of(
                new SqlFailure(0, ResultCode.Error, "cannot rollback - the transaction has been committed")
            );
        }
    }

    /// <summary>Ends the transaction, if any, without reporting its outcome.</summary>
    internal async Task AbandonAsync()
    {
        _failedCommit = null;
        await _connection.DisposeAsync();
    }

    private static AnswerPart Done(BoundStatement statement) =>
        new([statement], new SqlAnswer([new SqlChange(0, 0, 0)], 0, null));

    private static async ValueTask<AnswerPart> CheckAsync(BoundStatement[] statements, SqlResponse response)
    {
        var part = new AnswerPart(statements, response.First, response.Rest);
        if (response.Failure is { } failure)
        {
            await response.DiscardAsync();
            throw part.ErrorOf(failure);
        }

        return part;
    }

    private async Task<AnswerPart[]> RunPartsAsync(
        BoundStatement[] bound,
        ConnectionStatement[] all,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        // A command that writes nothing needs no atomicity, so its pragmas can take effect without a request.
        bool isSplit =
            !all.Any(static each => each.Info.Writes)
            && all.Any(static each => ConnectionPragmas.FlagOf(each.Info) != PragmaFlags.None);
        bool mayHold = !IsInTransaction;
        var parts = new List<AnswerPart>(1);
        for (int at = 0; at < all.Length; )
        {
            int end = at + (isSplit ? 1 : SqlConnection.CountJoined(all, at));
            _connection.Memory.Future =
                mayHold && end < all.Length ? ConnectionFuture.NeedsTemporary : ConnectionFuture.Continues;
            StatementKind kind = all[at].Info.Kind;
            if (kind is StatementKind.Commit or StatementKind.Rollback)
            {
                await (kind == StatementKind.Commit ? CommitAsync(_backend.Timeout) : RollbackAsync());
                parts.Add(Done(bound[at]));
            }
            else
            {
                ThrowIfCommitFailed();
                CancellationToken token = kind == StatementKind.Release ? CancellationToken.None : cancellation;
                parts.Add(
                    await CheckAsync(bound[at..end], await _connection.ExecuteAsync(all[at..end], options, token))
                );
            }

            if (!IsInTransaction && (parts[^1].HasWritten || kind is StatementKind.Commit or StatementKind.Release))
            {
                // Callers assume that a canceled command had no effect, so ignore cancellation after a commit.
                cancellation = CancellationToken.None;
            }

            at = end;
        }

        return [.. parts];
    }

    private async Task EndAsync(ConnectionStatement[] end)
    {
        if ((await _connection.ExecuteAsync(end, ExecutionOptions.None, CancellationToken.None)).Failure is { } failure)
        {
            throw TransactionRefusedException.Of(failure);
        }
    }

    private void ThrowIfCommitFailed()
    {
        if (_failedCommit is not null)
        {
            throw FailureMap.Of(_failedCommit);
        }
    }

    // With Microsoft's pool, a new connection object often reuses the connection that inserted the row. Here the result
    // would be a misleading 0.
    private void ThrowIfNoRowId(ConnectionStatement[] statements)
    {
        ConnectionMemory memory = _connection.Memory;
        bool isKnown = memory.HasInserted && !memory.LostCounters.HasFlag(CounterFunctions.LastRowId);
        if (!isKnown && CounterCalls.FindUse(statements, CounterFunctions.LastRowId) is not null)
        {
            throw new InvalidOperationException(
                "last_insert_rowid() is unavailable, because this GraftConnection has no record of an inserted row. "
                    + "Use the connection that inserted the row, or use INSERT … RETURNING with the column name."
            );
        }
    }

    // Returns whether a failed commit was in fact applied. An unknown outcome is resolved first.
    private async Task<bool> HasCommittedAsync()
    {
        if (_failedCommit is not UnknownOutcomeException unknown)
        {
            return false;
        }

        if (unknown is { IsAnswerLost: true } or { IsForgotten: true } or { Write.Session: 0 })
        {
            throw FailureMap.Of(unknown);
        }

        if (await Cluster.HasTakenEffectAsync(unknown.Write, CancellationToken.None))
        {
            return true;
        }

        _connection.Memory.IsTemporaryLost = false;
        _failedCommit = new TransactionConflictException(
            "the transaction was not committed and never will be; retry the transaction"
        );
        return false;
    }
}
