using Graft.Client;

namespace Graft.Coordination;

/// <summary>
/// The settings source for an application that is not a node. Loads the settings before the host is built.
/// </summary>
/// <param name="connect">Connects to the cluster.</param>
/// <param name="timeout">How long to wait for the initial values.</param>
/// <param name="addresses">The cluster's addresses, for error messages.</param>
/// <param name="isOptional">Whether the application may start without the settings.</param>
internal sealed class ClientSettingsSource(
    Func<GraftCoordination> connect,
    TimeSpan timeout,
    string addresses,
    bool isOptional
) : SettingsSource
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Action? _end;

    private protected override void Begin()
    {
        TaskCompletionSource isRead;
        lock (_gate)
        {
            if (_end is not null)
            {
                return;
            }

            var over = new CancellationTokenSource();
            _end = over.Cancel;
            isRead = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _ = SyncOverAsync.RunAsync(() => WatchAsync(isRead, over.Token));
        }

        if (!SyncOverAsync.Wait(() => IsDoneInTimeAsync(isRead.Task)) && !isOptional)
        {
            End();
            throw new RejectedException(
                RejectReason.TimedOut,
                $"Timed out after {timeout} loading settings from the cluster at {addresses}. "
                    + "Start the nodes first, or make this configuration source optional."
            );
        }
    }

    private protected override void End()
    {
        lock (_gate)
        {
            _end?.Invoke();
            _end = null;
        }
    }

    private async Task<bool> IsDoneInTimeAsync(Task done)
    {
        try
        {
            await done.WaitAsync(timeout, SuspendAwareTime.Instance, CancellationToken.None);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private async Task WatchAsync(TaskCompletionSource isRead, CancellationToken over)
    {
        // Don't continue on the thread that builds the configuration.
        await Task.Yield();
        await using GraftCoordination coordination = connect();
        while (!over.IsCancellationRequested)
        {
            try
            {
                await foreach (Dictionary<string, string?> values in new GraftSettings(coordination).WatchAsync(over))
                {
                    Replace(values);
                    isRead.TrySetResult();
                }
            }
            catch (OperationCanceledException) when (over.IsCancellationRequested)
            {
                return;
            }
#pragma warning disable CA1031 // No logger exists yet and nothing awaits this task, so keep the values and retry.
            catch (Exception)
#pragma warning restore CA1031
            {
                await Task.Delay(RetryPause, coordination.Time, CancellationToken.None);
            }
        }
    }
}
