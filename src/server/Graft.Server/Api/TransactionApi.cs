using System.Collections.Concurrent;
using System.Globalization;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Interactive transactions, which stay open across requests: <c>/api/v1/transactions</c>, and <c>/db/…</c> with the
/// <c>tx</c> parameter.
/// </summary>
internal sealed class TransactionApi(ISqlDatabase database, ClusterView cluster, DataApi data, KeyClaims claims)
{
    private const string Parameter = "tx";

    // Passing this value instead of a transaction name begins a new transaction.
    private const string New = "begin";

    // The query parameter that commits the transaction after the request's statements.
    private const string Commit = "commit";

    // The response header that carries the name of a transaction the request began.
    private const string NameHeader = "X-Graft-Transaction";

    private const int AnswerBytesMax = 16 << 20;

    // The savepoint that wraps the statements of an all-or-nothing request.
    private const string Savepoint = "_graft_request";

    // The keys of running requests that end with a commit, and that the log therefore doesn't have yet.
    private readonly ConcurrentDictionary<(ulong Session, ulong Sequence), bool> _committing = new();

    /// <summary>Begins a transaction.</summary>
    internal async Task BeginAsync(RequestContext exchange)
    {
        SqlTransactionOptions options = OptionsOf(exchange);
        SqlTransaction transaction = await BeginAsync(exchange, options, staysOpen: true);
        cluster.SetServedBy(exchange);
        exchange.Response.StatusCode = StatusCodes.Status201Created;
        await exchange.RespondJsonAsync(json =>
        {
            json.BeginObject();
            json.Name("transaction");
            json.Text(NameOf(transaction));
            json.Name("index");
            json.Number((long)transaction.BeganAt.Value);
            json.Name("idle_seconds");
            json.Number((long)options.IdleMax.TotalSeconds);
            json.EndObject();
        });
    }

    /// <summary>Commits a transaction.</summary>
    internal async Task CommitAsync(RequestContext exchange)
    {
        SqlTransaction transaction = await FindAsync(exchange);
        LogIndex index = await CommitAsync(exchange, transaction);
        cluster.SetServedBy(exchange);
        cluster.SetIndex(exchange, index);
        await exchange.RespondJsonAsync(json =>
        {
            json.BeginObject();
            json.Name("index");
            json.Number((long)index.Value);
            json.EndObject();
        });
    }

    /// <summary>Rolls back a transaction.</summary>
    internal async Task RollBackAsync(RequestContext exchange)
    {
        await (await FindAsync(exchange)).RollbackAsync();
        exchange.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    /// <summary>Returns a handler for a <c>/db/…</c> path that works with or without a transaction.</summary>
    /// <param name="standalone">The handler for requests outside a transaction.</param>
    /// <param name="isOfQuery">Whether responses use the query format.</param>
    internal Func<RequestContext, Task> Within(Func<RequestContext, Task> standalone, bool isOfQuery = false) =>
        exchange => IsWithin(exchange) ? ExecuteAsync(exchange, isOfQuery) : standalone(exchange);

    /// <summary>Whether the request belongs to a transaction or begins one.</summary>
    internal static bool IsWithin(RequestContext exchange) => exchange.Parameters.FindIfDeclared(Parameter) is not null;

    private async Task ExecuteAsync(RequestContext exchange, bool isOfQuery)
    {
        bool isNew = exchange.Parameters.Find(Parameter) == New;
        if (isNew && !HttpMethods.IsPost(exchange.Request.Method))
        {
            // This request may write, and any web page can make a browser send a GET. Later requests are safe because
            // they need the transaction's name.
            exchange.Response.Headers.Allow = HttpMethods.Post;
            throw new RequestRefusedException(
                StatusCodes.Status405MethodNotAllowed,
                $"{Parameter}={New} requires POST, not {exchange.Request.Method}; "
                    + "send the statements in the request body"
            );
        }

        SqlTransaction? found = isNew ? null : await FindAsync(exchange);
        IReadOnlyList<SqlStatement> statements = isOfQuery
            ? await DataApi.ReadQueryAsync(exchange)
            : await DataApi.ReadStatementsAsync(exchange, mayBeText: true);
        var request = new SqlRequest(statements) { AllOrNothing = exchange.Parameters.Has("transaction") };
        if (exchange.Parameters.Has(Commit) && exchange.WantsLines)
        {
            throw new RequestRefusedException(
                $"{Commit} can't be combined with format=ndjson; read the whole response, then commit with POST "
                    + "/api/v1/transactions/commit"
            );
        }

        WriteOptions key = ReadKey(exchange, statements, isNew);
        if (key.Session != 0 && exchange.Parameters.Has(Commit))
        {
            // The session stores only the result of a commit, and a retry would run the statements on the changed data.
            // As an ordinary write, a whole transaction gets its original response.
            await (
                found is null
                    ? data.ExecuteAtomicallyAsync(exchange, statements, isOfQuery)
                    : CommitOnceAsync(exchange, found, key, () => ExecuteAsync(exchange, found, request, isOfQuery))
            );
            return;
        }

        if (found is not null)
        {
            await claims.ClaimAsync(exchange);
            await ExecuteAsync(exchange, found, request, isOfQuery);
            return;
        }

        SqlTransaction begun = await BeginAsync(exchange, OptionsOf(exchange), !exchange.Parameters.Has(Commit));
        exchange.SetHeader(NameHeader, NameOf(begun));
        try
        {
            // A repetition begins another transaction. That is harmless, because the client lacks the first one's name.
            _ = await claims.TryClaimAsync(exchange);
            await ExecuteAsync(exchange, begun, request, isOfQuery);
        }
        catch when (!exchange.Response.HasStarted)
        {
            // The client hasn't received the transaction's name and so can't request the rollback.
            exchange.Response.Headers.Remove(NameHeader);
            await begun.RollbackAsync();
            throw;
        }
    }

    // A stopping node might cut off a new transaction, or one that still waits for the write lock.
    private async ValueTask<SqlTransaction> BeginAsync(
        RequestContext exchange,
        SqlTransactionOptions options,
        bool staysOpen
    )
    {
        CancellationToken draining =
            staysOpen && database.Machine is { } machine ? machine.Remote.Drain.Begun : default;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(draining, exchange.Aborted);
        try
        {
            draining.ThrowIfCancellationRequested();
            return await database.Named(exchange.Parameters.Find("database")).BeginAsync(options, either.Token);
        }
        catch (OperationCanceledException) when (draining.IsCancellationRequested)
        {
            throw new RejectedException(
                RejectReason.Stopping,
                "this node is stopping; begin the transaction on another node"
            );
        }
    }

    private async Task CommitOnceAsync(
        RequestContext exchange,
        SqlTransaction transaction,
        WriteOptions key,
        Func<Task> run
    )
    {
        if (!_committing.TryAdd((key.Session, key.Sequence), true))
        {
            throw IdempotencyKey.RefuseRepetition(exchange, "The first request is still running. Look up its outcome.");
        }

        try
        {
            // The commit would be discarded as a duplicate, so the statements must not run.
            if (await cluster.Group.Sessions.IsSettledAsync(key, exchange.Aborted))
            {
                await transaction.RollbackAsync();
                throw IdempotencyKey.RefuseRepetition(
                    exchange,
                    "This transaction was rolled back. Look up the key's outcome, and use a new key after a conflict."
                );
            }

            try
            {
                await run();
            }
            catch when (transaction.IsOpen && IdempotencyKey.IsIn(exchange))
            {
                // The key will resolve as rejected, so a later commit must not include these statements.
                await transaction.RollbackAsync();
                throw;
            }
        }
        finally
        {
            _committing.TryRemove((key.Session, key.Sequence), out _);
        }
    }

    private WriteOptions ReadKey(RequestContext exchange, IReadOnlyList<SqlStatement> statements, bool isNew)
    {
        bool commits = exchange.Parameters.Has(Commit);
        _ = IdempotencyKey.KeepForWrite(exchange, MayWrite);
        return IdempotencyKey.OptionsOf(exchange, cluster.Group);

        bool MayWrite() => isNew ? !exchange.Parameters.Has("readonly") && HasWrite() : commits || HasWrite();

        bool HasWrite() => statements.Any(each => KeyedSql.MayWrite(each.ToUtf8(), followsWrites: !isNew));
    }

    private async Task ExecuteAsync(
        RequestContext exchange,
        SqlTransaction transaction,
        SqlRequest request,
        bool isOfQuery
    )
    {
        transaction.SetLockTimeout(exchange.Parameters.Duration("timeout") > TimeSpan.Zero ? exchange.Timeout : null);
        if (request.AllOrNothing)
        {
            await transaction.ExecuteAsync(
                new SqlRequest([new SqlStatement($"SAVEPOINT {Savepoint}")]),
                exchange.Aborted
            );
        }

        AnswerForm form = exchange.FormOf(isOfQuery);
        if (exchange.WantsLines)
        {
            // Write nothing until the statements have run, so that a failure can still set the HTTP status.
            SqlStream stream = await transaction.StreamAsync(request, exchange.Aborted);
            SetHeaders(transaction.BeganAt);
            exchange.Response.ContentType = DataApi.Lines;
            await new LineWriter(exchange.Response.BodyWriter, form).WriteAsync(
                request.AllOrNothing ? EndSavepointAfterAsync(transaction, stream.Pieces) : stream.Pieces,
                level: null,
                transaction.BeganAt.Value,
                exchange.Aborted
            );
            return;
        }

        SqlAnswer answer = await transaction.ExecuteAsync(request, AnswerBytesMax, exchange.Aborted);
        if (request.AllOrNothing)
        {
            await EndSavepointAsync(transaction, hasFailed: answer.FirstFailure is not null);
        }

        // An error skips the commit that would have carried the key, but the earlier statements may still be committed.
        if (answer.FirstFailure is not null && exchange.Parameters.Has(Commit))
        {
            await claims.ClaimAsync(exchange);
        }

        LogIndex reached =
            exchange.Parameters.Has(Commit) && answer.FirstFailure is null
                ? await CommitAfterStatementsAsync(exchange, transaction, answer)
                : transaction.BeganAt;
        SetHeaders(reached);
        var tail = new ResponseMetadata(exchange.Elapsed, exchange.Parameters.Has("raft_index") ? reached.Value : null);
        await exchange.RespondLargeAsync(output =>
            new AnswerWriter(output, form).Write(answer, request.Statements, request.AllOrNothing, tail)
        );

        void SetHeaders(LogIndex index)
        {
            cluster.SetServedBy(exchange);
            cluster.SetIndex(exchange, index);
        }
    }

    private async ValueTask<LogIndex> CommitAfterStatementsAsync(
        RequestContext exchange,
        SqlTransaction transaction,
        SqlAnswer answer
    )
    {
        try
        {
            return await CommitAsync(exchange, transaction);
        }
        catch (UnknownOutcomeException unknown)
        {
            database.Unconfirmed?.Add(unknown, answer);
            throw;
        }
    }

    private ValueTask<LogIndex> CommitAsync(RequestContext exchange, SqlTransaction transaction)
    {
        WriteOptions key = IdempotencyKey.OptionsOf(exchange, cluster.Group);
        ValueTask<LogIndex> begun;
        using (InlineWork.GatherIfServing())
        {
            begun = transaction.CommitAsync(key, exchange.Aborted);
        }

        return begun;
    }

    private static SqlTransactionOptions OptionsOf(RequestContext exchange)
    {
        exchange.Demand(
            exchange.Caller.Lacks(RequiredPermission.Writing) is null
                ? RequiredPermission.Writing
                : RequiredPermission.Reading
        );
        QueryParameters parameters = exchange.Parameters;
        var options = new SqlTransactionOptions
        {
            User = exchange.Caller.UserOfWrites,
            Sender = exchange.Caller.Sender,
            Asker = exchange.Asker,
            IsReadOnly = parameters.Has("readonly"),
            TimeLimit = parameters.TimeLimit(),
            TakesWriteLock = parameters.Has("lock"),
            IsOptimistic = parameters.Has("optimistic"),
            LockTimeout = exchange.Timeout,
        };
        if (options is { TakesWriteLock: true, IsOptimistic: true })
        {
            throw new RequestRefusedException(
                "lock can't be combined with optimistic, which never takes the write lock; remove one of them"
            );
        }

        TimeSpan idle = parameters.Duration("idle");
        return idle > TimeSpan.Zero ? options with { IdleMax = idle } : options;
    }

    private string NameOf(SqlTransaction transaction) =>
        string.Create(CultureInfo.InvariantCulture, $"{cluster.Node.Id}-{transaction.Id:x16}");

    // Ends the savepoint after the last chunk, since an error may come at the very end of the result. Does so even if
    // the client disconnects early.
    private static async IAsyncEnumerable<SqlAnswer> EndSavepointAfterAsync(
        SqlTransaction transaction,
        IAsyncEnumerable<SqlAnswer> pieces
    )
    {
        bool hasFailed = false;
        await using IAsyncEnumerator<SqlAnswer> each = pieces.GetAsyncEnumerator();
        try
        {
            while (await MoveNextAsync())
            {
                yield return each.Current;
            }
        }
        finally
        {
            while (await MoveNextAsync()) { }

            await EndSavepointAsync(transaction, hasFailed);
        }

        async ValueTask<bool> MoveNextAsync()
        {
            bool hasNext = await each.MoveNextAsync();
            hasFailed |= hasNext && each.Current.FirstFailure is not null;
            return hasNext;
        }
    }

    // An error stops the request but leaves the transaction open, so the earlier statements must be rolled back. This
    // applies even if the client has disconnected, because another request may commit the transaction.
    private static async Task EndSavepointAsync(SqlTransaction transaction, bool hasFailed)
    {
        if (transaction.IsOpen)
        {
            var release = new SqlStatement($"RELEASE {Savepoint}");
            await transaction.ExecuteAsync(
                new SqlRequest(hasFailed ? [new SqlStatement($"ROLLBACK TO {Savepoint}"), release] : [release])
            );
        }
    }

    // Transaction names have the form NODE-NUMBER (see NameOf).
    private async ValueTask<SqlTransaction> FindAsync(RequestContext exchange)
    {
        string token = exchange.Parameters.Find(Parameter) ?? "";
        string[] parts = token.Split('-');
        if (
            parts is not [['n', .. var node], var number]
            || !ulong.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out ulong owner)
            || !ulong.TryParse(number, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
        )
        {
            throw new RequestRefusedException(
                $"{Parameter} must be a transaction name; POST /api/v1/transactions begins a transaction and "
                    + $"returns its name"
            );
        }

        if (owner != cluster.Node.Id.Value)
        {
            var other = new NodeId(owner);
            string address = cluster.Find(await cluster.Group.StatusAsync(), other)?.ToString() ?? other.ToString();
            throw new RequestRefusedException(
                StatusCodes.Status421MisdirectedRequest,
                $"the transaction is open on {address}; send its requests to that node"
            );
        }

        // Match the permissions too. Otherwise an account whose permissions were reduced would keep the old permissions
        // inside the transaction.
        return database.FindTransaction(id, exchange.Caller.Name, exchange.Caller.UserOfWrites)
            ?? throw new RequestRefusedException(
                StatusCodes.Status410Gone,
                "the transaction has ended, or your permissions have changed. An idle transaction is rolled back "
                    + "after a timeout. If you already sent a commit, check whether it was applied"
            );
    }
}
