namespace Graft.Cli;

/// <summary>Ends the process if a command doesn't finish in time after a signal or a fatal error.</summary>
/// <remarks>The command can block its thread, so the time limit must not depend on that thread.</remarks>
/// <param name="time">The clock.</param>
/// <param name="exit">Ends the process with an exit code. If null, the deadline never expires.</param>
internal sealed class ExitDeadline(TimeProvider time, Action<int>? exit) : IDisposable
{
    // Standard error may be a file on the disk that has blocked the command.
    private static readonly TimeSpan PrintTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private ITimer? _timer;
    private bool _isDisposed;
    private (FailureCode Code, Func<Task> Print) _outcome = (FailureCode.Interrupted, static () => Task.CompletedTask);

    /// <summary>How long the command may run after the first call of <see cref="Start"/>.</summary>
    internal TimeSpan Limit { get; set; } = Timeout.InfiniteTimeSpan;

    /// <summary>Starts the timer, unless it is already running. Thread-safe.</summary>
    internal void Start()
    {
        lock (_gate)
        {
            if (exit is { } end && !_isDisposed)
            {
                _timer ??= time.CreateTimer(state => _ = ExpireAsync(end), null, Limit, Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Calls <see cref="Start"/>, and sets the failure to report if the deadline expires.</summary>
    internal void StartForFailure(FailureCode code, Func<Task> print)
    {
        lock (_gate)
        {
            _outcome = (code, print);
        }

        Start();
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer?.Dispose();
        }
    }

    private async Task ExpireAsync(Action<int> end)
    {
        (FailureCode Code, Func<Task> Print) outcome;
        lock (_gate)
        {
            outcome = _outcome;
        }

        Task printing = Task.Run(outcome.Print, CancellationToken.None);
        await printing.WaitAsync(PrintTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        end((int)outcome.Code);
    }
}
