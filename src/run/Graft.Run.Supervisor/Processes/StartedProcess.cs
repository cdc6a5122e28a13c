namespace Graft.Run.Supervisor;

/// <summary>A process that the supervisor starts: the application's first process or an exec command.</summary>
internal sealed class StartedProcess
{
    internal const int NotFound = 127;
    internal const int NotStarted = 126;

    private readonly Lock _lock = new();
    private ulong _signals;
    private int _target;
    private volatile bool _hasEnded;

    internal bool HasEnded => _hasEnded;

    /// <summary>
    /// The exit code by shell convention: 128 plus the signal number if a signal killed the process.
    /// </summary>
    internal int ExitCode { get; private set; }

    /// <summary>The reason that the process could not be started.</summary>
    internal string? Failure { get; private set; }

    /// <summary>Sends a signal. If the process has not started yet, the signal is sent once it starts.</summary>
    internal void Signal(int signal)
    {
        lock (_lock)
        {
            _signals |= signal is > 0 and <= 64 ? 1UL << (signal - 1) : 0;
            SendSignals();
        }
    }

    /// <summary>Marks the process as running.</summary>
    /// <param name="target">The target for signals: the process id, or the negated process group id.</param>
    internal void Begin(int target)
    {
        lock (_lock)
        {
            _target = target;
            SendSignals();
        }
    }

    /// <summary>
    /// Marks the process as exited. Must be called before the process is reaped, so that signals never reach another
    /// process that reuses the id.
    /// </summary>
    internal void End(int exitCode, string? failure = null)
    {
        lock (_lock)
        {
            ExitCode = exitCode;
            Failure = failure;
            _hasEnded = true;
        }
    }

    private void SendSignals()
    {
        for (; _target != 0 && !_hasEnded && _signals != 0; _signals &= _signals - 1)
        {
            Linux.Call(SystemCall.Kill, _target, System.Numerics.BitOperations.TrailingZeroCount(_signals) + 1);
        }
    }
}
