using Graft.Storage;

namespace Graft.Bench.Log;

/// <summary>A caller that blocks its thread until the log's writer thread completes each append.</summary>
internal sealed class BlockingCaller(LogWriter writer, AppendedBatches batches) : ILogCompletion
{
    private readonly object _gate = new();
    private bool _isDone;
    private string? _failure;

    /// <summary>Returns the time of each append within the duration, in microseconds.</summary>
    internal List<double> Measure(TimeSpan duration) => Repeated.Measure(duration, Append);

    void ILogCompletion.Durable(LogWrite write, FlushToken token) => Wake(failure: null);

    void ILogCompletion.NoSpace(LogWrite write) => Wake("The disk is full.");

    void ILogCompletion.Failed(LogWrite write, Exception why) => Wake(why.Message);

    private void Append()
    {
        _isDone = false;
        writer.Submit(batches.Next(), this);
        lock (_gate)
        {
            while (!_isDone)
            {
                Monitor.Wait(_gate);
            }
        }

        if (_failure is not null)
        {
            throw new BenchmarkFailedException(_failure);
        }
    }

    private void Wake(string? failure)
    {
        lock (_gate)
        {
            (_isDone, _failure) = (true, failure);
            Monitor.Pulse(_gate);
        }
    }
}
