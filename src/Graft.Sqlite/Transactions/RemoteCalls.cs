using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Handles calls from remote clients that have a transaction on this node or are fetching a large result from it.
/// </summary>
/// <param name="desk">The open transactions.</param>
/// <param name="queries">Runs queries.</param>
/// <param name="answers">The partially fetched results.</param>
internal sealed class RemoteCalls(TransactionManager desk, QueryService queries, PagedResults answers)
{
    private const int AnswerBytesMax = 16 << 20;

    /// <summary>The transactions that are open on this node.</summary>
    internal TransactionManager Transactions => desk;

    /// <summary>This node's id.</summary>
    internal NodeId Self
    {
        get => answers.Self;
        set => answers.Self = value;
    }

    /// <summary>The number of partially fetched results.</summary>
    internal int LongAnswerCount => answers.Count;

    /// <summary>Called when the node stops.</summary>
    internal void End() => answers.End();

    /// <summary>
    /// Handles a call. To begin a transaction or a read, it is invoked once the state has the requested consistency.
    /// </summary>
    /// <param name="query">The query without its kind.</param>
    /// <param name="asker">The requesting principal.</param>
    /// <param name="user">The account whose permissions apply; null if unrestricted.</param>
    /// <param name="cancellation">
    /// Cancels a read, or a transaction whose id the client does not know yet. Other calls are not canceled, because
    /// they may be retried and must return the same result.
    /// </param>
    /// <exception cref="SqlFormatException">The call is malformed.</exception>
    /// <exception cref="ReadFailedException">The transaction or result is on another node.</exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    internal async ValueTask<ReadOnlyMemory<byte>> HandleAsync(
        ReadOnlyMemory<byte> query,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation
    )
    {
        var call = RemoteCall.Read(query);
        if (call.Kind == RemoteCallKind.Begin)
        {
            SqlTransactionOptions options = call.ReadOptions(out ReadOnlyMemory<byte> first);
            return await BeginAsync(
                options with
                {
                    User = user,
                    Asker = (asker.User, asker.Place),
                },
                first.IsEmpty ? null : StatementsOf(first),
                asker,
                cancellation
            );
        }

        if (call.Kind == RemoteCallKind.Read)
        {
            return await ReadAsync(SqlQueryCodec.ForReader(call.Body, asker), user, cancellation);
        }

        if (call.Node != Self.Value)
        {
            // This makes the client try the next node.
            string what = call.Kind is RemoteCallKind.GoOn or RemoteCallKind.Forget
                ? "The answer is on"
                : "The transaction is open on";
            throw new ReadFailedException(
                RejectReason.NotLeader,
                $"{what} {new NodeId(call.Node)}, and this is {Self}."
            );
        }

        if (call.Kind == RemoteCallKind.GoOn)
        {
            return await answers.ContinueAsync(call.Id, call.Number, user) is { } part
                ? RemoteCall.EncodeAnswer(part.Span)
                : Forgotten;
        }

        if (call.Kind == RemoteCallKind.Forget)
        {
            answers.Forget(call.Id, user);
            return RemoteCall.EncodeAnswer([]);
        }

        if (desk.Find(call.Id) is not { } transaction || transaction.Options.User != user)
        {
            return call.Kind == RemoteCallKind.End ? RemoteCall.EncodeAnswer([]) : Gone;
        }

        try
        {
            return await transaction.Repeated.RunAsync(call.Number, () => RunAsync(transaction, call, asker));
        }
        catch (TransactionRefusedException refused)
        {
            return RemoteCall.EncodeRefusal(refused.Failure, transaction.IsOpen);
        }
    }

    private static byte[] Gone =>
        RemoteCall.EncodeRefusal(
            new SqlFailure(
                SqlFailure.OfRequest,
                ResultCode.BusySnapshot,
                "the transaction isn't open any more: it was rolled back, or its node was started anew; run it again"
            ),
            isOpen: false
        );

    private static byte[] Forgotten =>
        RemoteCall.EncodeRefusal(
            new SqlFailure(
                SqlFailure.OfRequest,
                ResultCode.Busy,
                $"nobody has asked for it for {PagedResults.IdleMax.TotalSeconds} s, or the node was started anew"
            ),
            isOpen: true
        );

    private static SqlRequest StatementsOf(ReadOnlyMemory<byte> command) =>
        SqlCommandCodec.Decode(command) ?? throw new SqlFormatException("Expected statements for a transaction.");

    private async ValueTask<ReadOnlyMemory<byte>> ReadAsync(
        ReaderQuery query,
        string? user,
        CancellationToken cancellation
    )
    {
        if (user is not null && query.User is not null)
        {
            throw new SqlFormatException("Expected a query without a user: it has the rights of the login.");
        }

        return answers.WhyNot(query.Asker) is { } full
            ? RemoteCall.EncodeRefusal(full, isOpen: true)
            : RemoteCall.EncodeAnswer(
                (
                    await answers.BeginAsync(
                        queries.Begin(query with { User = user ?? query.User }, CancellationToken.None),
                        query.Asker,
                        user,
                        cancellation
                    )
                ).Span
            );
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
                ReadOnlyMemory<byte> answer = await transaction.CallAsync(
                    StatementsOf(call.Body),
                    AnswerBytesMax,
                    CancellationToken.None
                );
                return RemoteCall.EncodeAnswer(answer.Span, transaction.HasOnlyRead);
            case RemoteCallKind.Stream:
                return answers.WhyNot(asker) is { } full
                    ? RemoteCall.EncodeRefusal(full, isOpen: true)
                    : RemoteCall.EncodeAnswer(
                        (await StreamAsync(transaction, StatementsOf(call.Body), asker)).Span,
                        transaction.HasOnlyRead
                    );
            case RemoteCallKind.Prepare:
                return RemoteCall.EncodeAnswer(await transaction.PrepareAsync(CancellationToken.None) ?? []);
            default:
                await transaction.EndAsync();
                RemoteCall.ReadAnswer(call.Body, out SqlFailure? failure, out bool isCommitted);
                transaction.Settle(failure, isCommitted && failure is null);
                return RemoteCall.EncodeAnswer([]);
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> StreamAsync(
        OpenTransaction transaction,
        SqlRequest request,
        QueryPrincipal asker
    ) =>
        await answers.BeginAsync(
            await transaction.StreamAsync(request, CancellationToken.None),
            asker,
            transaction.Options.User
        );

    private async ValueTask<ReadOnlyMemory<byte>> BeginAsync(
        SqlTransactionOptions options,
        SqlRequest? first,
        QueryPrincipal asker,
        CancellationToken cancellation
    )
    {
        if (first is not null && answers.WhyNot(asker) is { } full)
        {
            return RemoteCall.EncodeRefusal(full, isOpen: false);
        }

        try
        {
            OpenTransaction transaction = await desk.BeginAsync(options);
            byte[] name = new byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(name, Self.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(name.AsSpan(sizeof(ulong)), transaction.Id);
            if (first is null)
            {
                return RemoteCall.EncodeAnswer(name);
            }

            Task ending = Task.CompletedTask;
            byte[] answer;
            await using (cancellation.UnsafeRegister(_ => ending = transaction.EndAsync().AsTask(), null))
            {
                answer = [.. name, .. (await StreamAsync(transaction, first, asker)).Span];
            }

            // An interrupted statement also returns a result, and its transaction stays open until the rollback
            // completes.
            await ending;
            return transaction.IsOpen || !cancellation.IsCancellationRequested
                ? RemoteCall.EncodeAnswer(answer, transaction.HasOnlyRead)
                : throw TransactionRefusedException.Of(TransactionRefusedException.Ended);
        }
        catch (TransactionRefusedException refused)
        {
            return RemoteCall.EncodeRefusal(refused.Failure, isOpen: false);
        }
        catch (RejectedException many)
        {
            return RemoteCall.EncodeRefusal(
                new SqlFailure(SqlFailure.OfRequest, ResultCode.Busy, many.Message),
                isOpen: false
            );
        }
    }
}
