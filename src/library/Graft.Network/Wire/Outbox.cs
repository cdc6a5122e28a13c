using System.IO.Pipelines;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// A connection's send queue and write loop. Frames accumulate while the previous write is in progress.
/// </summary>
/// <remarks>
/// <para>
/// Producers encode immediately under the lock and never wait. The loop writes all queued frames together, so a single
/// frame leaves without delay and many frames are batched. The queue is double-buffered.
/// </para>
/// <para>The loop computes checksums outside the lock.</para>
/// </remarks>
internal sealed class Outbox
{
    // Small enough that the receiver can start while the sender is still encoding, and large enough that header
    // overhead is negligible.
    private const int BatchBytesTarget = 128 << 10;

    // The maximum size of one write to the connection, so that a large write on a slow link shows progress.
    private const int SliceBytes = 64 << 10;
    private const int FirstBytes = 4 << 10;
    private const int KeptBytesMax = 512 << 10;
    private const int NoFrame = -1;

    // A write often yields the CPU to its receiver, whose next request another thread serves before the write returns.
    // An event's thread also sends such responses, up to this many writes, because waking a thread takes longer.
    private const int InlineWritesMax = 16;

    // Fits in any socket's send buffer, including the overhead of TLS.
    private const int UnreadBytesMax = 4 << 10;

    private readonly Lock _gate = new();
    private readonly AsyncSignal _signal = new() { Work = LoopWork.Short };
    private readonly TimeProvider _time;
    private readonly int _bytesMax;
    private byte[] _filling = [];
    private byte[] _writing = [];
    private int _filled;
    private int _beingWritten;
    private int _batch = NoFrame;
    private bool _isLoopWaiting;
    private bool _isClosed;
    private long _progressed;
    private long? _longWriteProgressed;
    private ulong _position;
    private ulong _taken;
    private ulong _reportedDurable;
    private string? _writeError;

    internal Outbox(int bytesMax, TimeProvider time) => (_bytesMax, _time) = (bytesMax, time);

    /// <summary>Called on the write loop after a write completes and frees queue space.</summary>
    internal Action? OnSpaceFreed { get; set; }

    /// <summary>
    /// Returns the number of the last durable write batch in this node's log. Read for every write to the connection:
    /// if the value has changed, the write ends with a frame that reports the new value. The peer thus learns how much
    /// of the log our votes and acknowledgments depend on. Null if the peer does not support that frame.
    /// </summary>
    internal Func<ulong>? Durable { get; set; }

    /// <summary>The number of bytes queued or being written.</summary>
    internal int QueuedBytes
    {
        get
        {
            lock (_gate)
            {
                return _filled + _beingWritten;
            }
        }
    }

    /// <summary>
    /// The stream position after the last frame handed to the connection. Frames past this position were never sent.
    /// </summary>
    internal ulong TakenPosition
    {
        get
        {
            lock (_gate)
            {
                return _taken;
            }
        }
    }

    /// <summary>
    /// Returns whether a write has stalled for the given time, which means that the other side is not reading.
    /// </summary>
    internal bool IsStuck(TimeSpan timeout)
    {
        lock (_gate)
        {
            return _beingWritten > 0 && _time.GetElapsedTime(_progressed) > timeout;
        }
    }

    /// <summary>Returns whether a write of more than one slice made progress within the given time.</summary>
    /// <remarks>
    /// A ping has to wait for such a write to finish, so a missing pong does not indicate a dead peer. Short writes do
    /// not count, because the OS buffers them even if the peer is dead.
    /// </remarks>
    internal bool IsWritingLong(TimeSpan within)
    {
        lock (_gate)
        {
            return _longWriteProgressed is { } progressed && _time.GetElapsedTime(progressed) < within;
        }
    }

    /// <summary>Queues a complete frame. Thread-safe.</summary>
    /// <param name="type">The frame type.</param>
    /// <param name="id">The frame id.</param>
    /// <param name="head">The first part of the body.</param>
    /// <param name="body">The rest of the body.</param>
    /// <param name="position">The stream position at which the frame ends; see <see cref="TakenPosition"/>.</param>
    /// <param name="isDeferred">Whether the frame may wait for the next frame or <see cref="Flush"/>.</param>
    /// <returns>False if the outbox is full or closed, in which case nothing was queued.</returns>
    internal bool TryAdd(
        FrameType type,
        ulong id,
        ReadOnlySpan<byte> head,
        ReadOnlySpan<byte> body,
        out ulong position,
        bool isDeferred = false
    )
    {
        int length = head.Length + body.Length;
        bool wakes;
        lock (_gate)
        {
            position = _position;
            if (!TryReserve_NeedsLock(FrameHeader.Size + (long)length))
            {
                return false;
            }

            CloseBatch_NeedsLock();
            Span<byte> destination = _filling.AsSpan(_filled);
            FrameHeader.Write(destination, type, length, id);
            head.CopyTo(destination[FrameHeader.Size..]);
            body.CopyTo(destination[(FrameHeader.Size + head.Length)..]);
            Advance_NeedsLock(FrameHeader.Size + length);
            position = _position;
            wakes = !isDeferred && TakeWaiter_NeedsLock();
        }

        WakeIf(wakes);
        return true;
    }

    internal bool TryAdd(FrameType type, ulong id) => TryAdd(type, id, default, default, out _);

    /// <summary>Starts sending the deferred frames. Thread-safe.</summary>
    internal void Flush()
    {
        bool wakes;
        lock (_gate)
        {
            wakes = _filled > 0 && TakeWaiter_NeedsLock();
        }

        WakeIf(wakes);
    }

    /// <summary>
    /// Like <see cref="Flush"/>, but writes on this thread if the loop is idle and the write can't block. Thread-safe.
    /// </summary>
    /// <param name="output">The loop's connection.</param>
    /// <param name="received">A stream position up to which the other side has read.</param>
    internal async Task FlushHereAsync(PipeWriter output, ulong received)
    {
        ReadOnlyMemory<byte> frames = default;
        bool isTaken;
        lock (_gate)
        {
            isTaken = _position - received <= UnreadBytesMax && TakeWaiter_NeedsLock() && TryTake(out frames, out _);
        }

        if (!isTaken)
        {
            Flush();
            return;
        }

        string? error = "The remote side closed the connection.";
        try
        {
            if (await output.WriteAsync(frames) is { IsCompleted: false, IsCanceled: false })
            {
                EndWrite();
                error = null;
            }
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            error = exception.Message;
        }
        finally
        {
            ReturnToLoop(error);
        }
    }

    private void ReturnToLoop(string? error)
    {
        bool wakes;
        lock (_gate)
        {
            _writeError = error;
            _isClosed |= error is not null;
            wakes = _isClosed || _filled > 0;
            _isLoopWaiting = !wakes;
        }

        WakeIf(wakes);
    }

    /// <summary>Adds a message to the current batch. Thread-safe.</summary>
    /// <returns>
    /// False if the message is too large or the outbox is full or closed, in which case nothing was queued.
    /// </returns>
    internal bool TryAddMessage(GroupId group, in Message message, ReadOnlySpan<WireEntry> entries, in MessageEnds ends)
    {
        long size = MessageCodec.GetSizeMax(message, entries);
        bool wakes;
        lock (_gate)
        {
            if (
                size > WireLimits.BatchBytesMax
                || entries.Length > WireLimits.EntriesMax
                || !TryReserve_NeedsLock(FrameHeader.Size + size)
            )
            {
                return false;
            }

            if (_batch != NoFrame && _filled - _batch + size > BatchBytesTarget)
            {
                CloseBatch_NeedsLock();
            }

            if (_batch == NoFrame)
            {
                _batch = _filled;
                FrameHeader.Write(_filling.AsSpan(_filled), FrameType.Batch, 0, 0);
                Advance_NeedsLock(FrameHeader.Size);
            }

            Advance_NeedsLock(MessageCodec.Write(_filling.AsSpan(_filled), group, message, entries, ends));
            wakes = TakeWaiter_NeedsLock();
        }

        WakeIf(wakes);
        return true;
    }

    /// <summary>
    /// Stops the loop and discards frames not yet handed to the connection. Thread-safe and idempotent.
    /// </summary>
    internal void Close()
    {
        bool wakes;
        lock (_gate)
        {
            _isClosed = true;
            wakes = TakeWaiter_NeedsLock();
        }

        WakeIf(wakes);
    }

    /// <summary>Writes queued frames until <see cref="Close"/> is called or the connection fails.</summary>
    /// <returns>The error message, or null after <see cref="Close"/>.</returns>
    internal async Task<string?> RunAsync(PipeWriter output)
    {
        int inlineWrites = 0;
        try
        {
            while (true)
            {
                if (TryTake(out ReadOnlyMemory<byte> frames, out bool isClosed))
                {
                    while (!frames.IsEmpty)
                    {
                        ReadOnlyMemory<byte> slice = frames[..Math.Min(frames.Length, SliceBytes)];
                        FlushResult result = await output.WriteAsync(slice);
                        if (result.IsCompleted || result.IsCanceled)
                        {
                            return "The remote side closed the connection.";
                        }

                        RecordProgress();
                        frames = frames[slice.Length..];
                    }

                    EndWrite();
                    OnSpaceFreed?.Invoke();
                    bool mayStay = InlineWork.IsEndOfEvent && ++inlineWrites < InlineWritesMax;
                    if (!mayStay && (_signal.IsInline || InlineWork.IsWaiting) && HasFrames)
                    {
                        await LeaveBorrowedThreadAsync();
                    }
                }
                else if (isClosed)
                {
                    return _writeError;
                }
                else
                {
                    await _signal.WaitAsync();
                    inlineWrites = 0;
                }
            }
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            return exception.Message;
        }
        finally
        {
            Close();
            ReturnBuffers();
            if (_signal.IsInline || NodeThreads.IsHere)
            {
                // Our awaiter may be application code, which must not continue on this thread.
                _signal.EndInline();
                await Task.Yield();
            }
        }
    }

    // The thread has other work to do (see InlineWork). Under sustained traffic, the loop would otherwise never release
    // that thread.
    private async Task LeaveBorrowedThreadAsync()
    {
        _signal.EndInline();
        await NodeThreads.HopAsync();
    }

    private bool HasFrames
    {
        get
        {
            lock (_gate)
            {
                return _filled > 0;
            }
        }
    }

    /// <summary>
    /// Takes all queued frames and writes their checksums. Used by the loop and by benchmarks. Must be followed by
    /// <see cref="EndWrite"/>.
    /// </summary>
    internal bool TryTake(out ReadOnlyMemory<byte> frames, out bool isClosed)
    {
        lock (_gate)
        {
            isClosed = _isClosed;
            if (isClosed || _filled == 0)
            {
                _isLoopWaiting = !isClosed;
                frames = default;
                return false;
            }

            CloseBatch_NeedsLock();
            AddDurable_NeedsLock();
            (_filling, _writing) = (_writing, _filling);
            (_beingWritten, _filled) = (_filled, 0);
            _taken = _position;
            _progressed = _time.GetTimestamp();
        }

        // No other code touches this buffer until EndWrite.
        FrameHeader.SealAll(_writing.AsSpan(0, _beingWritten));
        frames = _writing.AsMemory(0, _beingWritten);
        return true;
    }

    private void RecordProgress()
    {
        lock (_gate)
        {
            _progressed = _time.GetTimestamp();
            if (_beingWritten > SliceBytes)
            {
                _longWriteProgressed = _progressed;
            }
        }
    }

    internal void EndWrite()
    {
        lock (_gate)
        {
            _beingWritten = 0;
            if (_writing.Length > KeptBytesMax)
            {
                NetworkBuffers.Pool.Return(_writing);
                _writing = [];
            }
        }
    }

    private void ReturnBuffers()
    {
        lock (_gate)
        {
            ReturnIfRented(ref _filling);
            _filled = 0;

            // A pipe that failed mid-write may still read from the buffer, so in that case leave the buffer to the
            // garbage collector.
            if (_beingWritten == 0)
            {
                ReturnIfRented(ref _writing);
            }
        }
    }

    private static void ReturnIfRented(ref byte[] bytes)
    {
        if (bytes.Length > 0)
        {
            NetworkBuffers.Pool.Return(bytes);
            bytes = [];
        }
    }

    private bool TryReserve_NeedsLock(long size)
    {
        if (_isClosed || _filled + _beingWritten + size > _bytesMax)
        {
            return false;
        }

        int needed = _filled + (int)size;
        if (_filling.Length < needed)
        {
            byte[] larger = NetworkBuffers.Pool.Rent(
                Math.Max(needed, Math.Max(FirstBytes, Math.Min(_filling.Length * 2, _bytesMax)))
            );
            _filling.AsSpan(0, _filled).CopyTo(larger);
            ReturnIfRented(ref _filling);
            _filling = larger;
        }

        return true;
    }

    private void AddDurable_NeedsLock()
    {
        if (Durable?.Invoke() is { } durable && durable != _reportedDurable && TryReserve_NeedsLock(FrameHeader.Size))
        {
            FrameHeader.Write(_filling.AsSpan(_filled), FrameType.Durable, 0, durable);
            Advance_NeedsLock(FrameHeader.Size);
            _reportedDurable = durable;
        }
    }

    private void CloseBatch_NeedsLock()
    {
        if (_batch != NoFrame)
        {
            FrameHeader.WriteLength(_filling.AsSpan(_batch), _filled - _batch - FrameHeader.Size);
            _batch = NoFrame;
        }
    }

    private void Advance_NeedsLock(int count)
    {
        _filled += count;
        _position += (ulong)count;
    }

    private bool TakeWaiter_NeedsLock()
    {
        bool waits = _isLoopWaiting;
        _isLoopWaiting = false;
        return waits;
    }

    private void WakeIf(bool wakes)
    {
        if (wakes)
        {
            _signal.Set();
        }
    }
}
