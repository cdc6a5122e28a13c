namespace Graft.Sqlite;

/// <summary>Releases resources that haven't been used for a while. Has no timer after that. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="release">Must not throw, and may overlap with the next use or follow the owner's disposal.</param>
internal sealed class IdleTimer(TimeProvider time, Action release)
{
    /// <summary>Resources are released between one and two intervals after their last use.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private const int Used = 2;

    // The number of ticks until the release.
    private int _ticks;

    internal void RecordUse()
    {
        if (Interlocked.Exchange(ref _ticks, Used) == 0)
        {
            _ = WaitAsync();
        }
    }

    private async Task WaitAsync()
    {
        CallerContext.Leave();
        do
        {
            await Task.Delay(Interval, time, CancellationToken.None);
        } while (Interlocked.Decrement(ref _ticks) > 0);
        release();
    }
}
