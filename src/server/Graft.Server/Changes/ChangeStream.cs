using System.IO.Pipelines;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Sends row changes to one HTTP client. The next page is read only after the client has accepted the previous page, so
/// a slow client holds one page and delays no writer.
/// </summary>
/// <param name="subscription">The source, whose first page the caller has read.</param>
/// <param name="writer">Formats the changes.</param>
/// <param name="output">The response body.</param>
/// <param name="time">The clock for heartbeats and the send timeout.</param>
internal sealed class ChangeStream(
    ChangeSubscription subscription,
    ChangeWriter writer,
    PipeWriter output,
    TimeProvider time
)
{
    /// <summary>How long a client may take to accept 64 KiB.</summary>
    internal static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(30);

    // Also bounds how long revoked credentials keep an idle stream open.
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan WaitMin = TimeSpan.FromMilliseconds(100);

    private long? _sentAt;
    private bool _isSending;
    private bool _holdsLargeRow;

    /// <summary>Checks the client's credentials before each page is sent. Returns null if they are valid.</summary>
    internal Func<ChangeFailure?> Authorize { get; init; } = static () => null;

    /// <summary>
    /// Counts the subscribers that hold a row that is larger than a page, and names this one's share.
    /// </summary>
    internal (MemoryBudget Slots, string Share) LargeRows { get; init; } = (new MemoryBudget(1, 1), "");

    /// <summary>Streams until the client disconnects, the node stops, or the stream fails.</summary>
    /// <returns>False if the client didn't accept a page, in which case the connection must be aborted.</returns>
    internal async Task<bool> RunAsync(IReadOnlyList<RowChange> page, CancellationToken cancellation)
    {
        ChangeFailure? failure;
        try
        {
            writer.WriteStart(output);
            while ((failure = Authorize()) is null)
            {
                await SendAsync(page, cancellation);
                await LimitLargeRowsAsync(page.Count == 0 && subscription.IsInTransaction, cancellation);
                page = [];
                TimeSpan wait = HeartbeatInterval - time.GetElapsedTime(_sentAt ?? 0);
                page = await subscription.NextAsync(wait > WaitMin ? wait : WaitMin, cancellation);
            }
        }
        catch (OperationCanceledException) when (_isSending)
        {
            return false;
        }
        catch (OperationCanceledException)
        {
            failure = ChangeFailure.Unavailable("this node is stopping");
        }
        catch (GraftException exception)
        {
            failure = ChangeFailure.Of(exception);
        }
        finally
        {
            await LimitLargeRowsAsync(isReading: false, CancellationToken.None);
        }

        writer.WriteFailure(output, failure);
        return true;
    }

    // A row can be hundreds of times larger than a page. Every subscriber would assemble its own copy at once.
    private async ValueTask LimitLargeRowsAsync(bool isReading, CancellationToken cancellation)
    {
        if (isReading && !_holdsLargeRow)
        {
            await LargeRows.Slots.ReserveAsync(LargeRows.Share, 1, cancellation);
        }
        else if (!isReading && _holdsLargeRow)
        {
            LargeRows.Slots.Release(LargeRows.Share, 1);
        }

        _holdsLargeRow = isReading;
    }

    private async ValueTask SendAsync(IReadOnlyList<RowChange> page, CancellationToken cancellation)
    {
        bool isDue = _sentAt is not { } sentAt || time.GetElapsedTime(sentAt) >= HeartbeatInterval - WaitMin;
        if (page.Count == 0 && !isDue)
        {
            return;
        }

        using var buffer = new PooledBufferWriter();
        foreach (RowChange change in page)
        {
            writer.Write(buffer, change);
        }

        if (page.Count == 0 && subscription is { IsInTransaction: false, Position: { } position })
        {
            writer.WriteHeartbeat(buffer, position);
        }

        using var stalled = new CancellationTokenSource(SendTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, stalled.Token);
        _isSending = true;
        await buffer.SendAsync(
            async (piece, _) =>
            {
                await output.WriteAsync(piece, either.Token);
                stalled.CancelAfter(SendTimeout);
            }
        );
        if (buffer.WrittenCount == 0)
        {
            await output.FlushAsync(either.Token);
        }

        (_isSending, _sentAt) = (false, time.GetTimestamp());
    }
}
