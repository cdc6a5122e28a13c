using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Runs the operations of a driver's requests on a <see cref="SqlConnection"/>. The driver holds the connection's
/// state, so only a transaction outlasts a request. <see cref="DriverHandler"/> decides what may be retried.
/// </summary>
/// <remarks>Supports one request at a time. <see cref="Abort"/> is thread-safe.</remarks>
#pragma warning disable CA2213 // The token source has no timer, and other threads may cancel it after the disposal.
internal sealed class DriverConnection : IAsyncDisposable
{
    private readonly CancellationTokenSource _aborted = new();
#pragma warning restore CA2213
    private readonly DriverSettings _settings;
#pragma warning disable CA2213 // Holds only a transaction and a memory lease, which DisposeAsync releases.
    private readonly LibsqlConnection _sql;
#pragma warning restore CA2213

    // The state that the driver has.
    private DriverState _known = DriverState.Initial;

    internal DriverConnection(DriverDatabase database, HranaClient client)
    {
        (Database, Client) = (database, client);
        _settings = new DriverSettings(database.Database, database.Group);
        _sql = new LibsqlConnection(database.Database, client.Caller, client.Asker, driver: _settings)
        {
            TemporaryLease = database.Temporary is { } budget ? new TemporaryMemoryLease(budget, client.Share) : null,
        };
        _sql.Memory.Future = ConnectionFuture.Continues;
    }

    internal DriverDatabase Database { get; }

    internal HranaClient Client { get; }

    /// <summary>Whether the requests arrive by <c>POST</c>, which a proxy may repeat.</summary>
    internal bool UsesPost { get; init; }

    /// <summary>The token that the next request needs to continue the transaction.</summary>
    internal TransactionToken Token { get; private set; }

    /// <summary>Canceled once the connection must be closed.</summary>
    internal CancellationToken Aborted => _aborted.Token;

    internal bool IsInTransaction => !_sql.IsAutocommit;

    /// <inheritdoc cref="SqlConnection.HasBegunOnNode"/>
    internal bool HasBegunOnNode => _sql.HasBegunOnNode;

    /// <summary>Whether the node has rolled back the transaction, although the driver hasn't ended it.</summary>
    internal bool IsTransactionLost => IsInTransaction && _sql.IsAborted;

    /// <summary>Whether the transaction has run a statement that may write, so that its commit needs a key.</summary>
    internal bool MayHaveWritten { get; private set; }

    /// <summary>Throws if a request's statements are too long in total.</summary>
    /// <remarks>Each row becomes a statement, whose text is read by later stages that have no time limit.</remarks>
    /// <exception cref="HranaException">The limit is exceeded.</exception>
    internal void CheckRepeatedSql(long bytes)
    {
        if (bytes > Database.RequestBytesMax)
        {
            throw new HranaException(
                "SQLITE_TOOBIG",
                $"the SQL counts once per row, which makes {bytes} bytes, but the limit for a request is "
                    + $"{Database.RequestBytesMax}; send fewer rows at a time"
            );
        }
    }

    /// <summary>Cancels the running request. The connection's owner must then dispose of it.</summary>
    internal void Abort()
    {
        _aborted.Cancel();
        _settings.Interrupt();
    }

    /// <summary>Takes over the state that the driver has sent. No transaction may be open.</summary>
    internal void Resume(DriverState state) => (_known = state).CopyTo(_sql.Memory);

    /// <summary>Continues with the state after an earlier attempt, whose stored result is given.</summary>
    internal void ResumeAfter(SqlAnswer stored) => _known.After(stored).CopyTo(_sql.Memory);

    /// <summary>Runs a request other than <see cref="DriverOperation.Outcome"/>.</summary>
    /// <param name="request">The request. Its state, transaction and key are ignored.</param>
    /// <param name="statement">The request's statement, or null for a script.</param>
    /// <param name="key">The key under which the request may commit.</param>
    /// <param name="output">Receives the first chunks of a large result.</param>
    /// <returns>The last result, which may be a SQL error, or null if there is none.</returns>
    internal async ValueTask<SqlResult?> RunAsync(
        RequestFrame request,
        DriverStatement? statement,
        WriteKey key,
        IDriverOutput output
    )
    {
        (_settings.Request, _settings.Key, _sql.Memory.Functions) = (request, key, request.Functions);
        if (request.Operation == DriverOperation.Describe)
        {
            return statement!.Describe();
        }

        ConnectionStatement[] bound = statement is null or { IsEmpty: true } ? [] : Bind(request, statement);
        bool begins = request.Begin != ImplicitBegin.None && !IsInTransaction;
        TransactionMode mode =
            request.Begin == ImplicitBegin.Immediate ? TransactionMode.Immediate : TransactionMode.Deferred;
        if (begins && await _sql.BeginAsync(mode, Aborted) is { } refusal)
        {
            return refusal;
        }

        MayHaveWritten |=
            request.Operation == DriverOperation.Script
            || bound is [{ Info: { IsControl: false, Kind: not StatementKind.Read } }, ..];
        SqlResult? result;
        if (request.Operation == DriverOperation.Execute && bound.Length == 1)
        {
            SqlResponse response = await _sql.RunAsync(bound, ExecutionOptions.Streamed, Aborted);
            result = response.Rest is null ? LastOf(response.First) : await StreamAsync(request, response, output);
            result = result is SqlRows rows ? ToSend(request, rows) : result;
        }
        else
        {
            result = statement is null ? await RunScriptAsync(request) : await RunManyAsync(bound);
        }

        // SQLite compiles a statement before it runs, so that invalid SQL begins no transaction.
        if (begins && statement is not null && result is SqlFailure { Code: ResultCode.Error })
        {
            await RollbackAsync();
        }

        return result;
    }

    /// <summary>Rolls back the transaction, if any.</summary>
    internal ValueTask RollbackAsync() => _sql.DisposeAsync();

    /// <summary>Ends a request, and updates <see cref="Token"/>.</summary>
    /// <param name="lastRowId">The connection's last rowid.</param>
    /// <returns>The new state, or null if the driver can keep the one that it has.</returns>
    internal DriverState? EndRequest(out long lastRowId)
    {
        lastRowId = _sql.Memory.State.LastRowId;
        var state = DriverState.Of(_sql.Memory, IsInTransaction);

        // Temporary objects can be large, so new counters alone don't justify resending them in a transaction.
        bool isKnown =
            state == _known
            || (IsInTransaction && state.Connection.HasTemporary && state.DiffersOnlyInCounters(_known));
        _known = isKnown ? _known : state;
        _settings.EndRequest();
        if (!IsInTransaction)
        {
            Release();
        }
        else if (Token.IsOpen)
        {
            Token = Token with { Step = Token.Step + 1 };
        }
        else
        {
            Token = new TransactionToken(Database.Node, Database.DrawId(), Step: 1);
            Database.Transactions.Add(Token.Id, this);
        }

        return isKnown ? null : state;
    }

    /// <summary>Rolls back the transaction, if any, and forgets the state. The connection remains usable.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await RollbackAsync();
        }
        finally
        {
            Release();
        }
    }

    private static SqlResult? LastOf(SqlAnswer chunk) =>
        chunk.Results is [.., SqlFailure failure] ? failure
        : chunk.Refusal is { } refusal ? refusal
        : chunk.Results is [.., var last] ? last
        : null;

    private static SqlRows ToSend(RequestFrame request, SqlRows rows) =>
        rows.Count > 1 && request.Has(RequestOptions.AcceptsGrouped) ? rows with { MayBeGrouped = true } : rows;

    private void Release()
    {
        if (Token.IsOpen)
        {
            Database.Transactions.Remove(Token.Id);
        }

        (Token, MayHaveWritten) = (default, false);
        _sql.TemporaryLease?.Update(null);
        (_sql.Memory.IsTemporaryLost, _sql.Memory.Future) = (false, ConnectionFuture.Continues);
        Resume(DriverState.Initial);
    }

    private ConnectionStatement[] Bind(RequestFrame request, DriverStatement statement)
    {
        if (request.Operation == DriverOperation.ExecuteMany)
        {
            if (statement.Info.Kind is not (StatementKind.Read or StatementKind.Write))
            {
                throw new HranaException(
                    HranaException.Malformed,
                    "a pragma, VACUUM or a transaction control statement can't run for many rows"
                );
            }

            CheckRepeatedSql((long)request.Sql.Length * request.RowCount);
        }

        return statement.Bind(request);
    }

    // Holds one chunk back, so that the last frame of the response has rows too.
    private async ValueTask<SqlResult?> StreamAsync(RequestFrame request, SqlResponse response, IDriverOutput output)
    {
        await using RemainingChunks rest = response.Rest!;
        SqlResult? held = LastOf(response.First);
        while (held is not SqlFailure && await rest.TakeAsync(Aborted) is { } chunk)
        {
            if (LastOf(chunk) is not { } next)
            {
                continue;
            }

            if (held is SqlRows rows && next is not SqlFailure)
            {
                await output.SendRowsAsync(ToSend(request, rows), Aborted);
            }

            held = next;
            await (chunk.Refusal is null ? default : _sql.AbortAsync());
        }

        return held;
    }

    private async ValueTask<SqlResult?> RunManyAsync(ConnectionStatement[] rows) =>
        rows.Length == 0
            ? null
            : DriverSessions.Total((await _sql.RunAsync(rows, ExecutionOptions.Atomic, Aborted)).First);

    private async ValueTask<SqlResult?> RunScriptAsync(RequestFrame request)
    {
        var script = SqlStatement.FromUtf8(DriverStatement.ValidateText(request.Sql));
        if (request.Operation == DriverOperation.Script)
        {
            SqlAnswer answer = await _sql.ExecuteAsync([script], Aborted);
            _sql.Memory.Future = ConnectionFuture.Continues;
            return answer.FirstFailure;
        }

        SqlValue[] sizes =
        [
            .. _sql.SplitAtCommits(request.Sql, assumesForeignKeys: request.Has(RequestOptions.Separate))
                .Select(static size => SqlValue.FromInteger(size)),
        ];
        return new SqlRows(0, [new SqlColumn("size", "", "")], sizes, 0, 0);
    }
}
