using System.Diagnostics;

namespace Graft.Bench.Log;

/// <summary>Measures the cost of waking a thread that has slept for about as long as an fsync takes.</summary>
internal static class WakeUp
{
    /// <summary>Returns the median time in microseconds from the wake-up call until the woken thread runs.</summary>
    internal static double Measure(TimeSpan duration, double sleepMicroseconds)
    {
        object gate = new();
        long called = 0;
        bool isOver = false;
        var times = new List<double>();
        var thread = new Thread(() =>
        {
            lock (gate)
            {
                while (!isOver)
                {
                    Monitor.Wait(gate);
                    if (called > 0)
                    {
                        times.Add(Stopwatch.GetElapsedTime(called).TotalMicroseconds);
                        called = 0;
                    }
                }
            }
        })
        {
            IsBackground = true,
        };
        thread.Start();
        long end = Stopwatch.GetTimestamp() + (long)(duration.TotalSeconds * Stopwatch.Frequency);
        while (Stopwatch.GetTimestamp() < end)
        {
            long pause = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(pause).TotalMicroseconds < sleepMicroseconds)
            {
                Thread.SpinWait(20);
            }

            lock (gate)
            {
                called = Stopwatch.GetTimestamp();
                Monitor.Pulse(gate);
            }
        }

        lock (gate)
        {
            isOver = true;
            Monitor.Pulse(gate);
        }

        thread.Join();
        return Median.Of(times);
    }
}
