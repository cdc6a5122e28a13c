using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The endpoints that read and write data: <c>/db/…</c>.</summary>
internal sealed partial class DataApi(ISqlDatabase database, ClusterView cluster, WriteQueue queue)
{
    // SQLITE_READONLY, as a primary result code: a write was attempted on a read-only connection.
    private const int ReadOnly = 8;

    // SQLITE_TOOBIG, also used for a response that exceeds the size limit.
    private const int TooBig = 18;

    // The response size limit of a request that doesn't raise the limit with max_bytes.
    private const int DefaultResponseBytes = 16 << 20;

    // A loaded SQL script has far more statements than an ordinary request.
    private const long LoadSteps = SqlRequest.StepBudgetMax;

    // Roughly the largest script that can run within the LoadSteps budget.
    internal const long TextBytesMax = 256 << 20;

    /// <summary>The content type of an NDJSON response.</summary>
    internal const string Lines = "application/x-ndjson";

    // DumpHead is the first statement of a dump. Version 1 of the SQL rules rejects that statement, so LoadHead
    // replaces it until every member supports a later version. For a dump the two are equivalent.
    private const string DumpHead = "PRAGMA foreign_keys=OFF;";
    private const string LoadHead = "PRAGMA defer_foreign_keys=ON;";

    // Worst-case expansion: a one-digit number takes two bytes in a request and ten in the log.
    private const int BytesPerByte = 5;

    // Retry delay. A queue that stayed full for a whole request timeout has a large backlog.
    private static readonly TimeSpan QueuePause = TimeSpan.FromSeconds(1);

    // Placeholder statement for rendering the result of a long script: clients expect one result per SQL text.
    private static readonly SqlStatement[] Loaded = [new("a long text")];

    // Queues expensive writes fairly by user and address. The leader also queues them (ExpensiveWriteScheduler), but
    // sees all HTTP requests from one node as a single caller.
    private readonly FairSemaphore<(string User, string Address)> _longWrites = new(1);

    internal async Task ExecuteAsync(RequestContext exchange)
    {
        // As in rqlite's HTTP API, the queue is local to this node, whichever node is leader.
        if (exchange.Parameters.Has("queue"))
        {
            await QueueAsync(exchange);
            return;
        }

        if (await cluster.TryRedirectAsync(exchange))
        {
            return;
        }

        IReadOnlyList<SqlStatement> statements = await ReadStatementsAsync(exchange, mayBeText: true);
        await ExecuteAsync(exchange, RequestOf(exchange, statements));
    }

    internal async Task QueryAsync(RequestContext exchange)
    {
        ReadChoice choice = ReadChoice.Of(exchange.Parameters, cluster.IsVoter, cluster.NamedGroup);
        if (!choice.IsLocal && await cluster.TryRedirectAsync(exchange))
        {
            return;
        }

        IReadOnlyList<SqlStatement> statements = await ReadQueryAsync(exchange);
        if (statements.Count == 0)
        {
            await HttpText.WriteJsonAsync(exchange.Http, output =>
                new AnswerWriter(output, exchange.FormOf(isOfQuery: true)).WriteError(null)
            );
            return;
        }

        if (exchange.WantsLines)
        {
            await StreamAsync(exchange, statements, choice);
        }
        else if (
            await RunQueryAsync(exchange, statements, choice, (query, consistency, timeout, cancellation) =>
                ReadAsync(exchange, query, consistency, timeout, cancellation)
            )
            is var (answer, applied)
        )
        {
            await RespondToReadAsync(exchange, statements, Reworded(answer), applied, choice);
        }
    }

    /// <summary>
    /// Handles a request that may mix reads and writes: as a plain query if every statement only reads, otherwise as
    /// one replicated write.
    /// </summary>
    internal async Task RequestAsync(RequestContext exchange)
    {
        ReadChoice choice = ReadChoice.Of(exchange.Parameters, cluster.IsVoter, cluster.NamedGroup);
        IReadOnlyList<SqlStatement> statements = await ReadStatementsAsync(exchange, mayBeText: false);
        bool mayBeQuery = statements.All(static statement =>
            statement.ExpectedRowCount is null && FirstWord.MayRead(statement)
        );
        if (!(mayBeQuery && choice.IsLocal) && await cluster.TryRedirectAsync(exchange))
        {
            return;
        }

        // Guessing from the first keyword is safe: the read-only connection rejects any statement that writes.
        if (mayBeQuery)
        {
            exchange.Demand(RequiredPermission.Reading);
            if (
                await RunQueryAsync(exchange, statements, choice, (query, consistency, timeout, cancellation) =>
                    ReadAsync(exchange, query, consistency, timeout, cancellation)
                )
                is not var (answer, applied)
            )
            {
                return;
            }

            if (!answer.Results.OfType<SqlFailure>().Any(IsReadOnlyError))
            {
                await RespondToReadAsync(exchange, statements, answer, applied, choice);
                return;
            }
        }

        exchange.Demand(RequiredPermission.Writing);
        exchange.ReleaseResponse();
        await ExecuteAsync(exchange, RequestOf(exchange, statements));
    }

    /// <summary>Runs statements as one atomic write.</summary>
    internal Task ExecuteAtomicallyAsync(RequestContext exchange, IReadOnlyList<SqlStatement> statements, bool isQuery)
    {
        exchange.Demand(RequiredPermission.Writing);
        return ExecuteAsync(exchange, RequestOf(exchange, statements) with { AllOrNothing = true }, isQuery);
    }

    // A running write blocks all other writes on every node. So run only one write with a raised step budget at a time,
    // which lets other clients' writes interleave. With a time limit, they wait at the leader, where their wait counts.
    private async Task ExecuteAsync(RequestContext exchange, SqlRequest request, bool isOfQuery = false)
    {
        WriteOptions options = WriteOptionsOf(exchange);
        bool isLong =
            request.StepBudget > SqlRequest.DefaultStepBudget && database.Machine is not { HasWriteTimeLimit: true };
        if (isLong)
        {
            await WaitForTurnAsync(exchange);
        }

        SqlWritten written;
        try
        {
            written = await DatabaseOf(exchange).ExecuteAsync(request, options, exchange.Aborted);
        }
        finally
        {
            if (isLong)
            {
                _longWrites.Leave();
            }
        }

        await RespondToWriteAsync(exchange, written, request.Statements, request.AllOrNothing, isOfQuery);
    }

    private async Task WaitForTurnAsync(RequestContext exchange)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(exchange.Aborted);
        deadline.CancelAfter(exchange.Timeout);
        try
        {
            await _longWrites.EnterAsync(exchange.Asker, deadline.Token);
        }
        catch (OperationCanceledException) when (!exchange.Aborted.IsCancellationRequested)
        {
            throw new OverloadedException("timed out waiting for other long-running writes to finish", QueuePause);
        }
    }

    private async Task RespondToWriteAsync(
        RequestContext exchange,
        SqlWritten written,
        IReadOnlyList<SqlStatement> statements,
        bool isAllOrNothing,
        bool isOfQuery = false
    )
    {
        (SqlAnswer answer, LogIndex index) = written;
        KeyClaims.ThrowIfClaimed(exchange, answer);
        cluster.SetServedBy(exchange);
        cluster.SetIndex(exchange, index);
        AnswerForm form = exchange.FormOf(isOfQuery);
        if (exchange.WantsLines)
        {
            await RespondWithLinesAsync(exchange, form, answer, null, index);
            return;
        }

        var tail = new ResponseMetadata(
            exchange.Elapsed,
            exchange.Parameters.Has("raft_index") ? index.Value : null,
            Warning: written.Warning
        );
        await HttpText.WriteJsonAsync(exchange.Http, output =>
            new AnswerWriter(output, form).Write(answer, statements, isAllOrNothing, tail)
        );
    }

    // Returns null if a response has already been sent.
    private async Task<T?> RunQueryAsync<T>(
        RequestContext exchange,
        IReadOnlyList<SqlStatement> statements,
        ReadChoice choice,
        Func<SqlQuery, ReadConsistency, TimeSpan, CancellationToken, ValueTask<T>> runQuery
    )
        where T : class
    {
        if (statements.Any(static statement => statement.ExpectedRowCount is not null))
        {
            throw new RequestRefusedException(
                "an expected row count isn't supported in a query; send the request to /db/request"
            );
        }

        QueryParameters parameters = exchange.Parameters;
        TimeSpan timeout =
            choice.Consistency.Kind == ReadConsistencyKind.Linearizable
            && parameters.Duration("linearizable_timeout") is { } own
            && own > TimeSpan.Zero
                ? own
                : exchange.Timeout;
        var query = new SqlQuery(statements) { User = exchange.Caller.AccountName, Asker = exchange.Asker };
        TimeSpan timeLimit = parameters.Duration("db_timeout");
        query = query with
        {
            TimeMax = timeLimit > TimeSpan.Zero ? timeLimit : query.TimeMax,
            RowsMax = CountOf(parameters, "max_rows", 1, int.MaxValue, query.RowsMax),
            AnswerBytesMax = CountOf(
                parameters,
                "max_bytes",
                256,
                typeof(T) == typeof(SqlStream) ? int.MaxValue : AnswerBytesMax,
                query.AnswerBytesMax
            ),
        };
        try
        {
            if (choice.After is { } after)
            {
                GraftGroup? other = await DatabaseOf(exchange).FindOtherGroupAsync(timeout, exchange.Aborted);
                await (other ?? cluster.Group).WaitAsync(ReadConsistency.AtLeast(after), timeout, exchange.Aborted);
            }

            return await runQuery(query, choice.Consistency, timeout, exchange.Aborted);
        }
        catch (ReadFailedException)
            when (choice.Consistency.Kind == ReadConsistencyKind.Bounded && !exchange.IsWithinCall)
        {
            AnswerForm form = exchange.FormOf(isOfQuery: true);
            await HttpText.WriteJsonAsync(exchange.Http, output =>
                new AnswerWriter(output, form).WriteError("stale read")
            );
            return null;
        }
    }

    // Reserves response memory before the query runs, but not while waiting for a quorum, which can take the whole
    // request timeout. If no memory is available, the query runs with the small limit that needs no reservation. A
    // query that exceeds the small limit waits for a reservation and runs again.
    private async ValueTask<SqlRead> ReadAsync(
        RequestContext exchange,
        SqlQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        ISqlDatabase source = DatabaseOf(exchange);
        int maxBytes = query.AnswerBytesMax;
        if (maxBytes > DefaultResponseBytes)
        {
            // The response is expected to be large, and SQLite needs the same amount of memory again for the values. So
            // wait for the quorum with an empty query, holding no memory, and then reserve memory before running the
            // real query.
            var emptyQuery = new SqlQuery([new SqlStatement("SELECT 0 WHERE 0")]);
            await source.QueryAsync(
                emptyQuery,
                () => ResponseSizes.MaxUnreservedResultBytes,
                consistency,
                timeout,
                cancellation
            );
            await exchange.ReserveResponseAsync(maxBytes);
            return await source.QueryAsync(query, () => maxBytes, ReadConsistency.Local, timeout, cancellation);
        }

        bool isReserved = false;
        SqlRead read = await source.QueryAsync(query, ReserveMemory, consistency, timeout, cancellation);
        if (isReserved || maxBytes <= ResponseSizes.MaxUnreservedResultBytes || read.Answer.Refusal?.Code != TooBig)
        {
            return read;
        }

        // A local read is enough: the consistency level was already met, and this node's state only moves forward.
        await exchange.ReserveResponseAsync(maxBytes);
        return await source.QueryAsync(query, () => maxBytes, ReadConsistency.Local, timeout, cancellation);

        int ReserveMemory()
        {
            isReserved = exchange.TryReserveResponse(maxBytes);
            return isReserved ? maxBytes : Math.Min(ResponseSizes.MaxUnreservedResultBytes, maxBytes);
        }
    }

    // Waits for the first chunk before sending headers, so an early failure can still set the HTTP status.
    private async Task StreamAsync(RequestContext exchange, IReadOnlyList<SqlStatement> statements, ReadChoice choice)
    {
        if (
            await RunQueryAsync(exchange, statements, choice, DatabaseOf(exchange).StreamAsync) is var (pieces, applied)
        )
        {
            SetReadHeaders(exchange, choice, applied);
            exchange.Response.ContentType = Lines;
            await new LineWriter(exchange.Response.BodyWriter, exchange.FormOf(isOfQuery: true)).WriteAsync(
                pieces.Select(Reworded),
                choice.Name,
                applied.Value,
                exchange.Aborted
            );
        }
    }

    private void SetReadHeaders(RequestContext exchange, ReadChoice choice, LogIndex applied)
    {
        cluster.SetServedBy(exchange);
        exchange.SetHeader("X-Graft-Level", choice.Name);
        cluster.SetIndex(exchange, applied);
    }

    private async Task RespondToReadAsync(
        RequestContext exchange,
        IReadOnlyList<SqlStatement> statements,
        SqlAnswer answer,
        LogIndex applied,
        ReadChoice choice
    )
    {
        SetReadHeaders(exchange, choice, applied);
        AnswerForm form = exchange.FormOf(isOfQuery: true);
        if (exchange.WantsLines)
        {
            await RespondWithLinesAsync(exchange, form, answer, choice.Name, applied);
            return;
        }

        var tail = new ResponseMetadata(exchange.Elapsed, exchange.Parameters.Has("raft_index") ? applied.Value : null);
        try
        {
            await exchange.RespondLargeAsync(output =>
                new AnswerWriter(output, form).Write(answer, statements, isAllOrNothing: false, tail)
            );
        }
        catch (OutOfMemoryException) when (!exchange.Response.HasStarted)
        {
            var refusal = new SqlAnswer([], 0, MemoryErrors.Query);
            await HttpText.WriteJsonAsync(exchange.Http, output =>
                new AnswerWriter(output, form).Write(refusal, statements, isAllOrNothing: false, tail)
            );
        }
    }

    private static Task RespondWithLinesAsync(
        RequestContext exchange,
        AnswerForm form,
        SqlAnswer answer,
        string? level,
        LogIndex index
    )
    {
        exchange.Response.ContentType = Lines;
        return new LineWriter(exchange.Response.BodyWriter, form).WriteAsync(
            answer,
            level,
            index.Value,
            exchange.Aborted
        );
    }

    private async Task QueueAsync(RequestContext exchange)
    {
        if (IdempotencyKey.IsIn(exchange))
        {
            throw new RequestRefusedException(
                $"{IdempotencyKey.Header} can't be combined with queue: a queued write has its own sequence number "
                    + "and is applied only once"
            );
        }

        if (exchange.Parameters.Has("time_limit"))
        {
            throw new RequestRefusedException("time_limit can't be combined with queue; send a long write directly");
        }

        await DatabaseOf(exchange).EnsureWritableAsync(exchange.Timeout, exchange.Aborted);
        bool waits = exchange.Parameters.Has("wait");
        IReadOnlyList<SqlStatement> statements = [];
        try
        {
            statements = await ReadStatementsAsync(exchange, mayBeText: true);
        }
        catch (RequestRefusedException exception) when (waits && exception.IsEmptyRequest)
        {
            // An empty request completes once all earlier queued writes have.
        }

        if (!exchange.Parameters.Has("noleader") && cluster.Group.Leader is null)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "leader not found");
        }

        SqlRequest request = RequestOf(exchange, statements);
        ThrowIfTooLarge(exchange, request);
        ThrowIfTransactionIsUnsafe(request);

        // As in rqlite's HTTP API, a full queue blocks clients. A rejected client would send the write to the next
        // node, whose queue is just as full.
        QueuedWrite write = await queue.AddAsync(
            request,
            exchange.Memory.Held,
            waits,
            exchange.Timeout,
            exchange.Aborted
        ) ?? throw new OverloadedException("queue is full", QueuePause);
        exchange.Memory.KeepUntil(write.Done);
        SqlAnswer answer = QueuedWrite.Nothing.Answer;
        if (waits)
        {
            try
            {
                (answer, LogIndex index) = await write.Done.WaitAsync(exchange.Timeout, exchange.Aborted);
                cluster.SetIndex(exchange, index);
                if (write.IsOutcomeUnknown)
                {
                    Failures.SetUnknown(exchange.Http);
                }
            }
            catch (TimeoutException)
            {
                // Return no write ID for /api/v1/outcome. Resolving the ID would cancel the write, along with other
                // clients' writes in the same log entry.
                Failures.SetUnknown(exchange.Http);
                throw new RequestRefusedException(
                    StatusCodes.Status408RequestTimeout,
                    $"queue wait timeout: the write has sequence number {write.Sequence} in this node's queue and "
                        + "may still be applied"
                );
            }
        }

        cluster.SetServedBy(exchange);
        AnswerForm form = exchange.FormOf(isOfQuery: false);
        var tail = new ResponseMetadata(exchange.Elapsed, Sequence: write.Sequence);
        await HttpText.WriteJsonAsync(exchange.Http, output =>
            new AnswerWriter(output, form).Write(answer, waits ? statements : [], write.Request.AllOrNothing, tail)
        );
    }

    // Check the size now: the client of a queued write may have disconnected by the time the log rejects the write.
    private void ThrowIfTooLarge(RequestContext exchange, SqlRequest request)
    {
        int maxBytes = database.RequestBytesMax;
        if (
            exchange.Memory.Held > maxBytes / BytesPerByte
            && SqlWire.Encode(request).Length is var bytes
            && bytes > maxBytes
        )
        {
            throw new RejectedException(
                RejectReason.TooLarge,
                $"The request is {bytes} bytes, but the cluster's limit is {maxBytes}. Split it into smaller requests."
            );
        }
    }

    private void ThrowIfTransactionIsUnsafe(SqlRequest request)
    {
        if (database.Machine is { AbortsFailedTransactions: false })
        {
            _ = TransactionPrecheck.MakeAtomic(SqlWire.Encode(request), out bool isUnsafe);
            if (isUnsafe)
            {
                throw new RejectedException(RejectReason.Malformed, TransactionPrecheck.NotAlone);
            }
        }
    }

    // The largest max_bytes for a response that isn't streamed. Each of many concurrent readers can hold this much
    // memory, and the same amount again while the response is rendered.
    private const int AnswerBytesMax = 64 * 1024 * 1024;

    private static SqlRequest RequestOf(RequestContext exchange, IReadOnlyList<SqlStatement> statements)
    {
        var request = new SqlRequest(statements)
        {
            AllOrNothing = exchange.Parameters.Has("transaction"),
            User = exchange.Caller.UserOfWrites,
            Sender = exchange.Caller.Sender,
            TimeLimit = exchange.Parameters.TimeLimit(),

            // Don't limit the response size: each INSERT returns a separate result, and requests with tens of thousands
            // of them are common.
            AnswerBytesMax = int.MaxValue,
        };
        return request with { StepBudget = BudgetOf(exchange, request.StepBudget) };
    }

    private static long BudgetOf(RequestContext exchange, long defaultBudget)
    {
        if (exchange.Parameters.FindIfDeclared("step_budget") is null)
        {
            return defaultBudget;
        }

        if (
            exchange.Parameters.Count("step_budget") is not { } steps
            || steps < 1000
            || steps > SqlRequest.StepBudgetMax
        )
        {
            throw new RequestRefusedException($"step_budget must be between 1000 and {SqlRequest.StepBudgetMax}");
        }

        return steps;
    }

    private WriteOptions WriteOptionsOf(RequestContext exchange) => IdempotencyKey.OptionsOf(exchange, cluster.Group);

    /// <summary>Reads a query's statements from the URL or the body.</summary>
    internal static async Task<IReadOnlyList<SqlStatement>> ReadQueryAsync(RequestContext exchange)
    {
        if (exchange.Request.Method != HttpMethods.Post)
        {
            return exchange.Parameters.Find("q") switch
            {
                null => [],
                "" => throw new RequestRefusedException("query parameter not set"),
                var sql => [new SqlStatement(SqlEncoding.WithoutZeros(sql))],
            };
        }

        return await ReadStatementsAsync(exchange, mayBeText: true);
    }

    /// <summary>Reads the statements from the request body.</summary>
    internal static async Task<IReadOnlyList<SqlStatement>> ReadStatementsAsync(RequestContext exchange, bool mayBeText)
    {
        ReadOnlyMemory<byte> body = await exchange.ReadBodyAsync();

        // Some clients send JSON as text/plain by default. No SQL statement starts with a bracket.
        bool isText =
            mayBeText
            && exchange.Request.ContentType?.StartsWith("text/plain", StringComparison.OrdinalIgnoreCase) == true
            && body.Span.TrimStart(" \t\r\n"u8) is not [(byte)'[', ..];
        if (isText)
        {
            return [SqlEncoding.ReadStatement(body, exchange.Request.ContentType)];
        }

        IReadOnlyList<SqlStatement> statements = StatementParser.Parse(exchange.Reserve(body), exchange.Typing);
        bool isStrict = exchange.Parameters.FindIfDeclared("strict") is not null;
        return isStrict ? statements : [.. statements.Select(WithoutIdleValues)];
    }

    // rqlite's documentation sends values with SQL that has no placeholder. Such SQL can't have got the wrong ones.
    private static SqlStatement WithoutIdleValues(SqlStatement statement) =>
        statement.Parameters.Count == 0 || statement.ToUtf8().Contains((byte)'?')
            ? statement
            : statement with
            {
                Parameters = [.. statement.Parameters.Where(static each => !string.IsNullOrEmpty(each.Name))],
            };

    private static int CountOf(QueryParameters parameters, string name, int min, int max, int defaultValue) =>
        parameters.Count(name) switch
        {
            null => defaultValue,
            { } count when count >= min && count <= max => (int)count,
            _ => throw new RequestRefusedException($"{name} must be between {min} and {max}"),
        };

    private ISqlDatabase DatabaseOf(RequestContext exchange) => database.Named(exchange.Parameters.Find("database"));

    private static bool IsReadOnlyError(SqlFailure failure) => (failure.Code & 0xFF) == ReadOnly;

    private static SqlAnswer Reworded(SqlAnswer answer) =>
        answer with
        {
            Results =
            [
                .. answer.Results.Select(static result =>
                    result is SqlFailure failure && IsReadOnlyError(failure)
                        ? failure with
                        {
                            Message = "attempt to change database via query operation",
                        }
                        : result
                ),
            ],
        };
}
