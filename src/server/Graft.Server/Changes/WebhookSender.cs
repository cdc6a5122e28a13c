using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Delivers the transactions of one webhook, one message at a time and in order.</summary>
/// <param name="webhook">The definition, and the progress to continue from.</param>
/// <param name="client">Makes the attempts.</param>
/// <param name="time">The clock for the backoff.</param>
/// <param name="onUrgentChange">Called when the error changes, a copy ends, or a revision must be stored.</param>
internal sealed class WebhookSender(Webhook webhook, WebhookClient client, TimeProvider time, Action onUrgentChange)
{
    private const int UsualBodyBytesMax = 100_000;
    private const int PageBytes = 4 * ChangePage.TargetBytes;
    private const int ReportedNameLengthMax = 128;

    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromHours(1);

    private WebhookProgress _progress = webhook.Progress;
    private Webhook? _nextRevision;

    // The position of the change that was last added to a message.
    private long _encoding;

    internal Webhook Webhook => webhook;

    /// <summary>The current progress, which may be ahead of the replicated progress. Thread-safe.</summary>
    internal WebhookProgress Progress => Volatile.Read(ref _progress);

    /// <summary>Returns whether the database has been converted. Older rule sets can't store part limits.</summary>
    internal Func<bool> IsClusterUpgraded { get; init; } = static () => true;

    /// <summary>Whether this leader stored the revision, so no other sender can report a copy as done.</summary>
    internal bool OwnsRevision { get; init; }

    /// <summary>The revision to store before a new sender continues; null if there is none. Thread-safe.</summary>
    internal Webhook? NextRevision => Volatile.Read(ref _nextRevision);

    // The time is stored in milliseconds, and must compare equal after a round trip.
    private DateTimeOffset Now => DateTimeOffset.FromUnixTimeMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Runs until canceled, or until the webhook needs an administrator or a new revision.</summary>
    internal async Task RunAsync(
        Func<ChangeStreamOptions, ChangeSubscription> subscribe,
        CancellationToken cancellation
    )
    {
        try
        {
            (TimeSpan backoff, long position) = (BackoffMin, -1);
            while (!await TrySendAllAsync(subscribe, cancellation))
            {
                backoff = position == Progress.Position ? Min(backoff * 2, BackoffMax) : BackoffMin;
                position = Progress.Position;
                await Task.Delay(backoff, time, cancellation);
            }
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // The definition or the leader has changed.
        }
        catch (ChangeStreamException lost)
        {
            Fail(Describe(lost), failedPosition: 0, isFinal: true);
        }
#pragma warning disable CA1031 // Any other failure must raise the alert instead of ending delivery silently.
        catch (Exception unexpected)
#pragma warning restore CA1031
        {
            Fail($"unexpected {unexpected.GetType().Name} on the leader", failedPosition: 0, isFinal: true);
        }
    }

    private static string Describe(ChangeStreamException lost) =>
        lost.Error switch
        {
            ChangeStreamError.PositionExpired => WebhookStatus.Overtaken,
            ChangeStreamError.PositionUnknown => "its position isn't in this database's history",
            ChangeStreamError.Disabled => "row changes were turned off",
            _ => lost.Message,
        };

    private static string Describe(WebhookFailure failure, WebhookMessage message)
    {
        string size =
            $"{failure.Reason}; the message has {message.Body.Length} bytes"
            + (
                message.SingleChangeTable is { Length: <= ReportedNameLengthMax } table
                    ? $" for a single change of table {table}"
                    : ""
            );
        return failure switch
        {
            { IsTooLarge: true } when message.SmallerLimit is null =>
                $"{size} and can't be split, so raise the receiver's body limit",
            { IsTooLarge: true } => $"{size}, and is split once all members are upgraded",

            // Some receivers close the connection, or respond with another status.
            { IsFinal: false } when message.Body.Length > UsualBodyBytesMax =>
                $"{size}, which may exceed the receiver's body limit",
            _ => failure.Reason,
        };
    }

    // Returns false after a lack of memory. The next attempt repeats the transaction, as a new leader would.
    private async Task<bool> TrySendAllAsync(
        Func<ChangeStreamOptions, ChangeSubscription> subscribe,
        CancellationToken cancellation
    )
    {
        var options = new ChangeStreamOptions
        {
            From = Progress.NeedsCopy ? null : Progress.Position,
            IncludeRows = webhook.IncludesRows,
            Tables = webhook.Tables,
            AllowsMissingTables = true,
        };
        try
        {
            await using ChangeSubscription subscription = subscribe(options);
            await SendAllAsync(subscription, cancellation);
            return true;
        }
        catch (OutOfMemoryException)
        {
            Fail(
                "the message needs more memory than is available; give the leader more memory (--memory)",
                failedPosition: _encoding > Progress.Position ? _encoding : 0,
                isFinal: false
            );
            return false;
        }
    }

    private async Task SendAllAsync(ChangeSubscription subscription, CancellationToken cancellation)
    {
        var messages = new WebhookMessageBuilder(webhook);
        while (true)
        {
            // A sender keeps its page until the receiver has accepted it, and a node may have thousands of senders.
            while (HeapLimit.OfProcess?.HasRoomFor(PageBytes, RequestStage.Arriving) == false)
            {
                await Task.Delay(BackoffMin, time, cancellation);
            }

            foreach (RowChange change in await ReadAsync(subscription, cancellation))
            {
                if (webhook.IncludesRows && change.Kind == RowChangeKind.Reset)
                {
                    // Once the receiver has discarded its rows, no leader may continue from a position.
                    if (!(Progress.NeedsCopy && OwnsRevision))
                    {
                        Revise(webhook with { Progress = Progress with { NeedsCopy = true } });
                        return;
                    }

                    messages.BeginCopy();
                }

                _encoding = change.Position;
                if (messages.Add(change) is { } message)
                {
                    // A copy has the time of the last write, which says nothing about the lag.
                    Set(
                        Progress with
                        {
                            PendingSince = Progress.NeedsCopy ? Progress.PendingSince ?? Now : change.Time,
                        }
                    );
                    if (!await DeliverAsync(message, cancellation))
                    {
                        return;
                    }

                    await subscription.KeepCopyAsync(cancellation);
                }

                if (change.Kind == RowChangeKind.Commit)
                {
                    Set(Progress with { Position = change.Position, NeedsCopy = false });
                }
            }

            // Advance over other tables' changes, or the retention would overtake a webhook that has missed nothing.
            Set(
                Progress with
                {
                    Position = Math.Max(Progress.Position, subscription.Position ?? 0),
                    PendingSince = subscription.IsCaughtUp ? null : Progress.PendingSince,
                }
            );
        }
    }

    private async Task<IReadOnlyList<RowChange>> ReadAsync(
        ChangeSubscription subscription,
        CancellationToken cancellation
    )
    {
        for (bool isRetry = false; ; isRetry = true)
        {
            try
            {
                // A retry doesn't wait for a change, so the error is cleared as soon as reading works again.
                IReadOnlyList<RowChange> page = await subscription.NextAsync(isRetry ? default : Wait, cancellation);
                if (Progress.FailedPosition == 0)
                {
                    ClearError();
                }

                return page;
            }
            catch (GraftException failure)
                when (failure
                        is not ChangeStreamException
                        {
                            Error: not (ChangeStreamError.CopyLost or ChangeStreamError.TooManyCopies)
                        }
                )
            {
                // A single failure is normal during a change of leader or a shutdown.
                if (isRetry)
                {
                    Fail(
                        $"the leader can't read the row changes: {failure.Message}",
                        failedPosition: 0,
                        isFinal: false
                    );
                }

                await Task.Delay(BackoffMin, time, cancellation);
            }
        }
    }

    private void ClearError() =>
        Set(
            new WebhookProgress(Progress.Position)
            {
                PendingSince = Progress.PendingSince,
                NeedsCopy = Progress.NeedsCopy,
            }
        );

    private void Revise(Webhook revised)
    {
        Volatile.Write(ref _nextRevision, revised with { Revision = webhook.Revision + 1 });
        onUrgentChange();
    }

    private async Task<bool> DeliverAsync(WebhookMessage message, CancellationToken cancellation)
    {
        TimeSpan backoff = BackoffMin;
        while (await client.SendAsync(webhook, message, cancellation) is { } failure)
        {
            bool isUpgraded = IsClusterUpgraded();
            if (failure.IsTooLarge && message.SmallerLimit is { } limit)
            {
                if (isUpgraded)
                {
                    Revise(webhook.WithLimit(limit) with { Progress = Progress });
                    return false;
                }

                // Continue soon after the upgrade.
                backoff = Min(backoff, Wait);
            }

            Fail(Describe(failure, message), message.Position, failure.IsFinal, failure.IsTooLarge && isUpgraded);
            if (failure.IsFinal)
            {
                return false;
            }

            TimeSpan delay = backoff * (1 - (Random.Shared.NextDouble() / 4));
            await Task.Delay(Max(delay, Min(failure.RetryAfter, RetryAfterMax)), time, cancellation);
            backoff = Min(backoff * 2, BackoffMax);
        }

        ClearError();
        return true;
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;

    private void Fail(string reason, long failedPosition, bool isFinal, bool isOversized = false) =>
        Set(
            Progress with
            {
                Error = reason,
                FailingSince = Progress.FailingSince ?? Now,
                FailedPosition = failedPosition,
                IsSuspended = isFinal,
                IsOversized = isOversized,
            }
        );

    private void Set(WebhookProgress progress)
    {
        if (Interlocked.Exchange(ref _progress, progress).DiffersInState(progress))
        {
            onUrgentChange();
        }
    }
}
