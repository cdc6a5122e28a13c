using System.Globalization;

namespace Graft.Run;

/// <summary>Probes one run of the application, and decides when the application is unhealthy.</summary>
/// <param name="health">Receives the result of each probe.</param>
/// <param name="probe">Returns null if the application is healthy, and otherwise the problem as a clause.</param>
/// <param name="grace">
/// How long the first success may take. Null without <c>--health</c>: probing then ends with the first success, and
/// the application is never declared unhealthy, so that a long migration at startup isn't killed unasked.
/// </param>
/// <param name="time">The clock.</param>
internal sealed class HealthMonitor(
    ProgramHealth health,
    Func<CancellationToken, Task<string?>> probe,
    TimeSpan? grace,
    TimeProvider time
)
{
    internal const int FailedProbesMax = 5;

    // A failed probe doesn't count if Graft has delayed the application for this share of the time since the last one.
    private const double DelayedShareMin = 0.2;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StartupInterval = TimeSpan.FromMilliseconds(250);

    // Limited, because some applications pass their check only after a user has completed a setup page.
    private static readonly TimeSpan WarmUpMax = TimeSpan.FromSeconds(15);

    // Limited, because a background writer on a slow link could otherwise hide a broken application forever.
    private static readonly TimeSpan ExcusedMax = TimeSpan.FromMinutes(30);

    private long _passedAt = time.GetTimestamp();
    private long _judgedAt = time.GetTimestamp();
    private TimeSpan _excused;
    private volatile bool _hasPassed;
    private int _failedProbes;

    /// <summary>Failed probes don't count without a quorum, because writes are blocked on every machine.</summary>
    internal Func<bool> HasQuorum { get; init; } = static () => true;

    /// <summary>The application's waits for replication, which a restart or a failover wouldn't shorten.</summary>
    internal ApplicationDelays? Delays { get; init; }

    /// <summary>
    /// Whether a <c>graft exec</c> command is running. A migration may lock the application out of its database, and a
    /// restart would kill the migration, so the grace period applies.
    /// </summary>
    internal Func<bool> HasCommands { get; init; } = static () => false;

    /// <summary>
    /// Whether clients should wait for the first successful check. An application such as Ghost opens its port early,
    /// and responds with status 503 until it has started. Thread-safe.
    /// </summary>
    internal bool IsWarmingUp =>
        grace is not null && time.GetElapsedTime(Volatile.Read(ref _passedAt)) < WarmUpMax && !_hasPassed;

    /// <summary>Returns why the application is unhealthy, or null if canceled or if probing is complete.</summary>
    /// <param name="started">Completes when the application's process starts.</param>
    /// <param name="cancellation">Ends the probing.</param>
    internal async Task<string?> RunAsync(Task started, CancellationToken cancellation)
    {
        try
        {
            await started.WaitAsync(cancellation);
            _passedAt = _judgedAt = time.GetTimestamp();
            while (true)
            {
                string? problem = await probe(cancellation);
                cancellation.ThrowIfCancellationRequested();
                string? verdict = Judge(problem);
                if (verdict is not null || (grace is null && _hasPassed))
                {
                    return verdict;
                }

                await Task.Delay(_hasPassed ? Interval : StartupInterval, time, cancellation);
            }
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Records the result of a probe. Returns why the application is now unhealthy, or null.</summary>
    internal string? Judge(string? problem)
    {
        TimeSpan interval = time.GetElapsedTime(_judgedAt);
        _judgedAt = time.GetTimestamp();
        bool isDelayed = Delays?.Take() > interval * DelayedShareMin;
        if (problem is null)
        {
            (_hasPassed, _passedAt, _failedProbes, _excused) = (true, _judgedAt, 0, TimeSpan.Zero);
            health.Passed();
            return null;
        }

        if (!HasQuorum())
        {
            _failedProbes = 0;
            return null;
        }

        if (isDelayed && _excused < ExcusedMax)
        {
            _excused += interval;
            return null;
        }

        // A single failed probe doesn't make a running application count as down.
        _failedProbes++;
        health.ProbeFailed(problem, isDown: _failedProbes >= FailedProbesMax);
        bool isOverdue = time.GetElapsedTime(_passedAt) - _excused >= grace;
        if (!_hasPassed)
        {
            return isOverdue
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"The application did not pass its health check within {grace!.Value.TotalSeconds} s: {problem}. "
                        + $"If it needs longer to start, raise --health-grace."
                )
                : null;
        }

        return _failedProbes >= FailedProbesMax && (isOverdue || !HasCommands())
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"The health check failed {_failedProbes} times in a row: {problem}."
            )
            : null;
    }
}
