using System.Buffers;
using System.IO.Pipelines;
using Graft.Run.Files;

namespace Graft.Run;

/// <summary>An HTTP connection to the application whose responses wait until earlier files are replicated.</summary>
/// <remarks>
/// Any part of a response may confirm an upload, and so may the close that completes a response without a length.
/// Nothing waits between responses. The application may close an idle connection at any time (RFC 9112, section 9.5),
/// and the connection pool must see that at once, or it sends the next request there and can't retry it.
/// A barrier covers the bytes that preceded it. The stream keeps reading meanwhile, so that the next one covers many.
/// </remarks>
/// <param name="inner">The connection, which is disposed with this stream. Requests must not be pipelined.</param>
/// <param name="barrier">The run's barrier.</param>
/// <param name="time">The clock.</param>
internal sealed class BarrierStream(Stream inner, IFileBarrier barrier, TimeProvider time) : DelegatingStream(inner)
{
    private const int ReadBytesMin = 4 << 10;

    // The shared pool keeps only a few dozen arrays of each size, so a large window needs large ones.
    private const int LargeSegmentBytes = 1 << 20;

    private static readonly PipeOptions BufferOptions = new(pauseWriterThreshold: 0, minimumSegmentSize: 64 << 10);

    // Never completed, because a read may outlive this stream. The garbage collector frees what is left unread.
    private readonly Pipe _buffer = new(BufferOptions);
    private readonly ReadAheadWindow _window = new();
    private volatile bool _hasRequest;
    private ResponseFraming? _response;
    private TimeSpan _waited;
    private int _spareBytes;

    // The operations in progress, which continue between two reads of this stream.
    private Task<int>? _reading;
    private Memory<byte> _target;
    private Task<string?>? _waiting;

    // The buffer's bytes, in order: those that have passed a barrier, are waiting for one, and need the next one.
    private int _released;
    private int _covered;
    private int _uncovered;
    private bool _needsBarrier;
    private bool _readsAhead;
    private bool _isResponseReceived;
    private bool _isClosed;

    /// <summary>Called at the end of each response, with its total wait and whether it was discarded.</summary>
    internal Action<TimeSpan, bool>? ResponseEnded { get; init; }

    private bool IsDrained => _released == 0 && _waiting is null && !_needsBarrier;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty && IsDrained && _reading is null)
        {
            return await Inner.ReadAsync(buffer, cancellationToken);
        }

        while (true)
        {
            // A failure of the connection is reported after the bytes that preceded it.
            if (_reading is { IsCompleted: true } reading && (reading.IsCompletedSuccessfully || IsDrained))
            {
                OnReceived(await reading.WaitAsync(cancellationToken));
                await _buffer.Writer.FlushAsync(CancellationToken.None);
            }
            else if (_waiting is { IsCompleted: true } waiting)
            {
                OnBarrierEnded(await waiting.WaitAsync(cancellationToken));
            }
            else if (_waiting is null && _needsBarrier && (_uncovered >= _released || _isResponseReceived))
            {
                BeginBarrier();
            }
            else if (_reading is null && !_isClosed && (IsDrained || MayReadAhead()))
            {
                BeginRead();
            }
            else if (_released > 0 || (_isClosed && IsDrained))
            {
                return Take(buffer.Span);
            }
            else
            {
                await WaitForProgressAsync(cancellationToken);
            }
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _hasRequest = true;
        return Inner.WriteAsync(buffer, cancellationToken);
    }

    protected override void Dispose(bool disposing)
    {
        _window.Dispose();
        base.Dispose(disposing);
    }

    private bool MayReadAhead() =>
        _readsAhead
        && !_isResponseReceived
        && (_released + _covered + _uncovered < _window.Bytes || (_released == 0 && _window.TryGrow()));

    private async ValueTask WaitForProgressAsync(CancellationToken cancellation)
    {
        long started = time.GetTimestamp();
        Task next =
            _waiting is null ? _reading!
            : _reading is null or { IsFaulted: true } or { IsCanceled: true } ? _waiting
            : Task.WhenAny(_reading, _waiting);
        await next.WaitAsync(cancellation);
        _waited += _waiting is null ? TimeSpan.Zero : time.GetElapsedTime(started);
    }

    private void BeginRead()
    {
        bool isLarge = _spareBytes < ReadBytesMin && _window.Bytes > LargeSegmentBytes;
        _target = _buffer.Writer.GetMemory(isLarge ? LargeSegmentBytes : ReadBytesMin);
        _reading = Inner.ReadAsync(_target, CancellationToken.None).AsTask();
    }

    private void OnReceived(int count)
    {
        if (_response is null && count > 0 && !_hasRequest)
        {
            // For example, status 408 before a close. It must not become the response to a request that is on its way.
            throw new IOException("The application sent data on an idle connection.");
        }

        (_reading, _isClosed) = (null, count == 0);
        if (_response is not null || count > 0)
        {
            _response ??= new ResponseFraming();
            _isResponseReceived = _isClosed || _response.Advance(_target.Span[..count]);
            (_uncovered, _needsBarrier) = (_uncovered + count, true);
        }

        _buffer.Writer.Advance(count);
        (_spareBytes, _target) = (_target.Length - count, default);
    }

    private void BeginBarrier()
    {
        long started = time.GetTimestamp();
        (_covered, _uncovered, _needsBarrier) = (_uncovered, 0, false);
        _waiting = barrier.WaitAsync(CancellationToken.None).AsTask();
        _readsAhead |= !_waiting.IsCompleted;
        _waited += time.GetElapsedTime(started);
    }

    private void OnBarrierEnded(string? failure)
    {
        if (failure is not null)
        {
            EndResponse(isDiscarded: true);
            throw new IOException($"The response was discarded, because files could not be replicated. {failure}");
        }

        // A barrier begins when half of the window is left. A reader that has used little of that needs less.
        if (_released > _window.Bytes / 8 * 3)
        {
            _window.Shrink();
        }

        (_released, _covered, _waiting) = (_released + _covered, 0, null);
        if (_isResponseReceived && !_needsBarrier)
        {
            EndResponse(isDiscarded: false);
        }
    }

    // The next request isn't written before the reader has received the buffered bytes.
    private void EndResponse(bool isDiscarded)
    {
        if (_response is not null)
        {
            ResponseEnded?.Invoke(_waited, isDiscarded);
        }

        (_response, _waited, _readsAhead, _isResponseReceived) = (null, TimeSpan.Zero, false, false);
        _hasRequest = false;
    }

    private int Take(Span<byte> to)
    {
        int count = Math.Min(to.Length, _released);
        if (count > 0 && _buffer.Reader.TryRead(out ReadResult buffered))
        {
            ReadOnlySequence<byte> taken = buffered.Buffer.Slice(0, count);
            taken.CopyTo(to);
            _buffer.Reader.AdvanceTo(taken.End);
            _released -= count;
        }

        _window.ReturnUnused(_released + _covered + _uncovered, isIdle: IsDrained);
        return count;
    }
}
