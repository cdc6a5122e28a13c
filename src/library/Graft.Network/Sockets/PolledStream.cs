using System.Net;
using System.Net.Sockets;
using System.Threading.Tasks.Sources;

namespace Graft.Network;

/// <summary>
/// A socket stream for one reader and one writer at a time, whose continuations normally run on
/// <see cref="SocketPoller"/> threads. Under load, and after an abort or a cancellation, they run on the thread pool.
/// </summary>
internal sealed class PolledStream : SocketStream, IThreadPoolWorkItem
{
    private readonly SocketPoller _poller;
    private readonly Socket _socket;
    private readonly Lock _gate = new();
    private readonly Transfer _read;
    private readonly Transfer _write;
    private uint _pendingEvents;
    private bool _isRegistered;
    private bool _isAborted;

    /// <param name="poller">The poller whose threads wait for the socket.</param>
    /// <param name="socket">
    /// The socket, which the stream takes ownership of. The socket must never have been used asynchronously, or .NET's
    /// socket threads would also be woken.
    /// </param>
    internal PolledStream(SocketPoller poller, Socket socket)
    {
        (_poller, _socket) = (poller, socket);
        (_read, _write) = (new Transfer(this, Epoll.Readable), new Transfer(this, Epoll.Writable));
        socket.Blocking = false;
        Handle = socket.SafeHandle;
        Id = poller.Add(this);
    }

    internal ulong Id { get; }

    internal SafeSocketHandle Handle { get; }

    /// <summary>
    /// Returns whether load is low enough for the poller thread to handle events inline. If null, events are always
    /// handled inline.
    /// </summary>
    internal Func<bool>? IsQuiet { get; init; }

    /// <summary>Whether events are handled inline, on the poller thread that receives them.</summary>
    internal bool IsServedHere => IsQuiet is null || IsQuiet();

    private bool IsAborted => Volatile.Read(ref _isAborted);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // If this thread has deferred work (see InlineWork), don't read synchronously: that work runs after we return,
        // and another thread can continue reading meanwhile.
        bool mayReadInline = buffer.Length > 0 && !InlineWork.IsWaiting;
        return mayReadInline && TryReceive(buffer.Span, out int count, out Exception? failure)
            ? EndAsync(count, failure)
            : _read.WaitAsync(buffer, cancellationToken);
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        while (buffer.Length > 0)
        {
            buffer = buffer[Send(buffer.Span)..];
            if (buffer.Length > 0)
            {
                await WaitWritableAsync(cancellationToken);
            }
        }
    }

    internal override async ValueTask ConnectAsync(EndPoint target, CancellationToken cancellation)
    {
        try
        {
            _socket.Connect(target);
        }
        catch (SocketException exception)
            when (exception.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            await WaitWritableAsync(cancellation);
            var outcome = (SocketError)_socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            if (outcome != SocketError.Success)
            {
                throw new SocketException((int)outcome);
            }
        }
    }

    /// <summary>Peeks at the next byte. Returns null at the end of the stream.</summary>
    internal byte? Peek()
    {
        Span<byte> first = stackalloc byte[1];
        return _socket.Receive(first, SocketFlags.Peek) == 0 ? null : first[0];
    }

    /// <summary>Waits for data or the end of the stream.</summary>
    internal async ValueTask WaitReadableAsync(CancellationToken cancellation) =>
        await _read.WaitAsync(default, cancellation);

    /// <summary>Waits until the socket is writable, or until a pending connect has succeeded or failed.</summary>
    internal async ValueTask WaitWritableAsync(CancellationToken cancellation) =>
        await _write.WaitAsync(default, cancellation);

    internal override void Abort()
    {
        lock (_gate)
        {
            if (_isAborted)
            {
                return;
            }

            _isAborted = true;
        }

        _poller.Remove(Id);
        _socket.Dispose();
        _read.EndElsewhere(ToException(SocketError.OperationAborted));
        _write.EndElsewhere(ToException(SocketError.OperationAborted));
    }

    /// <summary>Runs <see cref="OnEvents"/> on the thread pool.</summary>
    internal void QueueEvents(uint events)
    {
        // If the socket is re-armed, another event may arrive before this one is handled, so accumulate them.
        Interlocked.Or(ref _pendingEvents, events);
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (Interlocked.Exchange(ref _pendingEvents, 0) is var events and not 0)
        {
            OnEvents(events);
        }
    }

    /// <summary>Handles the socket's events. No further events arrive until the socket is re-armed.</summary>
    internal void OnEvents(uint events)
    {
        // On an error, resume both the reader and the writer. Their next socket operation reports the error.
        bool isFailed = (events & (Epoll.Failed | Epoll.HungUp)) != 0;
        bool resumesWrite = (isFailed || (events & Epoll.Writable) != 0) && _write.TryTake();
        bool resumesRead = (isFailed || (events & Epoll.Readable) != 0) && _read.TryTake();
        if (!TryArm())
        {
            _read.EndElsewhere(ToException(SocketError.NoBufferSpaceAvailable));
            _write.EndElsewhere(ToException(SocketError.NoBufferSpaceAvailable));
        }

        if (resumesWrite)
        {
            _write.EndHere(0, null);
        }

        if (resumesRead)
        {
            ResumeRead();
        }
    }

    private void ResumeRead()
    {
        int count = 0;
        Exception? failure = null;
        if (_read.Buffer.Length == 0 || TryReceive(_read.Buffer.Span, out count, out failure))
        {
            _read.EndHere(count, failure);
        }
        else
        {
            _read.ResumeWait();
        }
    }

    // An abort gives the same error whether it meets a transfer that waits or one that runs.
    private int Send(ReadOnlySpan<byte> buffer)
    {
        try
        {
            int sent = _socket.Send(buffer, SocketFlags.None, out SocketError error);
            return error is SocketError.Success or SocketError.WouldBlock ? sent : throw ToException(error);
        }
        catch (ObjectDisposedException)
        {
            throw ToException(SocketError.OperationAborted);
        }
    }

    // Returns false if no data is available yet.
    private bool TryReceive(Span<byte> buffer, out int count, out Exception? failure)
    {
        (count, failure) = (0, null);
        try
        {
            count = _socket.Receive(buffer, SocketFlags.None, out SocketError error);
            failure = error is SocketError.Success or SocketError.WouldBlock ? null : ToException(error);
            First ??= count > 0 ? buffer[0] : null;
            return error != SocketError.WouldBlock;
        }
        catch (ObjectDisposedException)
        {
            failure = ToException(SocketError.OperationAborted);
            return true;
        }
    }

    // Returns false if arming the socket failed, in which case no event would ever arrive.
    private bool TryArm()
    {
        lock (_gate)
        {
            uint events = _read.Wanted | _write.Wanted;
            bool isArmed = events == 0 || _isAborted || _poller.TryArm(this, events, !_isRegistered);
            _isRegistered |= isArmed && events != 0;
            return isArmed;
        }
    }

    private static ValueTask<int> EndAsync(int count, Exception? failure) =>
        failure is null ? new ValueTask<int>(count) : ValueTask.FromException<int>(failure);

    /// <summary>The pending read or write of one direction.</summary>
    private sealed class Transfer(PolledStream stream, uint readiness) : IValueTaskSource<int>
    {
        private const int Idle = 0;
        private const int Waiting = 1;
        private const int Taken = 2;

        private ManualResetValueTaskSourceCore<int> _source;
        private CancellationTokenRegistration _cancellation;
        private Registration _registration;
        private int _state;

        internal Memory<byte> Buffer { get; private set; }

        /// <summary>The event being awaited, or zero if no operation is pending.</summary>
        internal uint Wanted => Volatile.Read(ref _state) == Waiting ? readiness : 0;

        internal ValueTask<int> WaitAsync(Memory<byte> buffer, CancellationToken cancellation)
        {
            if (cancellation.IsCancellationRequested)
            {
                return ValueTask.FromCanceled<int>(cancellation);
            }

            _source.Reset();
            _source.RunContinuationsAsynchronously = false;
            _registration.Reset();
            Buffer = buffer;
            short version = _source.Version;
            Volatile.Write(ref _state, Waiting);
            _cancellation = cancellation.UnsafeRegister(
                static (transfer, token) => ((Transfer)transfer!).EndElsewhere(new OperationCanceledException(token)),
                this
            );
            EndIfOver(stream.TryArm());
            return new ValueTask<int>(this, version);
        }

        /// <summary>
        /// Claims the pending wait, if any. The caller must then complete the wait or resume waiting.
        /// </summary>
        internal bool TryTake() => Interlocked.CompareExchange(ref _state, Taken, Waiting) == Waiting;

        internal void ResumeWait()
        {
            Volatile.Write(ref _state, Waiting);
            EndIfOver(stream.TryArm());
        }

        /// <summary>Completes the wait and runs the continuation on this thread.</summary>
        internal void EndHere(int count, Exception? failure)
        {
            _registration.Await();
            End(count, failure);
        }

        private void End(int count, Exception? failure)
        {
            Volatile.Write(ref _state, Idle);
            if (failure is null)
            {
                _source.SetResult(count);
            }
            else
            {
                _source.SetException(failure);
            }
        }

        /// <summary>
        /// Fails the pending wait, if any. The continuation runs on another thread, because the caller may hold locks.
        /// </summary>
        internal void EndElsewhere(Exception exception)
        {
            if (TryTake())
            {
                _source.RunContinuationsAsynchronously = true;
                End(0, exception);
            }
        }

        // An abort or cancellation just before the wait began had no pending wait to fail, so check for both now.
        private void EndIfOver(bool isArmed)
        {
            if (!isArmed)
            {
                EndElsewhere(ToException(SocketError.NoBufferSpaceAvailable));
            }
            else if (stream.IsAborted)
            {
                EndElsewhere(ToException(SocketError.OperationAborted));
            }
            else if (_cancellation.Token.IsCancellationRequested)
            {
                EndElsewhere(new OperationCanceledException(_cancellation.Token));
            }
        }

        int IValueTaskSource<int>.GetResult(short token)
        {
            _cancellation.Dispose();
            return _source.GetResult(token);
        }

        ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _source.GetStatus(token);

        void IValueTaskSource<int>.OnCompleted(
            Action<object?> continuation,
            object? state,
            short token,
            ValueTaskSourceOnCompletedFlags flags
        )
        {
            _source.OnCompleted(continuation, state, token, flags);
            _registration.Make();
        }
    }
}
