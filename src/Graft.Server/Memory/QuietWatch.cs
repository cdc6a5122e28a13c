namespace Graft.Server;

/// <summary>Detects that the process has become idle after a burst of work, from its rate of allocation.</summary>
internal sealed class QuietWatch : IDisposable
{
    private const long QuietBytesMax = 32 << 20;
    private const long BurstBytesMin = 256 << 20;

    // Idle databases close their connections within this time.
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly ITimer _timer;
    private long _allocated;
    private long _burst;

    /// <param name="time">The clock.</param>
    /// <param name="allocated">Returns the bytes that the process has allocated so far.</param>
    /// <param name="quiet">Called once after each burst.</param>
    internal QuietWatch(TimeProvider time, Func<long> allocated, Action quiet) =>
        _timer = time.CreateTimer(_ => Check(allocated(), quiet), state: null, Interval, Interval);

    public void Dispose() => _timer.Dispose();

    private void Check(long allocated, Action quiet)
    {
        long recent = allocated - Interlocked.Exchange(ref _allocated, allocated);
        if (recent > QuietBytesMax)
        {
            _burst += recent;
        }
        else if (_burst >= BurstBytesMin)
        {
            _burst = 0;
            quiet();
        }
    }
}
