#pragma warning disable RS0030 // This class runs a thread on the real clock. Simulations run inline, without either.

using Graft.Storage;

namespace Graft.Pages;

/// <summary>Runs flushes, folds and scrubbing on a background thread, or inline. Thread-safe.</summary>
internal sealed class StoreMaintenance : IDisposable
{
    // Releasing a pin wakes nobody, to stay cheap, so the thread looks for work at this interval.
    private const int TickMilliseconds = 1000;

    // The interval for a store that is one of many, while it has nothing to fold or scrub. It has no thread then.
    private const int IdleTickMilliseconds = 30_000;
    private const long ScrubPauseMilliseconds = 60 * 60 * 1000;

    private readonly StoreParts _parts;
    private readonly Folder _folder;
    private readonly ForeignWrites _foreignWrites;
    private readonly Lock _folding = new();
    private readonly object _signal = new();
    private readonly Timer? _restart;
    private volatile Thread? _thread;
    private long _scrubAt;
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
        if (parts.Options.Inline)
        {
            return;
        }

        _scrubAt =
            parts.Options.ScrubBytesPerSecond > 0 ? Environment.TickCount64 + ScrubPauseMilliseconds : long.MaxValue;
        if (parts.Options.Shared is null)
        {
            StartThread();
            return;
        }

        using (ExecutionContext.SuppressFlow())
        {
            _restart = new Timer(_ => Signal());
        }

        _restart.Change(IdleTickMilliseconds, Timeout.Infinite);
    }

    internal Scrubber Scrubber { get; }

    /// <summary>Whether the background thread is running. Thread-safe.</summary>
    internal bool HasThread => _thread is not null;

    /// <summary>Waits for the thread to exit. The store must have been closed, which ends a running fold.</summary>
    public void Dispose()
    {
        Signal();
        _thread?.Join();
        _restart?.Dispose();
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

    /// <summary>Does the work of the thread's periodic check, if the store is inline.</summary>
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
            Monitor.Pulse(_signal);
            if (_restart is not null && _thread is null && _parts.Health.IsUsable)
            {
                try
                {
                    StartThread();
                }
                catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
                {
                    // The process can't create more threads now.
                    _restart.Change(TickMilliseconds, Timeout.Infinite);
                }
            }
        }
    }

    private void StartThread()
    {
        var thread = new Thread(RunThread) { Name = "Graft page store", IsBackground = true };
        thread.UnsafeStart();
        _thread = thread;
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

    private void RunThread()
    {
        long scrubBytes = _parts.Options.ScrubBytesPerSecond;
        try
        {
            while (WaitForWork())
            {
                RunOnce();
                if (Interlocked.Exchange(ref _isScrubDue, false) && scrubBytes > 0)
                {
                    Scrubber.Restart();
                    _scrubAt = 0;
                }

                long now = Environment.TickCount64;
                if (now >= _scrubAt && _parts.Options.Shared?.TryScrub(now, now + TickMilliseconds) != false)
                {
                    long pause = Scrubber.Step(scrubBytes) ? ScrubPauseMilliseconds : TickMilliseconds;
                    _scrubAt = Environment.TickCount64 + pause;
                }
            }
        }
#pragma warning disable CA1031 // An exception on this thread would end the process. The store's next call throws it.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            // Has no effect if the store has already failed or was closed.
            _parts.Health.Stop(failure);
        }
    }

    private bool WaitForWork()
    {
        bool isIdle =
            !Volatile.Read(ref _isFlushDue)
            && _parts.Index.ClosedBytes + _parts.Generations.RetiredBytes < _parts.FoldBytes
            && _scrubAt > Environment.TickCount64 + TickMilliseconds;
        lock (_signal)
        {
            if (!_isSignaled && isIdle && _restart is not null)
            {
                _restart.Change(IdleTickMilliseconds, Timeout.Infinite);
                _thread = null;
                return false;
            }

            if (!_isSignaled)
            {
                Monitor.Wait(_signal, TickMilliseconds);
            }

            _isSignaled = false;
            return _parts.Health.IsUsable;
        }
    }
}
