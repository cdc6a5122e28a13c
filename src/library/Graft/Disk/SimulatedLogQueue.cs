using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A log queue whose disk I/O runs as actor turns on the simulated scheduler.</summary>
/// <remarks>
/// Drives the same <see cref="BatchWriter"/> as the thread of a <see cref="LogWriter"/>. Disk latency is simulated by
/// the scheduler's delay in running the turn, or by a configured duration. Writes that arrive meanwhile join the next
/// batch, as in production.
/// </remarks>
internal sealed class SimulatedLogQueue : Actor, ILogQueue, IDeadline
{
    private readonly BatchWriter _writer;
    private readonly DeadlineQueue _deadlines;
    private readonly InlineWriter _borrower;

    // Whether a batch is being fsynced, and whether the simulated fsync latency has elapsed.
    private bool _isFlushing;
    private bool _isFlushed;

    // The time at which the log counts as idle, or Instant.Never while there are writes.
    private Instant _idleAt = Instant.Never;
    private bool _isClosed;

    internal SimulatedLogQueue(
        WriteAheadLog log,
        LogWriterOptions options,
        NodeScheduler scheduler,
        INodeFailure failure,
        DeadlineQueue deadlines
    )
        : base(scheduler, failure)
    {
        (_writer, _deadlines) = (new BatchWriter(log, options, deadlines.Time), deadlines);
        _borrower = new InlineWriter(this);
    }

    /// <summary>The latency of the next fsync and the clock used for the delay.</summary>
    internal (Func<TimeSpan> Time, TimeProvider Clock)? Latency { private get; init; }

    /// <inheritdoc cref="NodeSeams.DiskCalls"/>
    internal Func<long>? DiskCalls { private get; init; }

    public long Flushes => _writer.Flushes;

    Instant IDeadline.QueuedFor { get; set; } = Instant.Never;

    public void Submit(LogWrite write, ILogCompletion completion)
    {
        long calls = DiskCalls?.Invoke() ?? 0;
        _writer.Submit(write, completion);
        Invariant.Check((DiskCalls?.Invoke() ?? 0) == calls);
        if (_isFlushing || !InlineWork.TryAdd((ILongWork)_borrower))
        {
            Schedule();
        }
    }

    public void Dispose()
    {
        if (_isClosed)
        {
            return;
        }

        _isClosed = true;
        if (_isFlushing)
        {
            _writer.Flush();
        }

        _writer.Close();
    }

    void IDeadline.OnDeadline() => Schedule();

    private protected override void RunTurn()
    {
        if (_isClosed || (_isFlushing && !_isFlushed))
        {
            return;
        }

        if (_isFlushing)
        {
            (_isFlushing, _isFlushed) = (false, false);
            EndBatch(isWritten: true);
        }
        else if (_writer.HasWrites)
        {
            bool isWritten = _writer.Write();
            if (isWritten && Latency is { } pace && pace.Time() is var time && time > TimeSpan.Zero)
            {
                _isFlushing = true;
                _ = FlushAfterAsync(time, pace.Clock);
                return;
            }

            EndBatch(isWritten);
        }
        else
        {
            RunIdle();
        }
    }

    private async Task FlushAfterAsync(TimeSpan time, TimeProvider clock)
    {
        await Task.Delay(time, clock, CancellationToken.None);
        _isFlushed = true;
        Schedule();
    }

    private void EndBatch(bool isWritten)
    {
        if (isWritten)
        {
            _writer.Flush();
        }

        _writer.KeepReady();
        _idleAt = Instant.Never;
        Schedule();
    }

    // Do one step of the log's preparation work per turn, so that new writes are handled before the next step.
    private void RunIdle()
    {
        bool isIdle = _deadlines.Now >= _idleAt;
        if (_idleAt != Instant.Never && !isIdle)
        {
            _deadlines.Set(this, _idleAt);
        }
        else if (_writer.Prepare(isIdle))
        {
            _idleAt = Instant.Never;
            Schedule();
        }
        else if (_writer.IdleTime is var time && time != Timeout.InfiniteTimeSpan)
        {
            _idleAt = _deadlines.Now + time;
            _deadlines.Set(this, _idleAt);
        }
        else
        {
            _idleAt = Instant.Never;
        }
    }

    /// <summary>Writes inline on the submitting thread, as <see cref="ThreadLogQueue"/> does.</summary>
    private sealed class InlineWriter(SimulatedLogQueue queue) : ILongWork
    {
        public bool IsUrgent => true;

        public void Execute() => queue.ScheduleInline();

        public void PassOn() => queue.Schedule();
    }
}
