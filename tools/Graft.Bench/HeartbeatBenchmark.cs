using System.Diagnostics;

namespace Graft.Bench;

/// <summary>Measures a heartbeat round, both for the leader alone and with every follower responding.</summary>
internal sealed class HeartbeatBenchmark
{
    // A leader steps down after an election timeout (ten intervals) without responses, so a full round must come
    // sooner.
    private const int UnheardRounds = 8;

    private readonly MemoryCluster _cluster;

    internal HeartbeatBenchmark(int followers) => _cluster = new MemoryCluster(followers + 1);

    /// <summary>Measures the leader's part of a round: one message to each follower.</summary>
    internal Sample MeasureLeader(TimeSpan duration)
    {
        ulong rounds = 0;
        long allocated = 0;
        TimeSpan inside = TimeSpan.Zero;

        // The core alternates between two buffers, and both must grow to a round's size before measuring.
        RunUnheard();
        while (inside < duration)
        {
            RunFull();
            long before = GC.GetAllocatedBytesForCurrentThread();
            long start = Stopwatch.GetTimestamp();
            RunUnheard();
            inside += Stopwatch.GetElapsedTime(start);
            allocated += GC.GetAllocatedBytesForCurrentThread() - before;
            rounds += UnheardRounds;
        }

        return new Sample(inside.TotalNanoseconds / rounds, (double)allocated / rounds);
    }

    /// <summary>Measures a full round, in which the followers respond and the leader processes the responses.</summary>
    internal Sample MeasureFull(TimeSpan duration)
    {
        ulong rounds = 0;
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        long start = Stopwatch.GetTimestamp();
        TimeSpan elapsed;
        do
        {
            RunFull();
            rounds++;
            elapsed = Stopwatch.GetElapsedTime(start);
        } while (elapsed < duration);
        allocated = GC.GetAllocatedBytesForCurrentThread() - allocated;
        return new Sample(elapsed.TotalNanoseconds / rounds, (double)allocated / rounds);
    }

    private void RunUnheard()
    {
        for (int i = 0; i < UnheardRounds; i++)
        {
            _cluster.AdvanceBy(MemoryCluster.HeartbeatInterval);
            _cluster.RunLeaderUnheard();
        }
    }

    private void RunFull()
    {
        _cluster.AdvanceBy(MemoryCluster.HeartbeatInterval);
        _cluster.RunTurn();
    }
}
