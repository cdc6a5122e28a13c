namespace Graft.Sqlite;

/// <summary>
/// Runs a request without a connection on a fork if it writes only temporary objects, so that it doesn't wait for the
/// write lock. <see cref="AutocommitRequests"/> does the same for connections.
/// </summary>
internal static class TemporaryRequests
{
    /// <summary>Whether the request seems to write only temporary objects, and drops them.</summary>
    /// <remarks>
    /// All nodes must learn the name of an object that is left behind, in order to reject a later request that still
    /// expects the object (<see cref="RecentTemporaryNames"/>). A fork's transaction doesn't accept a dry run.
    /// </remarks>
    internal static bool Matches(SqlRequest request) =>
        request is { Connection: null, IsDryRun: false, Statements: [{ MayCreateOrDrop: true } first, ..] }
        && TemporaryStatements.CreatesOrDrops(first.ToUtf8())
        && TemporaryWrites.FindRemaining(
            [.. request.Statements.SelectMany(static each => each.Split()).Select(ConnectionStatement.Of)],
            existing: null
        )
            is { Count: 0 };

    /// <summary>Runs a request on a fork, and replicates it instead if it writes to the database or fails.</summary>
    /// <param name="database">The database.</param>
    /// <param name="request">The request.</param>
    /// <param name="timeout">The timeout of the whole call, or zero for the default.</param>
    /// <param name="replicate">Sends the request as a write, with the remaining timeout.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    internal static async ValueTask<SqlWritten> RunAsync(
        SqliteDatabase database,
        SqlRequest request,
        TimeSpan timeout,
        Func<TimeSpan, ValueTask<SqlWritten>> replicate,
        CancellationToken cancellationToken
    )
    {
        CallerContext.Leave();
        long began = database.Machine.Time.GetTimestamp();
        if (await TryRunAsync(database, request, timeout, cancellationToken) is { } written)
        {
            return written;
        }

        TimeSpan left = timeout - database.Machine.Time.GetElapsedTime(began);
        return timeout <= TimeSpan.Zero ? await replicate(timeout)
            : left > TimeSpan.Zero ? await replicate(left)
            : throw new RejectedException(
                RejectReason.TimedOut,
                "The request timed out. Nothing was applied; retry with a longer timeout."
            );
    }

    private static async ValueTask<SqlWritten?> TryRunAsync(
        SqliteDatabase database,
        SqlRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var options = new SqlTransactionOptions
        {
            IsReadOnly = true,
            User = request.User,
            Sender = request.Sender,
            Asker = (request.Sender?.User ?? request.User ?? "", ""),
            LifeMax = timeout > TimeSpan.Zero ? timeout : SqlTransactionOptions.LifeCeiling,
            StepBudget = request.StepBudget,
            TimeLimit = request.TimeLimit,
        };
        try
        {
            await using SqlTransaction transaction = await database.BeginAsync(options, timeout, cancellationToken);
            SqlAnswer answer = await transaction.ExecuteAsync(request, request.AnswerBytesMax, cancellationToken);
            return answer.FirstFailure is null
                ? new SqlWritten(answer, await transaction.CommitAsync(default, cancellationToken))
                : null;
        }
        catch (TransactionRefusedException stopped) when (stopped.Failure.Code == ResultCode.Abort)
        {
            return new SqlWritten(new SqlAnswer([], 0, stopped.Failure), default);
        }
        catch (ReadFailedException failure)
        {
            throw new RejectedException(failure.Reason, failure.Message);
        }
        catch (GraftException)
        {
            return null;
        }
    }
}
