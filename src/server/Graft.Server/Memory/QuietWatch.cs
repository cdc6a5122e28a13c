namespace Graft.Server;

/// <summary>Detects that the process is idle, and that earlier work has left memory to return.</summary>
internal sealed class QuietWatch : IDisposable
{
    private const long QuietBytesMax = 32 << 20;

    // Even an idle node allocates for each database, in its health checks and in every scrape of its metrics.
    private const long QuietBytesPerDatabase = 128 << 10;

    private const long BurstBytesMin = 256 << 20;

    // Work that is too slow to count as a burst leaves garbage too.
    private const long GrowthBytesMin = 128 << 20;

    // Idle databases close their connections within this time.
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly ITimer _timer;
    private readonly Func<Sample> _measure;
    private long _allocated;
    private long _burst;
    private long _leastResident;

    /// <param name="time">The clock.</param>
    /// <param name="measure">Measures the process.</param>
    /// <param name="quiet">Called once after each burst, and after the process has grown.</param>
    internal QuietWatch(TimeProvider time, Func<Sample> measure, Action quiet)
    {
        (_measure, _leastResident) = (measure, measure().ResidentBytes);
        _timer = time.CreateTimer(_ => Check(quiet), state: null, Interval, Interval);
    }

    public void Dispose() => _timer.Dispose();

    private void Check(Action quiet)
    {
        (long allocated, long resident, int databases, bool isStarved) = _measure();
        long recent = allocated - Interlocked.Exchange(ref _allocated, allocated);
        _leastResident = Math.Min(_leastResident, resident);

        // A starved process allocates slowly even under load, and would take long for a collection.
        if (isStarved || recent > QuietBytesMax + (databases * QuietBytesPerDatabase))
        {
            _burst += recent;
        }
        else if (_burst >= BurstBytesMin || resident - _leastResident >= GrowthBytesMin)
        {
            quiet();
            (_burst, _leastResident) = (0, _measure().ResidentBytes);
        }
    }

    /// <param name="AllocatedBytes">What the process has allocated so far.</param>
    /// <param name="ResidentBytes">Its working set.</param>
    /// <param name="Databases">The number of named databases.</param>
    /// <param name="IsStarved">Whether its threads have had to wait long for a CPU.</param>
    internal readonly record struct Sample(
        long AllocatedBytes,
        long ResidentBytes,
        int Databases,
        bool IsStarved = false
    );
}
