using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// A log queue that does disk I/O on a dedicated thread, or inline if no other work is waiting for the submitting
/// thread.
/// </summary>
internal sealed class ThreadLogQueue(WriteAheadLog log, LogWriterOptions options) : ILogQueue, ILongWork
{
    private readonly LogWriter _writer = new(log, options);

    public long Flushes => _writer.Flushes;

    public void Submit(LogWrite write, ILogCompletion completion)
    {
        _writer.Enqueue(write, completion);
        if (_writer.IsIdle && !InlineWork.TryAdd((ILongWork)this))
        {
            _writer.Wake();
        }
    }

    bool ILongWork.IsUrgent => true;

    void IThreadPoolWorkItem.Execute()
    {
        if (!_writer.TryWrite())
        {
            _writer.Wake();
        }
    }

    void ILongWork.PassOn() => _writer.Wake();

    public void Dispose() => _writer.Dispose();
}
