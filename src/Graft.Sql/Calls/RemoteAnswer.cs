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

    /// <summary>Streams the result's chunks. Can be enumerated only once.</summary>
    /// <exception cref="ReadFailedException">
    /// The node that holds the remaining parts is unreachable or has discarded them.
    /// </exception>
    /// <exception cref="QueryFailedException">The database couldn't be read.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    internal async IAsyncEnumerable<SqlAnswer> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        AnswerPart part = first;
        Task<AnswerPart>? next = null;
        try
        {
            while (true)
            {
                ReadOnlyMemory<byte> piece = part.Bytes;
                if (part.IsCut)
                {
                    using var whole = new SqlByteWriter();
                    piece.Span.CopyTo(whole.Take(piece.Length));
                    while (part.IsCut)
                    {
                        part = await FetchNextAsync(cancellation);
                        part.Bytes.Span.CopyTo(whole.Take(part.Bytes.Length));
                    }

                    piece = whole.Written.ToArray();
                }

                // Prefetch the next part while the caller processes this one.
                next = part.HasMore ? FetchNextAsync(cancellation) : null;
                yield return SqlAnswerCodec.Decode(piece);
                if (next is null)
                {
                    break;
                }

                part = await next;
            }
        }
        finally
        {
            if (first.HasMore)
            {
                _ = DiscardAsync(next);
            }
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
        catch (ReadFailedException lost)
        {
            throw new ReadFailedException(
                RejectReason.TimedOut,
                $"The rest of the answer is lost: {first.Node} has it, and can't be reached. Ask again. " + lost.Message
            );
        }

        ReadOnlyMemory<byte> part = RemoteCall.ReadAnswer(result.Answer, out SqlFailure? failure, out _);
        return failure is null
            ? AnswerPart.Read(part)
            : throw new ReadFailedException(
                RejectReason.TimedOut,
                $"The rest of the answer is lost: {failure.Message}. Ask again."
            );
    }

    private async Task DiscardAsync(Task<AnswerPart>? next)
    {
        try
        {
            // Send this before awaiting the prefetch, because the node may still be computing the next part.
            var call = new RemoteCall(RemoteCallKind.Forget, first.Node.Value, first.Id, 0, default);
            await query(call.Encode(), ReadConsistency.LocalAt(first.Node), CancellationToken.None);
        }
        catch (Exception unheard) when (IsOfCall(unheard))
        {
            // The node discards the result after a timeout anyway.
        }

        try
        {
            await (next ?? Task.CompletedTask);
        }
        catch (Exception unheard) when (IsOfCall(unheard))
        {
            // The part is no longer needed, or its failure was already reported to the caller.
        }
    }

    private static bool IsOfCall(Exception failure) =>
        failure is GraftException or ObjectDisposedException or OperationCanceledException or SqlFormatException;
}
