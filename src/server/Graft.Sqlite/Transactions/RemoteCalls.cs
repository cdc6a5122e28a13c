using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Handles calls from remote clients that have a transaction open on this node or are fetching a large result.
/// </summary>
/// <param name="manager">The open transactions.</param>
/// <param name="queries">Runs queries.</param>
/// <param name="results">The partially fetched results.</param>
internal sealed class RemoteCalls(TransactionManager manager, QueryService queries, PagedResults results)
{
    private const int AnswerBytesMax = 16 << 20;

    // The wait for the write lock ends before the call does, so that the client receives the error.
    private const double LockWaitShare = 0.9;

    /// <summary>The transactions that are open on this node.</summary>
    internal TransactionManager Transactions => manager;

    internal TransactionDrain Drain { get; } = new(() => !manager.HasOpen && results.Count == 0);

    /// <summary>Creates the database unless it exists. An embedded node does that only at the first request.</summary>
    internal Func<CancellationToken, ValueTask> CreateDatabase { get; set; } = static _ => default;

    /// <summary>This node's id.</summary>
    internal NodeId Self
    {
        get => results.Self;
        set => results.Self = value;
    }

    /// <summary>The number of partially fetched results.</summary>
    internal int PagedResultCount => results.Count;

    /// <summary>Called when the node stops.</summary>
    internal void End() => results.End();

    /// <summary>
    /// Handles a call. A call that begins a transaction or a read arrives here only once the state has the requested
    /// consistency.
    /// </summary>
    /// <param name="query">The query body, without the query kind.</param>
    /// <param name="asker">The requesting principal.</param>
    /// <param name="user">The account whose permissions apply; null if unrestricted.</param>
    /// <param name="context">The deadline and the connection. Receives the index of a new snapshot.</param>
    /// <param name="cancellation">
    /// Cancels a read, or a transaction whose id the client does not know yet. Other calls are not canceled, because
    /// they may be retried and must return the same result.
    /// </param>
    /// <exception cref="SqlFormatException">The call is malformed.</exception>
    /// <exception cref="ReadFailedException">The transaction or result is on another node.</exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    internal ValueTask<ReadOnlyMemory<byte>> HandleAsync(
        ReadOnlyMemory<byte> query,
        QueryPrincipal asker,
        string? user,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        var call = RemoteCall.Read(query);
        if (call.Kind == RemoteCallKind.Begin)
        {
            SqlTransactionOptions options = call.ReadOptions(out ReadOnlyMemory<byte> first);
            return BeginAsync(
                options with
                {
                    User = user,
                    Asker = (asker.User, asker.Place),
                    LockTimeout = LockTimeoutFor(context.Deadline),
                    IsLockTimeoutDeadline = true,
                    Disconnected = context.Disconnected,
                },
                first.IsEmpty ? null : SqlCommandCodec.ToCall(first, int.MaxValue),
                asker,
                context,
                cancellation
            );
        }

        if (call.Kind == RemoteCallKind.Read)
        {
            return ReadAsync(queries, SqlQueryCodec.ForReader(call.Body, asker), user, context, cancellation);
        }

        if (call.Node != Self.Value)
        {
            // This makes the client try the next node.
            string location = call.Kind is RemoteCallKind.GoOn or RemoteCallKind.Forget
                ? "The result is on"
                : "The transaction is open on";
            throw new ReadFailedException(
                RejectReason.NotLeader,
                $"{location} {new NodeId(call.Node)}, but this node is {Self}."
            );
        }

        if (call.Kind == RemoteCallKind.GoOn)
        {
            return ContinueAsync(call, user);
        }

        if (call.Kind == RemoteCallKind.Forget)
        {
            results.Forget(call.Id, user);
            return new(RemoteCall.EncodeAnswer([]));
        }

        return manager.Find(call.Id) is { } transaction && transaction.Options.User == user
            ? CallAsync(transaction, call, asker, context, cancellation)
            : new(call.Kind == RemoteCallKind.End ? RemoteCall.EncodeAnswer([]) : Gone);
    }

    private async ValueTask<ReadOnlyMemory<byte>> ContinueAsync(RemoteCall call, string? user) =>
        await results.ContinueAsync(call.Id, call.Number, user) is { } part
            ? RemoteCall.EncodeAnswer(part.Span)
            : Forgotten;

    private async ValueTask<ReadOnlyMemory<byte>> CallAsync(
        OpenTransaction transaction,
        RemoteCall call,
        QueryPrincipal asker,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        try
        {
            transaction.LockTimeout = LockTimeoutFor(context.Deadline);
            transaction.WatchConnection(context.Disconnected);
            Task<ReadOnlyMemory<byte>> running = transaction.Repeated.RunAsync(call.Number, () =>
                RunAsync(transaction, call, asker)
            );
            await using CancellationTokenRegistration watch = transaction.WatchClient(cancellation);
            ReadOnlyMemory<byte> response = await running;
            context.RecordOpenSnapshot(transaction.BeganAt);
            if (call.Kind != RemoteCallKind.Prepare)
            {
                return response;
            }

            transaction.Touch();
            return call.CutPrepared(response);
        }
        catch (TransactionRefusedException exception)
        {
            return RemoteCall.EncodeRefusal(exception.Failure, transaction.IsOpen);
        }
    }

    /// <inheritdoc cref="ILockingStateMachine.UseOf"/>
    internal QueryUse UseOf(ReadOnlyMemory<byte> query)
    {
        try
        {
            query = SqlQueryCodec.ReadAs(SqlQueryCodec.ReadFrom(query, out _), out string? user);
            if (!SqlQueryCodec.IsForTransaction(query.Span))
            {
                return QueryUse.Ordinary;
            }

            var call = RemoteCall.Read(query[2..]);
            return call.Kind switch
            {
                RemoteCallKind.Begin when manager.Locks(call.ReadOptions(out _) with { User = user }) =>
                    QueryUse.TakesLock,
                RemoteCallKind.Execute
                or RemoteCallKind.Stream
                or RemoteCallKind.Piece
                or RemoteCallKind.Prepare
                or RemoteCallKind.End when manager.Find(call.Id) is not null => QueryUse.InTransaction,
                _ => QueryUse.Reads,
            };
        }
        catch (SqlFormatException)
        {
            // The query fails with this error when it runs.
            return QueryUse.Ordinary;
        }
    }

#pragma warning disable CA2012 // The task is returned, as a nullable value.
    /// <inheritdoc cref="ILockingStateMachine.Expand"/>
    internal ValueTask<ExpandedCommit>? Expand(ReadOnlyMemory<byte> command) =>
        CommitReference.Find(command) is { } reference
        && manager.Find(reference.Id) is { Options.IsCommittedElsewhere: true } transaction
        && transaction.Options.User == SqlWire.UserOf(command)
            ? ExpandAsync(command, transaction, reference.Number)
            : null;
#pragma warning restore CA2012

    // Without a command, the reference stays as it is. The client then repeats the call, and gets the reason.
    private static async ValueTask<ExpandedCommit> ExpandAsync(
        ReadOnlyMemory<byte> reference,
        OpenTransaction transaction,
        long number
    )
    {
        CallerContext.Leave();
        try
        {
            ReadOnlyMemory<byte> prepared = await transaction.Repeated.RunAsync(number, () =>
                PrepareAsync(transaction)
            );
            ReadOnlyMemory<byte> command = RemoteCall.ReadAnswer(prepared, out _, out _);

            // Each attempt makes a copy, which no queue counts. Without the memory, the client sends parts instead.
            using HeapLimit.Reservation copy = HeapLimit.ForRequest(command.Length);
            return command.Span is [SqlFormat.Version, (byte)SqlCommandKind.Transaction, ..]
                ? new ExpandedCommit((byte[])[.. reference.Span[..^CommitReference.Bytes], .. command.Span], Settle)
                : new ExpandedCommit(reference);
        }
        catch (Exception exception)
            when (exception is TransactionRefusedException or ObjectDisposedException or InsufficientMemoryException)
        {
            return new ExpandedCommit(reference);
        }

        void Settle(WriteResult result)
        {
            // The session table may have returned the result of an attempt that went to another node.
            if (
                !result.Answer.IsEmpty
                && SqlAnswerCodec.FindFailure(result.Answer) is var failure
                && !CommitReference.IsUnknown(failure)
            )
            {
                transaction.Settle(failure, failure is null ? result.Index : null);
            }
        }
    }

    private static async Task<ReadOnlyMemory<byte>> PrepareAsync(OpenTransaction transaction) =>
        RemoteCall.EncodePrepared(
            await transaction.PrepareAsync(CancellationToken.None) ?? [],
            transaction.LockOutcome
        );

    private TimeSpan LockTimeoutFor(Instant deadline) =>
        manager.WriteLock is { } writeLock ? WaitTime.Clamp(deadline - writeLock.Now) * LockWaitShare : default;

    private static byte[] Gone =>
        RemoteCall.EncodeRefusal(
            new SqlFailure(
                SqlFailure.OfRequest,
                ResultCode.BusySnapshot,
                "the transaction is no longer open, because it was rolled back or the node restarted; "
                    + "retry the transaction"
            ),
            isOpen: false
        );

    private static byte[] Forgotten =>
        RemoteCall.EncodeRefusal(
            new SqlFailure(
                SqlFailure.OfRequest,
                ResultCode.Busy,
                $"the result expired after {PagedResults.IdleMax.TotalSeconds} s without a request, or the "
                    + "node restarted"
            ),
            isOpen: true
        );

    private static byte[] EncodeResult(ReadOnlySpan<byte> result, OpenTransaction transaction) =>
        transaction.WhyBroken is { Item: >= 0 } ? RemoteCall.EncodeRolledBack(result)
        : transaction.IsReferable ? RemoteCall.EncodeReferable(result)
        : RemoteCall.EncodeAnswer(result, transaction.HasOnlyRead);

    /// <summary>Starts a query whose result the client fetches in parts, and returns the first part.</summary>
    internal async ValueTask<ReadOnlyMemory<byte>> ReadAsync(
        QueryService database,
        ReaderQuery query,
        string? user,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        if (user is not null && query.User is not null)
        {
            throw new SqlFormatException(
                "The query must not specify a user, because it runs with the permissions of the authenticated user."
            );
        }

        if (results.WhyNot(query.Asker) is { } limitError)
        {
            return RemoteCall.EncodeRefusal(limitError, isOpen: true);
        }

        EncodedRead read = await database.ReadAsync(
            user is null ? query : query with { User = user },
            context,
            cancellation
        );
        if (read.Stream is not { } stream)
        {
            return RemoteCall.EncodeAnswer(new AnswerPart(HasMore: false, IsCut: false, Self, 0, read.Result).Encode());
        }

        if (Drain.Begun.IsCancellationRequested)
        {
            await stream.DisposeAsync();
            throw CreateStoppingError();
        }

        return RemoteCall.EncodeAnswer((await results.BeginAsync(stream, query.Asker, user, cancellation)).Span);
    }

    private async Task<ReadOnlyMemory<byte>> RunAsync(
        OpenTransaction transaction,
        RemoteCall call,
        QueryPrincipal asker
    )
    {
        switch (call.Kind)
        {
            case RemoteCallKind.Execute:
                (byte[] statements, TimeSpan timeLimit) = SqlCommandCodec.ToCall(
                    transaction.JoinPieces(call.Body),
                    AnswerBytesMax
                );
                ReadOnlyMemory<byte> answer = await transaction.CallAsync(
                    statements,
                    timeLimit,
                    CancellationToken.None
                );
                return EncodeResult(answer.Span, transaction);
            case RemoteCallKind.Stream:
                ReadOnlyMemory<byte> body = transaction.JoinPieces(call.Body);
                if (results.WhyNot(asker) is { } limitError)
                {
                    return RemoteCall.EncodeRefusal(limitError, isOpen: true);
                }

                (statements, timeLimit) = SqlCommandCodec.ToCall(body, int.MaxValue);
                EncodedRead read = await transaction.RunAsync(statements, timeLimit, CancellationToken.None);
                return EncodeResult((await EncodeFirstPartAsync(read, transaction, asker)).Span, transaction);
            case RemoteCallKind.Piece:
                await transaction.AddPieceAsync(call.Body);
                return RemoteCall.EncodeAnswer([]);
            case RemoteCallKind.Prepare:
                return await PrepareAsync(transaction);
            default:
                await transaction.EndAsync();
                ReadOnlyMemory<byte> outcome = RemoteCall.ReadAnswer(call.Body, out SqlFailure? failure, out _);
                ulong index = BinaryPrimitives.TryReadUInt64LittleEndian(outcome.Span, out ulong sent) ? sent : 0;
                transaction.Settle(failure, failure is null ? new LogIndex(index) : null);
                return RemoteCall.EncodeAnswer([]);
        }
    }

    private ValueTask<ReadOnlyMemory<byte>> EncodeFirstPartAsync(
        EncodedRead read,
        OpenTransaction transaction,
        QueryPrincipal asker
    ) =>
        read.Stream is { } stream
            ? results.BeginAsync(stream, asker, transaction.Options.User, CancellationToken.None)
            : new(new AnswerPart(HasMore: false, IsCut: false, Self, Id: 0, read.Result).Encode());

    // Clients of all releases try the next node after this error.
    private static ReadFailedException CreateStoppingError() =>
        new(RejectReason.Stopping, "This node is stopping; retry on another node.");

    // The queue for the write lock may be longer than the drain time, so waiting transactions move too.
    private async ValueTask<OpenTransaction> BeginUnlessDrainingAsync(
        SqlTransactionOptions options,
        CancellationToken cancellationToken
    )
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(Drain.Begun, cancellationToken);
        try
        {
            Drain.Begun.ThrowIfCancellationRequested();
            await CreateDatabase(either.Token);
            return await manager.BeginAsync(options, either.Token);
        }
        catch (OperationCanceledException) when (Drain.Begun.IsCancellationRequested)
        {
            throw CreateStoppingError();
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> BeginAsync(
        SqlTransactionOptions options,
        (byte[] Call, TimeSpan TimeLimit)? first,
        QueryPrincipal asker,
        QueryContext context,
        CancellationToken cancellation
    )
    {
        if (first is not null && results.WhyNot(asker) is { } limitError)
        {
            return RemoteCall.EncodeRefusal(limitError, isOpen: false);
        }

        try
        {
            OpenTransaction transaction = await BeginUnlessDrainingAsync(options, cancellation);
            byte[] name = new byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(name, Self.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(name.AsSpan(sizeof(ulong)), transaction.Id);
            context.RecordSnapshot(transaction.BeganAt);
            transaction.BeganAt = context.Applied;
            if (first is null)
            {
                return RemoteCall.EncodeAnswer(name);
            }

            Task ending = Task.CompletedTask;
            byte[] answer;
            await using (cancellation.UnsafeRegister(_ => ending = transaction.EndAsync().AsTask(), null))
            {
                try
                {
                    (byte[] statements, TimeSpan timeLimit) = first.Value;
                    EncodedRead read = await transaction.RunAsync(statements, timeLimit, CancellationToken.None);
                    answer = [.. name, .. (await EncodeFirstPartAsync(read, transaction, asker)).Span];
                }
                catch (TransactionRefusedException)
                {
                    // The client doesn't learn the id, and begins a new transaction.
                    await transaction.EndAsync();
                    throw;
                }
            }

            // An interrupted statement also returns a result, and the transaction stays open until the rollback
            // completes.
            await ending;
            context.RecordSnapshot(transaction.BeganAt);
            return transaction.IsOpen || !cancellation.IsCancellationRequested
                ? EncodeResult(answer, transaction)
                : throw TransactionRefusedException.Of(TransactionRefusedException.Ended);
        }
        catch (TransactionRefusedException exception)
        {
            return RemoteCall.EncodeRefusal(exception.Failure, isOpen: exception.IsLockTimeout);
        }
        catch (RejectedException overloaded)
        {
            return RemoteCall.EncodeRefusal(
                new SqlFailure(SqlFailure.OfRequest, ResultCode.Busy, overloaded.Message),
                isOpen: false
            );
        }
    }
}
