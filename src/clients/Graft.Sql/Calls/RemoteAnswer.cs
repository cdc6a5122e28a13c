using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>A result that is fetched in parts from a remote node.</summary>
/// <param name="query">Sends a query to a node, as in <see cref="SqlTransaction.BeginAsync"/>.</param>
/// <param name="first">The first part.</param>
internal sealed class RemoteAnswer(
    Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> query,
    AnswerPart first
)
{
    private long _number;

    /// <summary>Encodes the call that runs a query outside a transaction.</summary>
    internal static byte[] EncodeRead(SqlQuery query)
    {
        byte[] encoded = SqlQueryCodec.Encode(query.Asker is null ? query : query with { Asker = null });
        return new RemoteCall(RemoteCallKind.Read, 0, 0, 0, encoded).Encode();
    }

    /// <summary>Decodes the response to <see cref="EncodeRead"/>.</summary>
    /// <exception cref="ReadFailedException">The node holds too many large results.</exception>
    internal static AnswerPart ReadFirstPart(ReadOnlyMemory<byte> response)
    {
        ReadOnlyMemory<byte> part = RemoteCall.ReadAnswer(response, out SqlFailure? failure, out _);
        return failure is null
            ? AnswerPart.Read(part)
            : throw new ReadFailedException(RejectReason.Overloaded, failure.Message);
    }

    /// <summary>Streams the chunks of the result that begins with a part. Can be enumerated only once.</summary>
    /// <exception cref="ReadFailedException">
    /// The node that holds the remaining parts is unreachable or has discarded them.
    /// </exception>
    /// <exception cref="QueryFailedException">The database couldn't be read.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    internal static IAsyncEnumerable<SqlAnswer> ReadAsync(
        Func<ReadOnlyMemory<byte>, ReadConsistency, CancellationToken, ValueTask<QueryResult>> query,
        AnswerPart first
    ) =>
        first.HasMore
            ? new RemoteAnswer(query, first).ReadPartsAsync(CancellationToken.None)
            : new WholeAnswer(SqlAnswerCodec.Decode(first.Bytes));

    private async IAsyncEnumerable<SqlAnswer> ReadPartsAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        AnswerPart part = first;
        Task<AnswerPart>? next = null;
        try
        {
            while (true)
            {
                ReadOnlyMemory<byte> chunk = part.Bytes;
                if (part.IsCut)
                {
                    using var whole = new SqlByteWriter();
                    chunk.Span.CopyTo(whole.Take(chunk.Length));
                    while (part.IsCut)
                    {
                        part = await FetchNextAsync(cancellation);
                        part.Bytes.Span.CopyTo(whole.Take(part.Bytes.Length));
                    }

                    chunk = whole.Written.ToArray();
                }

                // Prefetch the next part while the caller processes this one.
                next = part.HasMore ? FetchNextAsync(cancellation) : null;
                yield return SqlAnswerCodec.Decode(chunk);
                if (next is null)
                {
                    break;
                }

                part = await next;
            }
        }
        finally
        {
            _ = DiscardAsync(next);
        }
    }

    private async Task<AnswerPart> FetchNextAsync(CancellationToken cancellation)
    {
        var call = new RemoteCall(RemoteCallKind.GoOn, first.Node.Value, first.Id, ++_number, default);
        QueryResult result;
        try
        {
            result = await query(call.Encode(), ReadConsistency.LocalAt(first.Node), cancellation);
        }
        catch (ReadFailedException exception) when (exception.UnfinishedLevel is null)
        {
            throw new ReadFailedException(
                RejectReason.TimedOut,
                $"The rest of the result is lost: node {first.Node}, which holds it, is unreachable. "
                    + "Run the query again. "
                    + exception.Message
            );
        }

        ReadOnlyMemory<byte> part = RemoteCall.ReadAnswer(result.Answer, out SqlFailure? failure, out _);
        return failure is null
            ? AnswerPart.Read(part)
            : throw new ReadFailedException(
                RejectReason.TimedOut,
                $"The rest of the result is lost: {failure.Message}. Run the query again."
            );
    }

    private async Task DiscardAsync(Task<AnswerPart>? next)
    {
        try
        {
            // Send the discard request before awaiting the prefetch, because the node may still be computing the next
            // part.
            var call = new RemoteCall(RemoteCallKind.Forget, first.Node.Value, first.Id, 0, default);
            await query(call.Encode(), ReadConsistency.LocalAt(first.Node), CancellationToken.None);
        }
        catch (Exception exception) when (IsCallFailure(exception))
        {
            // The node discards the result after a timeout anyway.
        }

        try
        {
            await (next ?? Task.CompletedTask);
        }
        catch (Exception exception) when (IsCallFailure(exception))
        {
            // The caller doesn't need the prefetched part, or has already seen the failure.
        }
    }

    private static bool IsCallFailure(Exception failure) =>
        failure is GraftException or ObjectDisposedException or OperationCanceledException or SqlFormatException;
}
