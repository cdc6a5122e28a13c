using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Helpers for the stream of chunks of a large response.</summary>
internal static class ResponseChunks
{
    /// <summary>
    /// Forwards the chunks. If the stream fails, invokes a callback before the reader sees the exception.
    /// </summary>
    /// <param name="chunks">The chunks.</param>
    /// <param name="onFailure">Receives the failure. May throw a more specific exception.</param>
    /// <param name="cancellation">Cancels the wait for a chunk.</param>
    internal static async IAsyncEnumerable<SqlAnswer> OnFailureAsync(
        IAsyncEnumerable<SqlAnswer> chunks,
        Func<GraftException, Task> onFailure,
        [EnumeratorCancellation] CancellationToken cancellation = default
    )
    {
        await using IAsyncEnumerator<SqlAnswer> enumerator = chunks.GetAsyncEnumerator(cancellation);
        while (await MoveNextAsync())
        {
            yield return enumerator.Current;
        }

        async ValueTask<bool> MoveNextAsync()
        {
            try
            {
                return await enumerator.MoveNextAsync();
            }
            catch (GraftException exception)
            {
                await onFailure(exception);
                throw;
            }
        }
    }
}
