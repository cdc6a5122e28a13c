namespace Graft.Sqlite;

/// <summary>The response to one request of a <see cref="SqlConnection"/>.</summary>
/// <param name="First">The whole response, or the first chunk of a large one.</param>
/// <param name="Rest">The remaining chunks, which the receiver must dispose, or null if there are none.</param>
internal sealed record SqlResponse(SqlAnswer First, RemainingChunks? Rest = null)
{
    /// <summary>The first error in the first chunk.</summary>
    internal SqlFailure? Failure => First.FirstFailure;

    /// <summary>Creates a response from one result, or from the rejection of the whole request.</summary>
    internal static SqlResponse Of(SqlResult result) =>
        new(
            result is SqlFailure { Item: < 0 } refusal
                ? new SqlAnswer([], 0, refusal)
                : new SqlAnswer([result], 0, null)
        );

    /// <summary>Reads the first chunk of a stream.</summary>
    /// <exception cref="GraftException">The node that holds the response is unreachable.</exception>
    internal static ValueTask<SqlResponse> ReadAsync(SqlStream stream, CancellationToken cancellation) =>
        stream.Pieces is WholeAnswer whole ? new(new SqlResponse(whole.Answer)) : ReadFirstAsync(stream, cancellation);

    private static async ValueTask<SqlResponse> ReadFirstAsync(SqlStream stream, CancellationToken cancellation)
    {
        var chunks = new RemainingChunks(stream.Pieces);
        SqlResponse? response = null;
        try
        {
            SqlAnswer first = await chunks.TakeAsync(cancellation) ?? new SqlAnswer([], 0, null);
            response = new SqlResponse(first, await chunks.HasEndedAsync() ? null : chunks);
            return response;
        }
        finally
        {
            if (response?.Rest is null)
            {
                await chunks.DisposeAsync();
            }
        }
    }

    /// <summary>Transforms every chunk.</summary>
    private SqlResponse Map(Func<SqlAnswer, SqlAnswer> map)
    {
        Rest?.AddMap(map);
        return new SqlResponse(map(First), Rest);
    }

    /// <summary>
    /// Keeps the results of a range of the request's statements. Another statement's error moves to the nearest
    /// statement of the range.
    /// </summary>
    internal SqlResponse Slice(int first, int count) =>
        Map(chunk =>
            chunk with
            {
                Results =
                [
                    .. chunk
                        .Results.Where(result =>
                            result is SqlFailure || (result.Item >= first && result.Item < first + count)
                        )
                        .Select(result =>
                            result.Item < 0
                                ? result
                                : result with
                                {
                                    Item = Math.Clamp(result.Item - first, 0, count - 1),
                                }
                        ),
                ],
            }
        );

    /// <summary>Discards the unread chunks.</summary>
    internal ValueTask DiscardAsync() => Rest?.DisposeAsync() ?? default;
}
