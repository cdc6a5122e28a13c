namespace Graft.Sqlite;

/// <summary>
/// Runs background work about once a second while row changes are on, one round at a time. Thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class ChangeMaintenance(TimeProvider time) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Func<Task>? _work;
    private ITimer? _timer;
    private bool _isOn;
    private bool _isDisposed;
    private int _isRunning;

    /// <summary>Sets the work, which must not throw.</summary>
    internal void Attach(Func<Task> work)
    {
        lock (_gate)
        {
            _work = work;
            UpdateTimer();
        }
    }

    /// <summary>Follows the setting.</summary>
    internal void SetOn(bool isOn)
    {
        lock (_gate)
        {
            _isOn = isOn;
            UpdateTimer();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            UpdateTimer();
        }
    }

    private void UpdateTimer()
    {
        if (_isOn && !_isDisposed && _work is not null)
        {
            _timer ??= time.CreateTimer(state => _ = RunAsync(), state: null, TimeSpan.Zero, Interval);
        }
        else
        {
            _timer?.Dispose();
            _timer = null;
        }
    }

    private async Task RunAsync()
    {
        CallerContext.Leave();
        if (Interlocked.Exchange(ref _isRunning, 1) == 0)
        {
            try
            {
                await _work!();
            }
            finally
            {
                Volatile.Write(ref _isRunning, 0);
            }
        }
    }
}
