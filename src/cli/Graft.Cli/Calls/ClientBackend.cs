using Graft.Client;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Sends the requests of a <see cref="SqlConnection"/> through a command's client.</summary>
internal sealed class ClientBackend(Invocation run, GraftClient client) : ISqlBackend
{
    internal ReadConsistency Consistency { get; set; }

    /// <summary>Whether a write that times out is looked up, and resent if it was never applied.</summary>
    internal bool ResolvesTimeouts { get; init; }

    /// <summary>Returns whether the current transaction runs a script, whose calls get the long timeout.</summary>
    internal Func<bool> RunsScript { get; set; } = static () => false;

    /// <summary>The log index of the last write or commit.</summary>
    internal ulong Index { get; private set; }

    private TimeSpan CallTimeout => RunsScript() ? run.LongTimeout : default;

    private TimeSpan TransactionTimeout => RunsScript() ? run.LongTimeout : run.WriteTimeout;

    /// <summary>Whether a statement can't run as part of a single request.</summary>
    internal static bool NeedsConnection(StatementInfo statement) =>
        statement.Kind == StatementKind.Savepoint || ConnectionPragmas.FlagOf(statement) == PragmaFlags.QueryOnly;

    /// <inheritdoc cref="SqlConnection.ExecuteAtomicScriptAsync"/>
    internal static Task<(SqlAnswer Answer, ulong Index)> RunScriptAsync(
        Invocation run,
        Connection connection,
        IEnumerable<SqlStatement> script,
        CancellationToken cancellation,
        TimeSpan timeLimit = default
    ) =>
        connection.CallAsync(
            CallKind.Write,
            async (client, cancel) =>
            {
                var backend = new ClientBackend(run, client) { RunsScript = static () => true };
                await using var sql = new SqlConnection(backend, new ConnectionMemory { TimeLimit = timeLimit });
                return (
                    await sql.ExecuteAtomicScriptAsync([.. script.Select(ConnectionStatement.Of)], cancel),
                    backend.Index
                );
            },
            cancellation
        );

    public async ValueTask<SqlResponse> QueryAsync(SqlQuery query, bool isStreamed, CancellationToken cancellation)
    {
        if (isStreamed)
        {
            query = query with { TimeMax = run.LongTimeout, RowsMax = int.MaxValue, AnswerBytesMax = int.MaxValue };
            return await SqlResponse.ReadAsync(
                await SqlStream.ReadAsync(CallAsync, query, Consistency, cancellation),
                cancellation
            );
        }

        QueryResult result = await client.QueryAsync(
            SqlWire.Encode(query with { TimeMax = run.Timeout }),
            Consistency,
            CallTimeout,
            cancellation
        );
        return new SqlResponse(StateMachineResponse.OfDatabase(result.Answer));
    }

    public async ValueTask<SqlAnswer> WriteAsync(SqlRequest request, CancellationToken cancellation)
    {
        bool isLong =
            request.StepBudget == SqlRequest.StepBudgetMax
            || RunsScript()
            || (!ResolvesTimeouts && request.Statements.Any(static each => LongRequests.ScansWholeTable(each.Sql)));
        WriteResult written = await SendAsync(
            SqlWire.Encode(request),
            isLong ? run.LongTimeout : run.WriteTimeout,
            cancellation
        );
        Index = written.Index.Value;
        return StateMachineResponse.OfDatabase(written.Answer);
    }

    public ValueTask<SqlTransaction> BeginAsync(SqlTransactionOptions options, CancellationToken cancellation) =>
        SqlTransaction.BeginAsync(
            (call, level, cancel) => client.CallSqlAsync(call, level, TransactionTimeout, cancel),
            async (command, cancel) =>
            {
                WriteResult written = await RunningWrites.AwaitAsync(
                    run,
                    client,
                    () => client.WriteAsync(command, TransactionTimeout, cancel).AsTask(),
                    cancel
                );
                Index = written.Index.Value;
                return written;
            },
            options with
            {
                IdleMax = SqlTransactionOptions.LifeCeiling,
            },
            cancellation
        );

    private ValueTask<QueryResult> CallAsync(
        ReadOnlyMemory<byte> call,
        ReadConsistency consistency,
        CancellationToken cancellation
    ) => client.CallSqlAsync(call, consistency, CallTimeout, cancellation);

    private async Task<WriteResult> SendAsync(byte[] command, TimeSpan timeout, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await RunningWrites.AwaitAsync(
                    run,
                    client,
                    () => client.SendAsync(command, timeout, cancellation),
                    cancellation
                );
            }
            catch (RejectedException fenced) when (ResolvesTimeouts && fenced.Reason == RejectReason.Fenced)
            {
                // The write was queued behind a slow one, and can never be applied.
            }
            catch (UnknownOutcomeException unknown)
                when (ResolvesTimeouts && unknown.Write.Session != 0 && !unknown.IsAnswerLost)
            {
                run.Inform("a request timed out; checking whether it was applied ...");
                try
                {
                    return await client.ResolveAsync(unknown.Write, default, cancellation);
                }
                catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
                {
                    // The write is fenced and can never be applied, so resending is safe.
                }
            }
        }
    }
}
