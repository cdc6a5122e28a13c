using System.Diagnostics;
using Graft.Bench.Log;
using Graft.Storage;

namespace Graft.Bench.Limits;

/// <summary>Measures the hardware limits between the rounds of the benchmark that is compared with them.</summary>
internal sealed class MachineLimits : IDisposable
{
    // One file per node, all on the same disk.
    private const int Files = 3;

    private readonly TimeSpan _duration;
    private readonly RawLoop[] _files;
    private readonly PingPong _pingPong;
    private readonly byte[] _bytes;
    private readonly List<double> _flush = [];
    private readonly List<double> _flushTogether = [];
    private readonly List<double> _roundTrip = [];
    private readonly List<double> _processor = [];

    /// <param name="directory">A directory on the disk that the nodes use.</param>
    /// <param name="bytes">The entry size.</param>
    /// <param name="duration">The duration of each of the three measurements in a round.</param>
    internal MachineLimits(string directory, int bytes, TimeSpan duration)
    {
        var disk = new FileDisk(directory);
        (_duration, _bytes) = (duration, new byte[bytes]);
        _files = [.. Enumerable.Range(0, Files).Select(each => new RawLoop(disk, $"limit{each}-{bytes}"))];
        _pingPong = new PingPong(bytes);
    }

    /// <summary>The medians so far.</summary>
    internal LimitFigures Figures =>
        new(Median.Of(_flush), Median.Of(_flushTogether), Median.Of(_roundTrip), Median.Of(_processor));

    /// <summary>Measures each limit once.</summary>
    internal void Measure()
    {
        _flush.Add(Median.Of(_files[0].Measure(_bytes, _duration)));
        double[] each = new double[Files];
        Thread[] threads =
        [
            .. _files.Select((file, at) => new Thread(() => each[at] = Median.Of(file.Measure(_bytes, _duration)))),
        ];
        Array.ForEach(threads, static thread => thread.Start());
        Array.ForEach(threads, static thread => thread.Join());
        _flushTogether.Add(Median.Of(each));

        // Nothing else runs in this process meanwhile, so its CPU time belongs to the round trips.
        using var self = Process.GetCurrentProcess();
        TimeSpan before = self.TotalProcessorTime;
        List<double> times = _pingPong.Measure(_duration);
        self.Refresh();
        _processor.Add((self.TotalProcessorTime - before).TotalMicroseconds / times.Count);
        _roundTrip.Add(Median.Of(times));
    }

    public void Dispose()
    {
        Array.ForEach(_files, static file => file.Dispose());
        _pingPong.Dispose();
    }
}
