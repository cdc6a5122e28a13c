using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>Reads the stream of row changes through a client, which moves to another node when a node fails.</summary>
/// <param name="query">Sends a query to any node, like <c>GraftClient.QueryAsync</c>.</param>
/// <param name="time">The clock for the pause before a retry.</param>
internal sealed class RemoteChanges(
    Func<ReadOnlyMemory<byte>, ReadConsistency, TimeSpan, CancellationToken, ValueTask<QueryResult>> query,
    TimeProvider time
)
{
    // A subscriber that is too slow for one copy is likely too slow for the next.
    private const int LostCopiesMax = 3;

    // The client tries the next node after half of the remaining time. So three nodes can be tried with the full wait.
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The timeout for the first page. Once a node has sent a page, an outage only delays the stream.
    /// </summary>
    internal TimeSpan StartTimeout { get; init; } = CallTimeout;

    /// <summary>Called before a retry that follows a successful read.</summary>
    internal Action<GraftException>? OnInterrupted { get; init; }

    /// <summary>Returns the pages, including empty ones, each with <see cref="ChangeSubscription.Position"/>.</summary>
    /// <exception cref="GraftException">The stream can't start, or no retry can make the stream continue.</exception>
    internal async IAsyncEnumerable<(IReadOnlyList<RowChange> Changes, long? Position)> ReadAsync(
        ChangeStreamOptions options,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        TimeSpan timeout = StartTimeout;
        await using var subscription = new ChangeSubscription(options, async (encoded, consistency, _, cancel) =>
            (await query(encoded, consistency, timeout, cancel)).Answer
        );
        IReadOnlyList<RowChange> page = await subscription.NextAsync(Wait, cancellation);
        timeout = CallTimeout;
        int lostCopies = 0;
        while (true)
        {
            yield return (page, subscription.Position);
            (page, lostCopies) = await NextAsync(subscription, lostCopies, cancellation);
        }
    }

    private static bool IsTransient(GraftException failure) =>
        failure
            is ReadFailedException { Reason: not RejectReason.Superseded }
                or OverloadedException
                or ChangeStreamException { Error: ChangeStreamError.CopyLost or ChangeStreamError.TooManyCopies };

    // Counts the copies that nodes have abandoned since the last complete one.
    private async ValueTask<(IReadOnlyList<RowChange> Page, int LostCopies)> NextAsync(
        ChangeSubscription subscription,
        int lostCopies,
        CancellationToken cancellation
    )
    {
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                IReadOnlyList<RowChange> page = await subscription.NextAsync(Wait, cancellation);
                return (page, subscription.IsCopying ? lostCopies : 0);
            }
            catch (GraftException failure) when (IsTransient(failure))
            {
                lostCopies += failure is ChangeStreamException { Error: ChangeStreamError.CopyLost } ? 1 : 0;
                if (lostCopies == LostCopiesMax)
                {
                    throw ChangeErrors.CopiesLost(lostCopies);
                }

                if (isFirst)
                {
                    OnInterrupted?.Invoke(failure);
                }
            }

            await Task.Delay(RetryPause, time, cancellation);
        }
    }
}
