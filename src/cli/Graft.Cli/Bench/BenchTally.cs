namespace Graft.Cli;

/// <summary>Counts benchmark calls by outcome: succeeded, rejected or unknown. Thread-safe.</summary>
internal sealed class BenchTally
{
    private long _done;
    private long _written;
    private long _rejected;
    private long _unknown;

    internal long Done => Interlocked.Read(ref _done);

    /// <summary>The number of acknowledged writes.</summary>
    internal long Written => Interlocked.Read(ref _written);

    /// <summary>The number of calls that did not take effect and never will.</summary>
    internal long Rejected => Interlocked.Read(ref _rejected);

    /// <summary>The number of writes whose outcome is unknown, plus any calls that Ctrl+C canceled.</summary>
    internal long Unknown => Interlocked.Read(ref _unknown);

    /// <summary>The most recent failure, if any.</summary>
    internal Exception? LastFailure { get; private set; }

    internal Histogram Latency { get; } = new();

    internal void Succeed(TimeSpan took, bool isWrite)
    {
        Latency.Add(took);
        Interlocked.Increment(ref _done);
        if (isWrite)
        {
            Interlocked.Increment(ref _written);
        }
    }

    internal void Fail(Exception exception)
    {
        LastFailure = exception;
        if (exception is UnknownOutcomeException)
        {
            Interlocked.Increment(ref _unknown);
        }
        else
        {
            Interlocked.Increment(ref _rejected);
        }
    }
}
