using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Triggers garbage collections after large responses, to free their memory for reuse and return it to the OS.
/// </summary>
/// <remarks>
/// The runtime collects only after enough new allocation. After a burst of large responses, their memory would stay
/// allocated for as long as the load stays low.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="collect">
/// Runs a collection. The argument is whether to return all free memory to the OS, which pauses all threads briefly.
/// </param>
/// <param name="used">Returns the bytes in use at the last collection.</param>
internal sealed class GcTrigger(TimeProvider time, Action<bool> collect, Func<long> used) : IDisposable
{
    private const long CollectedAt = 256 << 20;
    private const long ReturnedAt = 32 << 20;

    /// <summary>
    /// The largest heap for a blocking collection. With a larger heap, the pause could trigger a leader election.
    /// </summary>
    internal const long BlockingBytesMax = 512 << 20;

    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private ITimer? _timer;
    private long _uncollected;
    private long _unreturned;
    private bool _isCounted;

    /// <summary>Creates an instance that uses this process's garbage collector.</summary>
    internal GcTrigger(TimeProvider time)
        : this(time, Collect, UsedBytes) => NativeHeap.ReturnLongValues();

    public void Dispose()
    {
        lock (_gate)
        {
            _timer?.Dispose();
        }
    }

    /// <summary>Records that a response was sent and this many bytes are now garbage.</summary>
    internal void Record(long bytes)
    {
        lock (_gate)
        {
            _unreturned += bytes;
            _uncollected += bytes;
            _isCounted = false;
            if (_unreturned >= ReturnedAt)
            {
                _timer ??= time.CreateTimer(_ => Return(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                _timer.Change(Quiet, Timeout.InfiniteTimeSpan);
            }

            if (_uncollected < CollectedAt)
            {
                return;
            }

            _uncollected = 0;
        }

        collect(false);
    }

    /// <summary>Also returns memory after a burst of other work, when the pause delays few requests.</summary>
    /// <param name="countDatabases">Counts the named databases. A node without any needs no such pause.</param>
    internal QuietWatch ReturnWhenQuiet(Func<int> countDatabases) =>
        new(
            time,
            () => new(GC.GetTotalAllocatedBytes(), Environment.WorkingSet, countDatabases(), CpuStarvation.IsRecent),
            () =>
            {
                if (countDatabases() > 0)
                {
                    // A large heap needs two collections, which the timer of large responses runs.
                    Record(ReturnedAt);
                }
            }
        );

    private void Return()
    {
        bool isSmall = used() <= BlockingBytesMax;
        lock (_gate)
        {
            (_uncollected, _unreturned) = (0, 0);
            if (!isSmall && !_isCounted)
            {
                // Most of the heap may be garbage. Run a background collection to find out, then check again.
                _isCounted = true;
                _timer?.Change(Quiet, Timeout.InfiniteTimeSpan);
            }
        }

        collect(isSmall);
        NativeHeap.Return();
    }

    // Excludes fragmentation, since that is the memory to be returned.
    private static long UsedBytes()
    {
        GCMemoryInfo last = GC.GetGCMemoryInfo(GCKind.Any);
        return last.HeapSizeBytes - last.FragmentedBytes;
    }

    private static void Collect(bool returnsAll) =>
        GC.Collect(
            GC.MaxGeneration,
            returnsAll ? GCCollectionMode.Aggressive : GCCollectionMode.Forced,
            blocking: returnsAll,
            compacting: returnsAll
        );
}
