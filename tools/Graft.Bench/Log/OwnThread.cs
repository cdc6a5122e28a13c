using Graft.Storage;

namespace Graft.Bench.Log;

/// <summary>Appends on the same thread that writes and syncs.</summary>
internal sealed class OwnThread(WriteAheadLog log, AppendedBatches batches)
{
    /// <summary>Returns the time of each append within the duration, in microseconds.</summary>
    internal List<double> Measure(TimeSpan duration) => Repeated.Measure(duration, Append);

    private void Append()
    {
        LogWrite write = batches.Next();
        while (log.Stage(write) == StageOutcome.BatchFull)
        {
            log.Write();
            log.Flush();
        }

        log.Write();
        FlushToken token = log.Flush();
        if (!token.Covers(write))
        {
            throw new BenchmarkFailedException("A write was acknowledged before it was durable.");
        }
    }
}
