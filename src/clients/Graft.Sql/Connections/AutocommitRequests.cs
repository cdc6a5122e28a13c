namespace Graft.Sqlite;

/// <summary>Runs a connection's statements outside a transaction: as a query, on a fork or as a write.</summary>
internal sealed class AutocommitRequests(ISqlBackend backend, ConnectionMemory memory)
{
    private const int AttemptsMax = 20;
    private const string Applied = "the write was applied and must not be repeated, but its result may be wrong";

    internal async ValueTask<SqlResponse> ExecuteAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        PragmaFlags before = memory.Pragmas;
        SqlResponse? response = null;
        if (statements.All(MayBeQuery))
        {
            ConnectionRequest prepared = memory.Prepare(statements, isInTransaction: false, isFirst: true);
            var query = new SqlQuery(prepared.Sent) { BindStrictly = false, Connection = prepared.State };
            response = await backend.QueryAsync(query, options.HasFlag(ExecutionOptions.Streamed), cancellation);
            memory.Accept(prepared, response.First);
        }

        if (response is null || (!options.HasFlag(ExecutionOptions.ReadOnly) && NeedsWriter(statements, response)))
        {
            await (response?.DiscardAsync() ?? default);
            bool mayFork = !options.HasFlag(ExecutionOptions.Immediate) && MayFork(statements);
            response = mayFork ? await TryWriteTemporaryAsync(statements, options, cancellation) : null;
            response ??= await WriteAsync(statements, options, cancellation);
        }

        if (response.Failure is not null)
        {
            // A failed migration must not leave foreign keys off.
            memory.Pragmas = before;
        }

        // SQLite resets this setting at the end of every transaction, including an implicit one.
        if (response.First.Refusal is null && !statements.All(static each => ConnectionPragmas.IsSetting(each.Info)))
        {
            memory.Pragmas &= ~PragmaFlags.DeferForeignKeys;
        }

        return response;
    }

    // Guessing from the keywords is safe, because a query rejects any statement that writes.
    private static bool MayBeQuery(ConnectionStatement statement) =>
        !statement.Info.Writes
        && !ConnectionPragmas.IsSet(statement.Info)
        && statement.Statement.ExpectedRowCount is null;

    private static bool NeedsWriter(IReadOnlyList<ConnectionStatement> statements, SqlResponse response) =>
        response.Failure is { Item: >= 0 } failure
        && (
            ResultCode.Primary(failure.Code) == ResultCode.ReadOnly
            || (failure.Code == ResultCode.Authorization && statements[failure.Item].Info.HasArgument)
        );

    // All nodes must learn the names that a one-shot request leaves behind, to reject a later request that uses them.
    private bool MayFork(IReadOnlyList<ConnectionStatement> statements) =>
        TemporaryWrites.FindRemaining(statements, memory.State.Temporary) is { } remaining
        && (remaining.Count == 0 || memory.Future != ConnectionFuture.OneShot || memory.State.HasTemporary);

    // A read-only transaction takes no lock and may change temporary objects. The node rejects it if a statement or a
    // trigger writes to the database. Returns null if nothing has changed, and the statements must be replicated.
    private async ValueTask<SqlResponse?> TryWriteTemporaryAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        ConnectionState before = memory.State;
        SqlResponse? response = null;
        try
        {
            var transaction = new NodeTransaction(backend, memory, TransactionMode.ReadOnly);
            response = await transaction.ExecuteAndCommitAsync(statements, options, cancellation);
        }
        catch (GraftException failure) when (failure is not ReadFailedException { Reason: RejectReason.TimedOut })
        {
            // Unlike a transaction, a write survives the loss of a node, and needs no transaction slot.
        }

        if (response is { First.Refusal: null })
        {
            return response;
        }

        // Stopped work must not run again, and a script continues in a held transaction.
        memory.State = before;
        return response?.First.Refusal?.Code switch
        {
            ResultCode.Abort or ResultCode.Interrupt => response,
            ResultCode.TemporaryTooLarge when memory.Future == ConnectionFuture.NeedsTemporary => response,
            _ => null,
        };
    }

    private async ValueTask<SqlResponse> WriteAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        // VACUUM must be alone in its request, and depends on no other part of the state.
        if (
            statements is [{ Info.Kind: StatementKind.Vacuum } vacuum]
            && !memory.Pragmas.HasFlag(PragmaFlags.QueryOnly)
        )
        {
            return await SendAsync(new SqlRequest([vacuum.Statement]), cancellation);
        }

        ConnectionRequest prepared = memory.Prepare(statements, isInTransaction: false, isFirst: true);
        var request = new SqlRequest(prepared.Sent)
        {
            AllOrNothing = options.HasFlag(ExecutionOptions.Atomic),
            BindStrictly = false,
            AnswerBytesMax = SqlFormat.CommandAnswerBytesMax,
            Connection = prepared.State,
        };
        SqlResponse response;
        try
        {
            response = await SendAsync(request, cancellation);
        }
        catch (UnknownOutcomeException)
        {
            memory.LostCounters = CounterFunctions.All;
            memory.IsTemporaryLost =
                prepared.State.HasTemporary || statements.Any(static each => each.Info.CreatesTemporary);
            throw;
        }

        memory.Accept(prepared, response.First);
        if (ConnectionMemory.FindIgnoredState(response, Applied) is { } ignored)
        {
            memory.LostCounters = CounterFunctions.All;
            return SqlResponse.Of(ignored);
        }

        // A transaction would ignore a statement that switches foreign keys.
        return
            response.First.Refusal is { Code: ResultCode.TooBig }
            && statements.All(static each => each.Info.ForeignKeys is null)
            ? await WriteInTransactionAsync(statements, options, cancellation)
            : response;
    }

    // Asking for more steps or time queues a request with the other expensive writes, so try the default budget first.
    // Only the pragma announces a long write, whereas a long timeout often applies to all of a client's writes.
    private async ValueTask<SqlResponse> SendAsync(SqlRequest request, CancellationToken cancellation)
    {
        SqlRequest first =
            memory.TimeLimit > TimeSpan.Zero ? Extended()
            : backend.TimeLimit > TimeSpan.Zero
                ? request with
                {
                    StepBudget = WriteAllowance.Enforced(request.StepBudget),
                }
            : request;
        SqlAnswer answer = await backend.WriteAsync(first, cancellation);
        return new SqlResponse(
            answer.Refusal is { Code: ResultCode.Interrupt } && first.TimeLimit == TimeSpan.Zero
                ? await backend.WriteAsync(Extended(), cancellation)
                : answer
        );

        SqlRequest Extended() =>
            request with
            {
                StepBudget = SqlRequest.StepBudgetMax,
                TimeLimit = memory.TimeLimitFor(backend),
            };
    }

    // An interactive transaction can return a larger result than the log allows.
    private async ValueTask<SqlResponse> WriteInTransactionAsync(
        IReadOnlyList<ConnectionStatement> statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        ConnectionState before = memory.State;
        for (int attempt = 1; ; attempt++)
        {
            var transaction = new NodeTransaction(backend, memory, TransactionMode.Immediate);
            SqlResponse response = await transaction.ExecuteAndCommitAsync(
                statements,
                options | ExecutionOptions.Atomic,
                cancellation
            );
            memory.State = response.First.Refusal is null ? memory.State : before;
            if (response.First.Refusal is not { Code: ResultCode.BusySnapshot } || attempt == AttemptsMax)
            {
                return response;
            }
        }
    }
}
