using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Helpers for the stream of chunks of a large response.</summary>
internal static class AnswerPieces
{
    /// <summary>
    /// Forwards the chunks. If the stream fails, invokes a callback before the reader sees the exception.
    /// </summary>
    /// <param name="pieces">The chunks.</param>
    /// <param name="lost">Receives the failure. May throw a more specific exception.</param>
    /// <param name="cancellation">Cancels the wait for a chunk.</param>
    internal static async IAsyncEnumerable<SqlAnswer> OnFailureAsync(
        IAsyncEnumerable<SqlAnswer> pieces,
        Func<GraftException, Task> lost,
        [EnumeratorCancellation] CancellationToken cancellation = default
    )
    {
        await using IAsyncEnumerator<SqlAnswer> each = pieces.GetAsyncEnumerator(cancellation);
        while (await MoveNextAsync())
        {
            yield return each.Current;
        }

        async ValueTask<bool> MoveNextAsync()
        {
            try
            {
                return await each.MoveNextAsync();
            }
            catch (GraftException why)
            {
                await lost(why);
                throw;
            }
        }
    }
}
