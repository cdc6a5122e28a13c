using System.Diagnostics;

namespace Graft.Bench.Transactions;

/// <summary>Signals to a load's clients when they are being measured and when to stop. Thread-safe.</summary>
/// <param name="commitsPerClient">If set, the whole load is measured, and this count ends it instead of a time.</param>
internal sealed class LoadWindow(int? commitsPerClient)
{
    private volatile bool _isMeasured = commitsPerClient is not null;
    private volatile bool _isOver;

    internal bool IsMeasured => _isMeasured;

    /// <summary>The servers' CPU time during the measurement.</summary>
    internal TimeSpan ProcessorTime { get; private set; }

    /// <summary>Whether a client that has committed this many times must stop.</summary>
    internal bool IsOver(int commits) => _isOver || commits >= commitsPerClient;

    /// <summary>Warms up a load, measures it and stops it.</summary>
    /// <param name="load">The load, which must complete once <see cref="IsOver"/> is true.</param>
    /// <param name="seconds">The measurement time.</param>
    /// <param name="cancellation">Stops the load early.</param>
    /// <param name="processorTime">Returns the servers' CPU time so far.</param>
    /// <returns>The actual measurement time in seconds.</returns>
    internal async Task<double> RunAsync(
        Task load,
        double seconds,
        CancellationToken cancellation,
        Func<TimeSpan>? processorTime = null
    )
    {
        try
        {
            if (commitsPerClient is null)
            {
                await Task.Delay(TimeSpan.FromSeconds(Math.Clamp(seconds / 3, 0.1, 2)), cancellation);
            }

            TimeSpan taken = processorTime?.Invoke() ?? default;
            long start = Stopwatch.GetTimestamp();
            _isMeasured = true;
            await (
                commitsPerClient is null
                    ? Task.Delay(TimeSpan.FromSeconds(seconds), cancellation)
                    : load.WaitAsync(cancellation)
            );
            _isMeasured = false;
            ProcessorTime = (processorTime?.Invoke() ?? default) - taken;
            return Stopwatch.GetElapsedTime(start).TotalSeconds;
        }
        finally
        {
            _isOver = true;
            await load;
        }
    }
}
