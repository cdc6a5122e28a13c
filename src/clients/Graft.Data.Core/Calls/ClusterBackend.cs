using Graft.Client;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Sends a connection's requests through the shared client, with the current command's timeout.</summary>
internal sealed class ClusterBackend(Cluster cluster) : ISqlBackend
{
    // The timeout for notifying the node of a rollback. An unreachable node rolls back automatically.
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(5);

    // Allow slow transactions, as a local file does. If this process exits, the node keeps the transaction this long.
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(2);

    // ADO.NET's default timeout must not override a shorter limit of the cluster.
    private static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(30);

    public TimeSpan TimeLimit =>
        Timeout <= UsualTimeout ? TimeSpan.Zero
        : Timeout < WriteAllowance.TimeMax ? Timeout
        : WriteAllowance.TimeMax;

    internal TimeSpan Timeout { get; set; } = GraftClient.TimeoutMax;

    internal Cluster Cluster { get; private set; } = cluster;

    /// <summary>
    /// Resolves the database's name again. A pooled client may belong to a database that was dropped before the
    /// connection opened. Only the first request may do this, so that no work is split between two databases.
    /// </summary>
    internal Func<CancellationToken, Task<Cluster>>? Reconnect { get; set; }

    public ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation) =>
        Reconnect is null ? ReadAsync(query, cancellation) : SendFirstAsync(ReadAsync, query, cancellation);

    private async ValueTask<SqlResponse> ReadAsync(SqlQuery query, CancellationToken cancellation)
    {
        query = query with
        {
            RowsMax = int.MaxValue,
            AnswerBytesMax = int.MaxValue,
            TimeMax = Timeout < SqlQuery.TimeCeiling ? Timeout : SqlQuery.TimeCeiling,
        };

        TimeSpan timeout = Timeout;
        QueryResult read = await Cluster.QueryAsync(
            RemoteAnswer.EncodeRead(query),
            Cluster.Consistency,
            timeout,
            cancellation
        );
        Sqlite.AnswerPart first = RemoteAnswer.ReadFirstPart(read.Answer);
        Cluster.RecordResponse();
        return first.HasMore
            ? await SqlResponse.ReadAsync(SqlStream.Of(FetchPartsAsync(first, timeout), read.Applied), cancellation)
            : new SqlResponse(SqlAnswerCodec.Decode(first.Bytes));
    }

    // Later parts of the result keep their command's timeout.
    private IAsyncEnumerable<SqlAnswer> FetchPartsAsync(Sqlite.AnswerPart first, TimeSpan timeout) =>
        RemoteAnswer.ReadAsync((call, level, token) => Cluster.QueryAsync(call, level, timeout, token), first);

    public ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation) =>
        Reconnect is null
            ? new(Cluster.WriteAsync(request, Timeout, cancellation))
            : SendFirstAsync(WriteAsync, request, cancellation);

    public ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation) =>
        Reconnect is null
            ? new(Cluster.BeginAsync(options with { IdleMax = IdleMax }, () => Timeout, cancellation))
            : SendFirstAsync(BeginAsync, options, cancellation);

    public ValueTask RollbackAsync(SqlTransaction transaction)
    {
        // The call reads its timeout before it first waits.
        TimeSpan usual = Timeout;
        Timeout = usual < EndTimeout ? usual : EndTimeout;
        ValueTask rollback = transaction.RollbackAsync();
        Timeout = usual;
        return rollback;
    }

    private async ValueTask<TResult> SendFirstAsync<TRequest, TResult>(
        Func<TRequest, CancellationToken, ValueTask<TResult>> send,
        TRequest request,
        CancellationToken cancellation
    )
    {
        (Func<CancellationToken, Task<Cluster>> reconnect, Reconnect) = (Reconnect!, null);
        try
        {
            return await send(request, cancellation);
        }
        catch (RejectedException rejected) when (rejected.Reason == RejectReason.NoSuchGroup)
        {
            Cluster = await reconnect(cancellation);
            return await send(request, cancellation);
        }
    }
}
