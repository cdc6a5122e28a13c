using Graft.Network;

namespace Graft.Run;

/// <summary>The application's state and recent failures on this machine. Thread-safe.</summary>
/// <remarks>This state isn't replicated. Other nodes read it from this node's vitals.</remarks>
/// <param name="time">The clock.</param>
internal sealed class ProgramHealth(TimeProvider time)
{
    /// <summary>A standby forgets its failures after this time.</summary>
    internal static readonly TimeSpan FailureMemory = TimeSpan.FromMinutes(10);

    // After a failure, the application must be healthy for the first period to count as up, and for the second to reset
    // the failure count. Otherwise a crash loop would look healthy between crashes.
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StableAfter = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private bool _isLeader;
    private bool _isInMaintenance;
    private string _waitReason = "";
    private string _probeProblem = "";
    private string _failure = "";
    private long? _healthySince;
    private long? _failedAt;
    private long? _maintainedAt;
    private int _failures;
    private long _restarts;

    internal ProgramState State
    {
        get
        {
            lock (_gate)
            {
                return FindState();
            }
        }
    }

    /// <summary>The number of consecutive failures.</summary>
    internal int Failures
    {
        get
        {
            lock (_gate)
            {
                ForgetOldFailures();
                return _failures;
            }
        }
    }

    /// <summary>
    /// What the application is waiting for, or why its latest probe failed. Empty if neither applies.
    /// </summary>
    internal string Note
    {
        get
        {
            lock (_gate)
            {
                return _waitReason.Length > 0 ? _waitReason
                    : _probeProblem.Length > 0 ? $"The application is running, but {_probeProblem}."
                    : "";
            }
        }
    }

    /// <summary>Records whether this node leads the page group.</summary>
    internal void SetLeader(bool isLeader)
    {
        lock (_gate)
        {
            ForgetOldFailures();
            _isLeader = isLeader;
            _waitReason = isLeader ? _waitReason : "";
        }
    }

    /// <summary>
    /// Records why the application can't start yet, or clears the reason. Returns whether it changed.
    /// </summary>
    internal bool SetWaiting(string reason)
    {
        lock (_gate)
        {
            bool isNew = _waitReason != reason;
            _waitReason = reason;
            return isNew;
        }
    }

    /// <summary>Records the start or end of a maintenance run. The back-off starts over afterwards.</summary>
    internal void SetMaintenance(bool isInMaintenance)
    {
        lock (_gate)
        {
            _isInMaintenance = isInMaintenance;
            _maintainedAt = isInMaintenance ? time.GetTimestamp() : _maintainedAt;
            _failures = Math.Min(_failures, FailoverPolicy.AttemptsPerMachine);
        }
    }

    internal void Passed()
    {
        lock (_gate)
        {
            _healthySince ??= time.GetTimestamp();
            _probeProblem = "";
        }
    }

    /// <param name="problem">The problem, as a clause.</param>
    /// <param name="isDown">Whether the application no longer counts as up.</param>
    internal void ProbeFailed(string problem, bool isDown)
    {
        lock (_gate)
        {
            ForgetOldFailures();
            _probeProblem = problem;
            _healthySince = isDown ? null : _healthySince;
        }
    }

    /// <summary>Records that the application's processes have exited, for any reason.</summary>
    internal void Stopped()
    {
        lock (_gate)
        {
            ForgetOldFailures();
            (_healthySince, _probeProblem) = (null, "");
        }
    }

    /// <summary>Records a failure, and returns the number of consecutive failures.</summary>
    internal int Failed(string reason)
    {
        lock (_gate)
        {
            (_failure, _failedAt) = (reason, time.GetTimestamp());
            _restarts++;
            return ++_failures;
        }
    }

    /// <summary>Adds the application's state to this node's health report.</summary>
    internal NodeVitals Describe(NodeVitals vitals)
    {
        lock (_gate)
        {
            ForgetOldFailures();
            return vitals with
            {
                ProgramState = FindState(),
                ProgramRestarts = _restarts,
                ProgramFailures = _failures,
                ProgramFailedAgo = _failedAt is { } at ? time.GetElapsedTime(at) : null,
                ProgramFailure = _failure,
                ProgramMaintainedAgo = _maintainedAt is { } began ? time.GetElapsedTime(began) : null,
            };
        }
    }

    private ProgramState FindState() =>
        !_isLeader ? ProgramState.Standby
        : _isInMaintenance ? ProgramState.Maintenance
        : _waitReason.Length > 0 ? ProgramState.Waiting
        : _healthySince is not { } since ? (_failures > 0 ? ProgramState.Failing : ProgramState.Starting)
        : _failures > 0 && time.GetElapsedTime(since) < Probation ? ProgramState.Starting
        : ProgramState.Up;

    private void ForgetOldFailures()
    {
        if (
            (_healthySince is { } since && time.GetElapsedTime(since) >= StableAfter)
            || (!_isLeader && _failedAt is { } at && time.GetElapsedTime(at) >= FailureMemory)
        )
        {
            _failures = 0;
        }
    }
}
