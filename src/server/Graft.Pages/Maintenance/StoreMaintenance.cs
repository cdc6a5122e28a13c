#pragma warning disable RS0030 // This class uses threads and the real clock. Simulations run inline, without either.

using Graft.Storage;

namespace Graft.Pages;

/// <summary>Runs flushes, folds and scrubbing on a background thread, or inline. Thread-safe.</summary>
internal sealed class StoreMaintenance : IDisposable
{
    // Releasing a pin wakes nobody, to stay cheap, so the store looks for work at this interval.
    private const int TickMilliseconds = 1000;

    // The interval for a store that is one of many, while it has nothing to fold or scrub.
    private const int IdleTickMilliseconds = 30_000;
    private const long ScrubPauseMilliseconds = 60 * 60 * 1000;

    private readonly StoreParts _parts;
    private readonly Folder _folder;
    private readonly ForeignWrites _foreignWrites;
    private readonly Lock _folding = new();
    private readonly object _signal = new();
    private readonly MaintenanceThreads _threads;
    private readonly Timer? _timer;
    private long _scrubAt;
    private bool _hasScrubTurn;
    private bool _isQueued;
    private volatile bool _isRunning;
    private bool _isSignaled;
    private bool _isFlushDue;
    private bool _isSpaceShort;
    private bool _isFoldDue;
    private bool _cancelsPins;
    private bool _isScrubDue;

    internal StoreMaintenance(StoreParts parts)
    {
        (_parts, _folder, Scrubber) = (parts, new Folder(parts), new Scrubber(parts.Versions));
        _foreignWrites = new ForeignWrites(parts);
        _threads = parts.Options.Shared?.Threads ?? new MaintenanceThreads();
        if (parts.Options.Inline)
        {
            return;
        }

        _scrubAt =
            parts.Options.ScrubBytesPerSecond > 0 ? Environment.TickCount64 + ScrubPauseMilliseconds : long.MaxValue;
        using (ExecutionContext.SuppressFlow())
        {
            _timer = new Timer(_ => Signal());
        }

        _timer.Change(IdleInterval, Timeout.Infinite);
    }

    internal Scrubber Scrubber { get; }

    /// <summary>Whether the store occupies a background thread. Thread-safe.</summary>
    internal bool HasThread => _isRunning;

    private int IdleInterval => _parts.Options.Shared is null ? TickMilliseconds : IdleTickMilliseconds;

    /// <summary>Waits for running work. The store must have been closed, which ends a running fold.</summary>
    public void Dispose()
    {
        lock (_signal)
        {
            while (_isRunning)
            {
                Monitor.Wait(_signal);
            }

            _timer?.Dispose();
        }
    }

    /// <summary>Starts a flush, followed by a fold if one is due.</summary>
    internal void RequestFlush()
    {
        Volatile.Write(ref _isFlushDue, true);
        Wake();
    }

    /// <summary>Starts to fold as much as possible, because the disk is full.</summary>
    internal void RequestSpace()
    {
        Volatile.Write(ref _isSpaceShort, true);
        RequestFlush();
    }

    /// <summary>Starts to fold the closed segments, however few there are.</summary>
    /// <param name="cancelsPins">Whether to cancel the pins that retain the oldest segment.</param>
    internal void RequestFold(bool cancelsPins)
    {
        Volatile.Write(ref _cancelsPins, cancelsPins);
        Volatile.Write(ref _isFoldDue, true);
        if (_parts.Index.Segments is [.., var active] && _parts.Flusher.Segment < active.Number)
        {
            Volatile.Write(ref _isFlushDue, true);
        }

        Wake();
    }

    /// <summary>Does the work of the periodic check, if the store is inline.</summary>
    internal void Poll()
    {
        if (_parts.Options.Inline)
        {
            RunOnce();
        }
    }

    /// <summary>
    /// Folds as much as possible on the calling thread, and stops at a segment that needs unavailable space.
    /// </summary>
    internal void FoldNow() => TryFold(0);

    private void Wake()
    {
        Signal();
        Poll();
    }

    private void Signal()
    {
        lock (_signal)
        {
            _isSignaled = true;
            if (_timer is not null && !_isQueued && !_isRunning && _parts.Health.IsUsable)
            {
                _isQueued = _threads.TryPost(RunInBackground);
                _timer.Change(_isQueued ? Timeout.Infinite : TickMilliseconds, Timeout.Infinite);
            }
        }
    }

    private void RunOnce()
    {
        if (Interlocked.Exchange(ref _isFlushDue, false))
        {
            try
            {
                _parts.Flusher.Flush();
            }
            catch (DiskException failure) when (StoreDirectory.IsFull(failure))
            {
                Volatile.Write(ref _isFlushDue, true);
            }
        }

        bool isSpaceShort = Interlocked.Exchange(ref _isSpaceShort, false);
        bool isFoldDue = Interlocked.Exchange(ref _isFoldDue, false);
        bool cancelsPins = Interlocked.Exchange(ref _cancelsPins, false);
        TryFold(
            isSpaceShort ? 0
                : isFoldDue ? 1
                : _parts.FoldBytes,
            isSpaceShort || cancelsPins
        );
    }

    private void TryFold(long footprintMin, bool cancelsPins = false)
    {
        lock (_folding)
        {
            try
            {
                _parts.Health.ThrowIfUnusable();
                if (_foreignWrites.Check())
                {
                    Volatile.Write(ref _isScrubDue, true);
                }

                if (cancelsPins)
                {
                    _folder.CancelOldestPins();
                }

                _folder.Run(footprintMin);
            }
            catch (DiskException failure) when (StoreDirectory.IsFull(failure))
            {
                // The journal still holds every page, and a later fold starts over.
            }
            catch (DiskException failure)
            {
                throw _parts.Health.Fail(failure);
            }
        }
    }

    // Never waits for more work or for a turn to scrub, because other stores need the thread.
    private void RunInBackground()
    {
        lock (_signal)
        {
            (_isQueued, _isSignaled, _isRunning) = (false, false, _parts.Health.IsUsable);
            if (!_isRunning)
            {
                return;
            }
        }

        long pause = TickMilliseconds;
        try
        {
            RunOnce();
            ScrubIfDue();
            bool isIdle =
                !Volatile.Read(ref _isFlushDue)
                && _parts.Index.ClosedBytes + _parts.Generations.RetiredBytes < _parts.FoldBytes;
            pause = Math.Clamp(_scrubAt - Environment.TickCount64, 1, isIdle ? IdleInterval : TickMilliseconds);
        }
#pragma warning disable CA1031 // An exception on this thread would end the process. The store's next call throws it.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            // Has no effect if the store has already failed or was closed.
            _parts.Health.Stop(failure);
        }

        lock (_signal)
        {
            _isRunning = false;
            Monitor.PulseAll(_signal);
            if (_isSignaled)
            {
                Signal();
            }
            else if (_parts.Health.IsUsable)
            {
                _timer!.Change(pause, Timeout.Infinite);
            }
        }
    }

    private void ScrubIfDue()
    {
        long bytes = _parts.Options.ScrubBytesPerSecond;
        long now = Environment.TickCount64;
        if (Interlocked.Exchange(ref _isScrubDue, false) && bytes > 0)
        {
            // Another process has written to the files, which can't wait for the routine checks of other stores.
            Scrubber.Restart();
            (_scrubAt, _hasScrubTurn) = (now, true);
        }

        if (now >= _scrubAt && !_hasScrubTurn)
        {
            (_scrubAt, _hasScrubTurn) = (_parts.Options.Shared?.ReserveScrub(now, TickMilliseconds) ?? now, true);
        }

        if (now >= _scrubAt)
        {
            long pause = Scrubber.Step(bytes) ? ScrubPauseMilliseconds : TickMilliseconds;
            (_scrubAt, _hasScrubTurn) = (Environment.TickCount64 + pause, false);
        }
    }
}
