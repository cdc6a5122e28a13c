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

    public async ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation)
    {
        query = query with
        {
            RowsMax = int.MaxValue,
            AnswerBytesMax = int.MaxValue,
            TimeMax = Timeout < SqlQuery.TimeCeiling ? Timeout : SqlQuery.TimeCeiling,
        };

        // Later parts of the result keep this command's timeout.
        TimeSpan timeout = Timeout;
        SqlStream stream = await SqlStream.ReadAsync(
            (call, level, token) => cluster.QueryAsync(call, level, timeout, token),
            query,
            cluster.Consistency,
            cancellation
        );
        cluster.RecordResponse();
        return await SqlResponse.ReadAsync(stream, cancellation);
    }

    public ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation) =>
        new(cluster.WriteAsync(request, Timeout, cancellation));

    public async ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation) =>
        await cluster.BeginAsync(options with { IdleMax = IdleMax }, () => Timeout, cancellation);

    public ValueTask RollbackAsync(SqlTransaction transaction)
    {
        // The call reads its timeout before it first waits.
        TimeSpan usual = Timeout;
        Timeout = usual < EndTimeout ? usual : EndTimeout;
        ValueTask rollback = transaction.RollbackAsync();
        Timeout = usual;
        return rollback;
    }
}
