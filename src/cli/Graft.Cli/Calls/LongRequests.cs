using Graft.Client;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Helpers for large and long-running requests.</summary>
internal static class LongRequests
{
    // SQLITE_INTERRUPT: https://sqlite.org/rescode.html#interrupt.
    private const int Interrupted = 9;

    /// <summary>
    /// Executes statements. If they exceed the default step budget, resends them with the maximum budget, which queues
    /// them with other expensive writes.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="request">The statements.</param>
    /// <param name="timeout">The timeout, or zero for the client's default.</param>
    /// <param name="longTimeout">The timeout for the retry with the maximum budget.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    internal static async Task<WriteResult> SendAsync(
        this GraftClient client,
        SqlRequest request,
        TimeSpan timeout,
        TimeSpan longTimeout,
        CancellationToken cancellation
    )
    {
        WriteResult written = await client.SendAsync(SqlWire.Encode(request), timeout, cancellation);
        if (
            StateMachineResponse.OfProgram(written.Answer) is not null
            || !ExceededStepBudget(SqlWire.DecodeAnswer(written.Answer))
        )
        {
            return written;
        }

        byte[] again = SqlWire.Encode(request with { StepBudget = SqlRequest.StepBudgetMax });
        return await client.SendAsync(again, longTimeout, cancellation);
    }

    /// <summary>
    /// Whether a request was rejected for exceeding its step budget. Such a request has had no effect.
    /// </summary>
    internal static bool ExceededStepBudget(SqlAnswer answer) => answer.Refusal is { Code: Interrupted };

    /// <summary>Sends a write, splitting the request into chunks if the node rejects it as too large.</summary>
    /// <param name="client">The client.</param>
    /// <param name="command">The encoded request.</param>
    /// <param name="timeout">The timeout, or zero for the client's default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    internal static async Task<WriteResult> SendAsync(
        this GraftClient client,
        ReadOnlyMemory<byte> command,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            return await client.WriteAsync(command, timeout, cancellation);
        }
        catch (RejectedException large) when (large.Reason == RejectReason.TooLarge)
        {
            return await SqlParts.SendAsync(command, async (part, _) =>
                await client.WriteAsync(part, timeout, cancellation)
            );
        }
    }

    /// <summary>
    /// Whether the SQL contains a statement that scans a whole table and can't be split. On millions of rows, these
    /// take longer than other writes.
    /// </summary>
    internal static bool ScansWholeTable(string sql) =>
        SqlScript
            .Split(sql)
            .Any(static statement =>
                SqlScript.FirstWord(statement) switch
                {
                    "REINDEX" or "ANALYZE" or "VACUUM" => true,
                    "CREATE" => statement.Contains("INDEX", StringComparison.OrdinalIgnoreCase),
                    _ => false,
                }
            );
}
