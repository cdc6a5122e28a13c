using System.Runtime.InteropServices;

namespace Graft.Storage;

/// <summary>
/// Implements group commit for a log: queues writes, stages the waiting ones into one batch, flushes the batch, and
/// reports each write's completion.
/// </summary>
/// <remarks>
/// <para>
/// This class has no thread and never waits for work. A driver calls <see cref="Write"/>, <see cref="Flush"/>,
/// <see cref="KeepReady"/> and <see cref="Prepare"/>, one at a time. In production, the driver is the thread of a
/// <see cref="LogWriter"/>. In simulation, the driver is a simulated process, so the simulator exercises the production
/// writer.
/// </para>
/// <para>
/// Writes are never delayed to fill a batch. A lone write is written immediately, and later ones accumulate during the
/// fsync, so batches grow only with load. A write submitted during an fsync is staged into the next batch on the
/// caller's thread, so that the batch is ready as soon as the disk is free.
/// </para>
/// </remarks>
internal sealed class BatchWriter
{
    // The bytes of spare segment preallocated between batches for each byte written, so that a spare is ready before it
    // is needed.
    private const int PreparedPerByte = 2;
    private const int PreparedStep = 1 << 20;

    // The number of completions that can run inline in the 30 µs needed to wake the notifier thread. A completion that
    // wakes a thread itself takes up to 1 µs.
    private const int InlineCompletionsMax = 32;

    // Within LogWriterOptions.Tell, a completion only queues its work on this thread, so more of them can run inline.
    private const int WrappedCompletionsMax = 256;

    // The number of completions from which running their work together is worth delaying the next fsync.
    private const int WrappedCompletionsMin = 4;

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(1);

    private readonly WriteAheadLog _log;
    private readonly LogWriterOptions _options;
    private readonly TimeProvider _time;
    private readonly CompletionNotifier? _notifier;
    private readonly Lock _gate = new();
    private readonly RefusedWrites _refused = new();
    private readonly Action _notifyDurable;

    // Both lists are in submission order. _queue holds new writes and _taken holds dequeued writes. The first _staged
    // items of _taken are in the next batch.
    private readonly List<(LogWrite Write, ILogCompletion Completion)> _queue = [];
    private readonly List<(LogWrite Write, ILogCompletion Completion)> _taken = [];
    private int _staged;

    // Writes in the batch being flushed, and durable writes whose completions haven't run yet.
    private List<(LogWrite Write, ILogCompletion Completion)> _inFlight = [];
    private List<(LogWrite Write, ILogCompletion Completion)> _durable = [];
    private FlushToken _token;
    private long _begun;
    private long _bytesBefore;

    // While the driver flushes and runs completions, the holder of this lock owns the next batch and _taken.
    private readonly Lock _stagingLock = new();
    private volatile bool _isOpenToOthers;
    private bool _takesOthers;

    private bool _isStopped;
    private long _toPrepare;
    private long _lastSpaceCheck;
    private bool _hasTriedMark;
    private bool _hasFailed;

    /// <summary>Creates a writer for a log.</summary>
    /// <param name="log">The log. From now on, only this writer may modify it; others may still read.</param>
    /// <param name="options">The writer's options.</param>
    /// <param name="time">The clock used to recheck a full disk.</param>
    public BatchWriter(WriteAheadLog log, LogWriterOptions options, TimeProvider time)
        : this(log, options, time, notifier: null) { }

    internal BatchWriter(WriteAheadLog log, LogWriterOptions options, TimeProvider time, CompletionNotifier? notifier)
    {
        ArgumentNullException.ThrowIfNull(log);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(time);
        (_log, _options, _time, _notifier) = (log, options, time, notifier);
        _lastSpaceCheck = time.GetTimestamp();
        _notifyDurable = () => NotifyDurable(WrappedCompletionsMax);
    }

    /// <summary>
    /// The number of fsyncs performed for writes, excluding those for maintenance and for the empty batches of
    /// <see cref="WriteAheadLog.StageMark()"/>.
    /// </summary>
    public long Flushes { get; private set; }

    /// <summary>The number of bytes that those fsyncs made durable.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether <see cref="Write"/> has work to do. Driver only.</summary>
    public bool HasWrites
    {
        get
        {
            if (_taken.Count > 0)
            {
                return true;
            }

            lock (_gate)
            {
                return _queue.Count > 0;
            }
        }
    }

    /// <summary>Whether <see cref="KeepReady"/> has substantial work to do. Driver only.</summary>
    public bool WantsPreparation => _toPrepare >= PreparedStep;

    /// <summary>
    /// How long the log should be idle before <see cref="Prepare"/> is called in idle mode; infinite if no idle work is
    /// pending. Driver only.
    /// </summary>
    public TimeSpan IdleTime =>
        _log.Failure is not null ? Timeout.InfiniteTimeSpan
        : _log.WantsMark && !_hasTriedMark ? _options.IdleMark
        : _log.WantsRoom ? Recheck
        : Timeout.InfiniteTimeSpan;

    /// <summary>Submits a write. Thread-safe. The writer owns the object until its completion is called.</summary>
    /// <param name="write">The write. Writes of one group are processed in submission order.</param>
    /// <param name="completion">Called exactly once with the outcome, even if the log has failed.</param>
    /// <exception cref="ObjectDisposedException">
    /// The writer has been stopped. The write was not accepted, and the completion won't be called.
    /// </exception>
    public void Submit(LogWrite write, ILogCompletion completion)
    {
        ArgumentNullException.ThrowIfNull(write);
        ArgumentNullException.ThrowIfNull(completion);

        // Verify the checksums on the caller's thread, in parallel with the running fsync, because verifying on the
        // driver's thread would delay all writes. The driver rechecks and reports any failure.
        write.VerifyChecksums();
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isStopped, this);
            _queue.Add((write, completion));
        }

        if (_isOpenToOthers)
        {
            StageConcurrently();
        }
    }

    /// <summary>Stages the waiting writes and writes them as one batch. Rejected writes are completed here.</summary>
    /// <returns>
    /// Whether <see cref="Flush"/> must be called next. Until then, only <see cref="Submit"/> may be called.
    /// </returns>
    public bool Write()
    {
        try
        {
            TakeQueue();
            while (_staged < _taken.Count && Stage(_taken[_staged].Write, _taken[_staged].Completion))
            {
                _staged++;
            }

            TakeStaged();
            if (!_log.HasStaged)
            {
                _inFlight.Clear();
                return false;
            }

            _toPrepare += (long)_log.StagedBytes * PreparedPerByte;
            _bytesBefore = _log.WrittenBytes;
            _options.Watch?.Expect(_log.StagedBytes);
            _begun = _options.Watch?.Begin() ?? 0;
            _hasTriedMark = false;
            _log.Write();
        }
        catch (StorageFailedException failure)
        {
            FailAll(failure);
            return false;
        }

        // Don't let other threads stage if maintenance is due, because entries can be moved only while nothing is
        // staged.
        _takesOthers = _toPrepare < PreparedStep || !_log.WantsTidying;
        _isOpenToOthers = _takesOthers;

        // Complete the previous batch now, because Flush will block this thread.
        if (_durable.Count >= WrappedCompletionsMin && _options.Tell is { } tell)
        {
            // The wrapper may run the groups' turns, which must not count as disk latency.
            long paused = _options.Watch?.Begin() ?? 0;
            tell(_notifyDurable);
            _begun += (_options.Watch?.Begin() ?? 0) - paused;
        }
        else
        {
            NotifyDurable();
        }

        return true;
    }

    /// <summary>
    /// Makes the batch written by <see cref="Write"/> durable. Blocks during the fsync. The batch's writes are
    /// completed now or, if the next batch is already staged, by the next <see cref="Write"/> at the latest.
    /// </summary>
    public void Flush()
    {
        try
        {
            _token = _log.Flush();
        }
        catch (StorageFailedException failure)
        {
            CloseToOthers();
            FailAll(failure);
            return;
        }

        CloseToOthers();
        Flushes++;
        Bytes += _log.WrittenBytes - _bytesBefore;
        _options.Watch?.End(_begun, _log.WrittenBytes - _bytesBefore, _inFlight.Count, CountEntries());
        (_inFlight, _durable) = (_durable, _inFlight);
        if (_staged == 0)
        {
            // Nothing is staged, so run the completions now. Only the writes that they trigger can keep the disk busy.
            _isOpenToOthers = _takesOthers;
            if (_options.Tell is { } tell)
            {
                tell(_notifyDurable);
            }
            else
            {
                NotifyDurable();
            }

            CloseToOthers();
        }
    }

    /// <summary>
    /// Performs maintenance for a log that is never idle, and periodically checks whether a full disk has space again.
    /// Call after each batch.
    /// </summary>
    public void KeepReady()
    {
        while (_log.IsOnLastReserve && Prepare(isIdle: false))
        {
            // Until the previous segment is freed, votes can use only the rest of this one, and no-ops are rejected.
        }

        if (_log.WantsRoom && _time.GetElapsedTime(_lastSpaceCheck) > Recheck)
        {
            _lastSpaceCheck = _time.GetTimestamp();
            _toPrepare = Math.Max(_toPrepare, PreparedStep);
        }

        if (_toPrepare >= PreparedStep)
        {
            NotifyDurable();
        }

        for (; _toPrepare >= PreparedStep; _toPrepare -= PreparedStep)
        {
            if (!Prepare(isIdle: false))
            {
                _toPrepare = 0;
                return;
            }

            _options.Watch?.Stepped?.Invoke();
        }
    }

    /// <summary>
    /// Performs one small step of background work. While there is nothing to write, call this method repeatedly until
    /// it returns false.
    /// </summary>
    /// <param name="isIdle">
    /// Whether there have been no writes for <see cref="IdleTime"/>, in which case a mark
    /// (<see cref="WriteAheadLog.StageMark()"/>) is written after the last batch.
    /// </param>
    /// <returns>Whether more background work remains.</returns>
    public bool Prepare(bool isIdle)
    {
        if (_log.Failure is not null)
        {
            return false;
        }

        try
        {
            if (_log.Maintain())
            {
                return true;
            }

            if (isIdle && _log.WantsMark)
            {
                _hasTriedMark = true;
                if (_log.StageMark())
                {
                    _log.Write();
                    _log.Flush();
                }
            }
        }
        catch (StorageFailedException failure)
        {
            NotifyFailed(failure);
        }

        return false;
    }

    /// <summary>Stops accepting writes. Thread-safe.</summary>
    /// <returns>False if the writer was already stopped.</returns>
    public bool Stop()
    {
        lock (_gate)
        {
            bool isFirst = !_isStopped;
            _isStopped = true;
            return isFirst;
        }
    }

    /// <summary>
    /// Writes everything submitted and marks the log as cleanly shut down. If the log has failed, the pending writes
    /// complete with that failure.
    /// </summary>
    public void Close()
    {
        Stop();
        while (HasWrites)
        {
            if (Write())
            {
                Flush();
            }
        }

        try
        {
            _log.Close();
        }
        catch (StorageFailedException failure)
        {
            NotifyFailed(failure);
        }
    }

    private void TakeStaged()
    {
        _inFlight.AddRange(CollectionsMarshal.AsSpan(_taken)[.._staged]);
        _taken.RemoveRange(0, _staged);
        _staged = 0;
    }

    private void TakeQueue()
    {
        lock (_gate)
        {
            _taken.AddRange(_queue);
            _queue.Clear();
        }
    }

    // Returns false if the batch is full before the whole write is staged.
    private bool Stage(LogWrite write, ILogCompletion completion)
    {
        if (_refused.MustWait(write))
        {
            Drop();
            completion.NoSpace(write);
            return true;
        }

        try
        {
            switch (_log.Stage(write))
            {
                case StageOutcome.BatchFull:
                    return false;
                case StageOutcome.NoSpace:
                    Drop();
                    _refused.Note(write);
                    completion.NoSpace(write);
                    return true;
                default:
                    return true;
            }
        }
        catch (Exception exception) when (exception is ArgumentException or StorageRefusedException)
        {
            Drop();
            completion.Failed(write, exception);
            return true;
        }
    }

    // Clears the slot of a write that has already been completed, so that it isn't completed again after the flush.
    private void Drop() => _taken[_staged] = default;

    // Runs on the thread that called Submit. Drains the queue only once, so that the caller is guaranteed to return.
    private void StageConcurrently()
    {
        if (!_stagingLock.TryEnter())
        {
            return;
        }

        try
        {
            if (_isOpenToOthers && _refused.IsEmpty)
            {
                TakeQueue();
                while (
                    _isOpenToOthers
                    && _staged < _taken.Count
                    && _log.StageInMemory(_taken[_staged].Write) == StageOutcome.Staged
                )
                {
                    _staged++;
                }
            }
        }
        catch (Exception exception)
            when (exception is ArgumentException or StorageRefusedException or StorageFailedException)
        {
            // Leave the write in place. The driver stages this write next, and reports the same error.
        }
        finally
        {
            _stagingLock.Exit();
        }
    }

    // Once this returns, only the driver accesses the next batch.
    private void CloseToOthers()
    {
        _isOpenToOthers = false;
        _stagingLock.Enter();
        _stagingLock.Exit();
    }

    // Runs the completions of durable writes. Follow-up writes from the first ones join the next batch while the rest
    // are being notified.
    private void NotifyDurable(int inlineMax = InlineCompletionsMax)
    {
        ReadOnlySpan<(LogWrite Write, ILogCompletion Completion)> durable = CollectionsMarshal.AsSpan(_durable);
        int atOnce =
            _notifier is null ? durable.Length
            : _notifier.IsIdle ? Math.Min(durable.Length, inlineMax)
            : 0;
        foreach ((LogWrite write, ILogCompletion completion) in durable[..atOnce])
        {
            completion?.Durable(write, _token);
        }

        // Pass the remaining completions to the notifier thread only now, to preserve order: one group may have writes
        // in both parts.
        if (atOnce < durable.Length)
        {
            _notifier!.Notify(durable[atOnce..], _token);
        }

        _durable.Clear();
    }

    // Must run before the completions, after which the writes may be reused.
    private int CountEntries()
    {
        int entries = 0;
        foreach ((LogWrite? write, ILogCompletion _) in _inFlight)
        {
            entries += write?.Count ?? 0;
        }

        return entries;
    }

    private void FailAll(StorageFailedException failure)
    {
        NotifyDurable();
        _notifier?.Drain();
        _inFlight.AddRange(_taken);
        _taken.Clear();
        _staged = 0;
        foreach ((LogWrite write, ILogCompletion completion) in _inFlight)
        {
            completion?.Failed(write, failure);
        }

        _inFlight.Clear();
        NotifyFailed(failure);
    }

    private void NotifyFailed(StorageFailedException failure)
    {
        if (!_hasFailed)
        {
            _hasFailed = true;
            _options.OnFailed?.Invoke(failure);
        }
    }
}
