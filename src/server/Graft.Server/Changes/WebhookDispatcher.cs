using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.Extensions.Logging;

namespace Graft.Server;

/// <summary>Runs a sender for each webhook while this node leads, and replicates the senders' progress.</summary>
/// <remarks>
/// Progress is recorded only after the receiver's acknowledgement, so the next leader repeats messages but skips none.
/// </remarks>
internal sealed partial class WebhookDispatcher : IAsyncDisposable
{
    // Each write of the progress costs every node an fsync and a reload of its settings.
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly GraftGroup _group;
    private readonly ClusterId _cluster;
    private readonly ISqlDatabase _database;
    private readonly WebhookStore _store;
    private readonly WebhookClient _client;
    private readonly TimeProvider _time;
    private readonly ILogger? _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Running> _running = [];

    // The revisions that this leader has stored, and whose senders haven't started yet.
    private readonly Dictionary<string, long> _ownRevisions = [with(StringComparer.Ordinal)];
    private readonly Task _loop;
    private TaskCompletionSource _urgentChange = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? _savedAt;

    /// <param name="cluster">The cluster's ID.</param>
    /// <param name="group">The database's group.</param>
    /// <param name="database">The database, which must have a SQLite state machine.</param>
    /// <param name="client">The node's client for all webhooks.</param>
    /// <param name="logger">Receives changes of a webhook's state.</param>
    /// <param name="time">The clock.</param>
    internal WebhookDispatcher(
        ClusterId cluster,
        GraftGroup group,
        ISqlDatabase database,
        WebhookClient client,
        ILogger? logger,
        TimeProvider time
    )
    {
        (_group, _cluster, _database, _client, _logger, _time) = (group, cluster, database, client, logger, time);
        _store = database.Machine!.Webhooks;
        _loop = RunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _loop;
        _stopping.Dispose();
    }

    [LoggerMessage(1407, LogLevel.Warning, "The webhook {Name} {What}")]
    private static partial void LogState(ILogger logger, string name, string what);

    private async Task RunAsync()
    {
        try
        {
            while (true)
            {
                Task next = _store.Next;
                if (_store.Current.Count == 0)
                {
                    await next.WaitAsync(_stopping.Token);
                }
                else
                {
                    await LeadAsync(await _group.LeadAsync(_stopping.Token));
                }
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or RejectedException)
        {
            // The node is stopping, or was removed.
        }
    }

    private async Task LeadAsync(CancellationToken leadership)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(leadership, _stopping.Token);
        try
        {
            // The previous leader may have removed a webhook in an entry that this node has yet to apply.
            await _group.WaitAsync(ReadConsistency.Linearizable, default, term.Token);
            while (_store.Current.Count > 0)
            {
                var urgentChange = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                Volatile.Write(ref _urgentChange, urgentChange);
                Task next = _store.Next;
                await ReconcileAsync(term.Token);
                await ReviseAsync(term.Token);

                // Delivered changes can give up their disk space only after the progress is saved.
                TimeSpan interval = _database.Machine!.Space is { IsUnderPressure: true }
                    ? CheckInterval
                    : SaveInterval;
                await SaveAsync(_savedAt is not { } at || _time.GetElapsedTime(at) >= interval, term.Token);
                await Task.WhenAny(next, urgentChange.Task, Task.Delay(CheckInterval, _time, term.Token));
                term.Token.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException)
        {
            // The node no longer leads, or is stopping.
        }
        catch (GraftException)
        {
            await Task.Delay(CheckInterval, _time, _stopping.Token);
        }
        finally
        {
            foreach (Running each in _running)
            {
                await each.StopAsync();
            }

            // After a clean shutdown or a transfer of leadership, the next leader has little to repeat.
            await SaveAsync(isDue: true, CancellationToken.None);
            _running.Clear();
            _ownRevisions.Clear();
        }

        _stopping.Token.ThrowIfCancellationRequested();
    }

    private Webhook? FindStored(Webhook webhook) =>
        _store.Current.FirstOrDefault(each => each.Id == webhook.Id && each.Revision == webhook.Revision);

    private async Task ReconcileAsync(CancellationToken term)
    {
        // The previous leader's last report may suspend a webhook that this node has already begun to send.
        foreach (
            Running outdated in _running.FindAll(each =>
                FindStored(each.Sender.Webhook) is null or { Progress.IsSuspended: true }
            )
        )
        {
            await outdated.StopAsync();
            _running.Remove(outdated);
        }

        foreach (Webhook webhook in _store.Current)
        {
            if (
                !webhook.Progress.IsSuspended
                && webhook.Cluster == _cluster.Value
                && !_running.Exists(each => each.Sender.Webhook.Id == webhook.Id)
            )
            {
                var sender = new WebhookSender(webhook, _client, _time, () =>
                    Volatile.Read(ref _urgentChange).TrySetResult()
                )
                {
                    IsClusterUpgraded = () => !_database.Machine!.Conversion.IsPending,
                    OwnsRevision = _ownRevisions.Remove(webhook.Id, out long own) && own == webhook.Revision,
                };
                _running.Add(new Running(sender, _database, term));
            }
        }
    }

    // The next call of ReconcileAsync replaces the sender of each revised webhook.
    private async Task ReviseAsync(CancellationToken term)
    {
        foreach (Webhook revised in _running.Select(static each => each.Sender.NextRevision).OfType<Webhook>())
        {
            if (await TryWriteAsync(new WebhookChange.Put(revised), term))
            {
                _ownRevisions[revised.Id] = revised.Revision;
            }
        }
    }

    // After a failure, the next check tries again.
    private async Task<bool> TryWriteAsync(WebhookChange change, CancellationToken cancellation)
    {
        try
        {
            var options = new WriteOptions { Timeout = cancellation.CanBeCanceled ? SaveInterval : CheckInterval };
            WriteResult written = await _group.WriteAsync(WebhookCodec.Encode(change), options, cancellation);
            return SqlWire.DecodeAnswer(written.Answer).FirstFailure is null;
        }
        catch (GraftException)
        {
            return false;
        }
    }

    private async Task SaveAsync(bool isDue, CancellationToken cancellation)
    {
        (Webhook Stored, WebhookProgress Progress)[] changed =
        [
            .. from each in _running
            let stored = FindStored(each.Sender.Webhook)
            let progress = each.Sender.Progress
            where stored is not null && stored.Progress != progress
            select (stored, progress),
        ];
        (Webhook Stored, WebhookProgress Progress)[] urgent = Array.FindAll(changed, static each =>
            each.Stored.Progress.DiffersInState(each.Progress)
        );
        if (urgent.Length == 0 && (changed.Length == 0 || !isDue))
        {
            return;
        }

        var report = new WebhookChange.Report([
            .. changed.Select(static each => (each.Stored.Name, each.Stored.Id, each.Stored.Revision, each.Progress)),
        ]);
        _savedAt = _time.GetTimestamp();
        if (!await TryWriteAsync(report, cancellation) || _logger is null)
        {
            return;
        }

        foreach (
            (Webhook stored, WebhookProgress progress) in urgent.Where(static each =>
                each.Stored.Progress.Error != each.Progress.Error
            )
        )
        {
            string what =
                progress.Error.Length == 0 ? "is no longer failing"
                : progress.IsSuspended ? $"has stopped: {progress.Error}"
                : $"is failing: {progress.Error}";
            string name = _database.Machine!.State is { } named ? $"{stored.Name} of {named.Name}" : stored.Name;
            LogState(_logger, name, what);
        }
    }

#pragma warning disable CA1001 // StopAsync disposes the token source.
    private sealed class Running
#pragma warning restore CA1001
    {
        private readonly CancellationTokenSource _cancellation;
        private readonly Task _task;

        internal Running(WebhookSender sender, ISqlDatabase database, CancellationToken term)
        {
            (Sender, _cancellation) = (sender, CancellationTokenSource.CreateLinkedTokenSource(term));
            _task = sender.RunAsync(database.Subscribe, _cancellation.Token);
        }

        internal WebhookSender Sender { get; }

        internal async Task StopAsync()
        {
            await _cancellation.CancelAsync();
            await _task;
            _cancellation.Dispose();
        }
    }
}
