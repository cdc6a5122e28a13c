using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Runs a connection's requests on this node, with the permissions of an HTTP client.</summary>
/// <param name="database">The database.</param>
/// <param name="caller">The user whose permissions apply.</param>
/// <param name="asker">The client's user name and address. The node shares its resources fairly among these.</param>
/// <param name="lease">The memory lease for query results. If null, their memory isn't accounted for.</param>
/// <param name="waiter">Runs the waits for the write lock, if the transport must know.</param>
/// <param name="driver">The settings of a client that numbers its own writes; null for any other client.</param>
internal sealed class LocalBackend(
    ISqlDatabase database,
    Caller caller,
    (string User, string Address) asker,
    ResponseMemoryLease? lease,
    ILockWaiter? waiter,
    DriverSettings? driver
) : ISqlBackend
{
    /// <summary>SQLite's words for a write by another connection after the transaction began reading.</summary>
    public string ConflictPrefix => "database is locked: ";

    public async ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation)
    {
        if (Authorize(RequiredPermission.Reading) is { } denied)
        {
            return new SqlResponse(denied);
        }

        // Limit only the result's size, not its rows, because Hrana gives clients no way to raise a row limit.
        query = query with
        {
            User = caller.AccountName,
            Asker = asker,
            RowsMax = int.MaxValue,
            AnswerBytesMax = isStreamed ? int.MaxValue : query.AnswerBytesMax,
            TimeMax = driver?.QueryTimeout ?? query.TimeMax,
        };
        ReadConsistency consistency = driver?.Consistency ?? ReadConsistency.Linearizable;
        if (isStreamed)
        {
            SqlStream stream = await database.StreamAsync(query, consistency, default, cancellation);
            return await SqlResponse.ReadAsync(stream, cancellation);
        }

        SqlRead read = lease is not null
            ? await lease.ReadAsync(database, query, cancellation)
            : await database.QueryAsync(query, () => query.AnswerBytesMax, consistency, default, cancellation);
        return new SqlResponse(read.Answer);
    }

    public async ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation)
    {
        request = request with { User = caller.UserOfWrites, Sender = caller.Sender };
        if (Authorize(RequiredPermission.Writing) is { } denied)
        {
            return denied;
        }

        if (driver is null)
        {
            return (await database.ExecuteOnceAsync(request, cancellation)).Answer;
        }

        request = request with { AnswerBytesMax = Math.Min(request.AnswerBytesMax, WriteKey.ResultBytesMax) };
        return (await driver.WriteAsync(request, cancellation)).Answer;
    }

    public async ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation)
    {
        options = options with
        {
            User = caller.UserOfWrites,
            Sender = caller.Sender,
            Asker = asker,
            RunLockWait = waiter is null ? null : waiter.WaitAsync,
            Disconnected = waiter?.Disconnected ?? CancellationToken.None,
        };
        if (driver is not null)
        {
            return await driver.BeginAsync(options, cancellation);
        }

        if (!options.TakesWriteLock || waiter is null)
        {
            return await database.BeginAsync(options, cancellation);
        }

        SqlTransaction? begun = null;
        await waiter.WaitAsync(async token => begun = await database.BeginAsync(options, token), cancellation);
        return begun!;
    }

    private SqlAnswer? Authorize(RequiredPermission needs) =>
        caller.Lacks(needs) is { } permission
            ? new SqlAnswer(
                [],
                0,
                new SqlFailure(
                    SqlFailure.OfRequest,
                    ResultCode.Authorization,
                    $"{caller.Name} lacks the permission {permission}"
                )
            )
            : null;
}
