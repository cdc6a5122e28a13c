using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Delivers the transactions of one webhook, one message at a time and in order.</summary>
/// <param name="webhook">The definition, and the progress to continue from.</param>
/// <param name="client">Makes the attempts.</param>
/// <param name="time">The clock for the backoff.</param>
/// <param name="onErrorChanged">Called when delivery starts or stops failing, or fails for another reason.</param>
internal sealed class WebhookSender(Webhook webhook, WebhookClient client, TimeProvider time, Action onErrorChanged)
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromHours(1);

    private WebhookProgress _progress = webhook.Progress;

    internal Webhook Webhook => webhook;

    /// <summary>The current progress, which may be ahead of the replicated progress. Thread-safe.</summary>
    internal WebhookProgress Progress => Volatile.Read(ref _progress);

    /// <summary>Runs until canceled, or until the webhook can't continue without an administrator.</summary>
    internal async Task RunAsync(
        Func<ChangeStreamOptions, ChangeSubscription> subscribe,
        CancellationToken cancellation
    )
    {
        try
        {
            var options = new ChangeStreamOptions
            {
                From = Progress.Position,
                Tables = webhook.Tables,
                AllowsMissingTables = true,
            };
            await using ChangeSubscription subscription = subscribe(options);
            await SendAllAsync(subscription, cancellation);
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

    private async Task SendAllAsync(ChangeSubscription subscription, CancellationToken cancellation)
    {
        var messages = new WebhookMessageBuilder(webhook);
        while (true)
        {
            foreach (RowChange change in await ReadAsync(subscription, cancellation))
            {
                if (messages.Add(change) is { } message)
                {
                    Set(Progress with { PendingSince = change.Time });
                    if (!await DeliverAsync(message, cancellation))
                    {
                        return;
                    }
                }

                if (change.Kind == RowChangeKind.Commit)
                {
                    Set(Progress with { Position = change.Position });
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
            catch (GraftException failure) when (failure is not ChangeStreamException)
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

    private void ClearError() => Set(new WebhookProgress(Progress.Position) { PendingSince = Progress.PendingSince });

    private async Task<bool> DeliverAsync(WebhookMessage message, CancellationToken cancellation)
    {
        TimeSpan backoff = BackoffMin;
        while (await client.SendAsync(webhook, message, cancellation) is { } failure)
        {
            Fail(failure.Reason, message.Position, failure.IsFinal);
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

    // The time is stored in milliseconds, and must compare equal after a round trip.
    private void Fail(string reason, long failedPosition, bool isFinal) =>
        Set(
            Progress with
            {
                Error = reason,
                FailingSince = Progress.FailingSince
                    ?? DateTimeOffset.FromUnixTimeMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds()),
                FailedPosition = failedPosition,
                IsSuspended = isFinal,
            }
        );

    private void Set(WebhookProgress progress)
    {
        if (Interlocked.Exchange(ref _progress, progress).Error != progress.Error)
        {
            onErrorChanged();
        }
    }
}
