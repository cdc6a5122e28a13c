using Graft.Storage;

namespace Graft.Bench.Log;

/// <summary>
/// A minimal log that only writes and syncs as many bytes as Graft's log and notifies the waiters. It is the
/// performance bound for any log with the same two threads and the same appenders on this machine.
/// </summary>
internal sealed class IdealWriter : IDisposable
{
    private readonly RawLoop _loop;
    private readonly byte[] _bytes = new byte[8 << 20];
    private readonly object _gate = new();
    private readonly object _notifyGate = new();
    private readonly Thread _writer;
    private readonly Thread _notifier;
    private List<(LogWrite Write, ILogCompletion Completion)> _queue = [];
    private List<(LogWrite Write, ILogCompletion Completion)> _batch = [];
    private List<(LogWrite Write, ILogCompletion Completion)> _durable = [];
    private List<(LogWrite Write, ILogCompletion Completion)> _notifying = [];
    private bool _isStopping;
    private bool _isOver;

    internal IdealWriter(RawLoop loop)
    {
        _loop = loop;
        _writer = new Thread(Write) { IsBackground = true, Name = "ideal" };
        _notifier = new Thread(Notify) { IsBackground = true, Name = "ideal-teller" };
        _writer.Start();
        _notifier.Start();
    }

    /// <summary>The average size of a write on disk.</summary>
    internal double BytesPerEntry { get; set; } = 1;

    internal long Flushes { get; private set; }

    internal long Bytes { get; private set; }

    internal void Submit(LogWrite write, ILogCompletion completion)
    {
        lock (_gate)
        {
            _queue.Add((write, completion));
            Monitor.Pulse(_gate);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        _writer.Join();
        _notifier.Join();
    }

    private void Write()
    {
        while (true)
        {
            lock (_gate)
            {
                while (_queue.Count == 0 && !_isStopping)
                {
                    Monitor.Wait(_gate);
                }

                if (_queue.Count == 0)
                {
                    break;
                }

                (_queue, _batch) = (_batch, _queue);
            }

            int bytes = (int)Math.Min(_bytes.Length, _batch.Count * BytesPerEntry);
            _loop.Append(_bytes.AsSpan(0, bytes));
            Flushes++;
            Bytes += bytes;
            lock (_notifyGate)
            {
                _durable.AddRange(_batch);
                Monitor.Pulse(_notifyGate);
            }

            _batch.Clear();
        }

        lock (_notifyGate)
        {
            _isOver = true;
            Monitor.Pulse(_notifyGate);
        }
    }

    private void Notify()
    {
        while (true)
        {
            lock (_notifyGate)
            {
                while (_durable.Count == 0 && !_isOver)
                {
                    Monitor.Wait(_notifyGate);
                }

                if (_durable.Count == 0)
                {
                    return;
                }

                (_durable, _notifying) = (_notifying, _durable);
            }

            foreach ((LogWrite write, ILogCompletion completion) in _notifying)
            {
                completion.Durable(write, default);
            }

            _notifying.Clear();
        }
    }
}
