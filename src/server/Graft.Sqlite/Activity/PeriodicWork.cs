namespace Graft.Sqlite;

/// <summary>Runs background work while it is switched on, one round at a time. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="delay">The time until the first round.</param>
/// <param name="interval">The time between rounds.</param>
internal sealed class PeriodicWork(TimeProvider time, TimeSpan delay, TimeSpan interval) : IDisposable
{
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

    /// <summary>Starts or stops the rounds.</summary>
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
            _timer ??= time.CreateTimer(state => _ = RunAsync(), state: null, delay, interval);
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
