namespace Graft.Run.Supervisor;

/// <summary>
/// Limits how far heavy writers get ahead of replication, because every commit waits for that backlog while it holds
/// SQLite's lock. After each window of bytes, heavy writers wait for a barrier.
/// </summary>
/// <param name="sendBarrier">Requests a barrier, and returns the number of its decision.</param>
/// <param name="time">The clock.</param>
internal sealed class WritePacer(Func<ulong> sendBarrier, TimeProvider time)
{
    internal const int WindowMin = 512 << 10;
    internal const int WindowMax = 8 << 20;

    /// <summary>A write never waits while its thread and its file have at most this many bytes in the window.</summary>
    internal const int LightBytes = 64 << 10;

    private static readonly TimeSpan Target = TimeSpan.FromMilliseconds(200);

    // Background replication keeps up with writers that need longer than this to fill a window.
    private static readonly TimeSpan Expiry = TimeSpan.FromSeconds(2);

    private readonly Dictionary<int, long> _byThread = [];
    private readonly Dictionary<WrittenFile, long> _byFile = [];
    private long _bytes;
    private long _began;
    private ulong _barrier;

    /// <summary>The number of bytes that the cluster replicates in about 200 ms.</summary>
    internal long Window { get; private set; } = WindowMin;

    /// <summary>Counts a write, or returns false if the write must wait for <see cref="Decide"/>.</summary>
    internal bool TryAdmit(int thread, WrittenFile file, long length)
    {
        if (_bytes > 0 && _bytes < Window && time.GetElapsedTime(_began) > Expiry)
        {
            Reset(WindowMin);
        }

        long ofThread = _byThread.GetValueOrDefault(thread) + length;
        long ofFile = _byFile.GetValueOrDefault(file) + length;
        if (_bytes >= Window)
        {
            _barrier = _barrier == 0 ? sendBarrier() : _barrier;
            if (Math.Max(ofThread, ofFile) > LightBytes)
            {
                return false;
            }
        }

        _began = _bytes == 0 ? time.GetTimestamp() : _began;
        (_byThread[thread], _byFile[file]) = (ofThread, ofFile);
        _bytes += length;
        return true;
    }

    /// <summary>Begins the next window and returns true if a decision is for the pacer's barrier.</summary>
    internal bool Decide(ulong number)
    {
        if (number != _barrier)
        {
            return false;
        }

        double window = _bytes * (Target / time.GetElapsedTime(_began));
        Reset((long)Math.Clamp(window, WindowMin, Math.Min(2 * Window, WindowMax)));
        return true;
    }

    private void Reset(long window)
    {
        (Window, _bytes, _barrier) = (window, 0, 0);
        _byThread.Clear();
        _byFile.Clear();
    }
}
