using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>Keeps a host's configuration updated with the cluster's settings while the host runs.</summary>
internal sealed partial class SettingsFeed(GraftSettings settings, SettingsSource source, ILogger<SettingsFeed> logger)
    : BackgroundService
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        CallerContext.Leave();
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await foreach (Dictionary<string, string?> values in settings.WatchAsync(stoppingToken))
                {
                    source.Replace(values);
                }
            }
#pragma warning disable CA1031 // Application listeners may throw anything; the host must keep running.
            catch (Exception failure) when (!stoppingToken.IsCancellationRequested)
#pragma warning restore CA1031
            {
                Log.NotWatched(logger, failure.Message, failure is GraftException ? null : failure);
                await Task.Delay(RetryPause, settings.Time, stoppingToken);
            }
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            1501,
            LogLevel.Warning,
            "Failed to read the cluster's settings. Keeping the current values. {Reason}"
        )]
        internal static partial void NotWatched(ILogger logger, string reason, Exception? bug);
    }
}
