namespace Graft.Run;

/// <summary>A bidirectional stream to the application, for one reader and one writer at a time.</summary>
/// <param name="bytes">The connection, which is disposed with this stream.</param>
/// <param name="end">Signals the end of input to the application.</param>
internal sealed class ProgramStream(Stream bytes, Func<ValueTask> end) : SequentialStream
{
    private volatile bool _isAborted;
    private volatile bool _isWriteClosed;
    private bool _hasResponded;
    private int _isDisposed;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    /// <summary>
    /// Whether reading fails if the application closes the connection without sending anything.
    /// </summary>
    internal bool MustRespond { get; set; }

    /// <summary>Called once, when the stream is disposed.</summary>
    internal Action<ProgramStream>? Ended { get; set; }

    /// <summary>Half-closes the stream. The application can still respond.</summary>
    internal ValueTask EndAsync() => end();

    /// <summary>
    /// Aborts the stream because the application no longer runs on the connected machine. Further reads and writes
    /// fail, because a clean end would look like a complete response.
    /// </summary>
    internal void Abort()
    {
        _isAborted = true;
        bytes.Dispose();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ThrowIfAborted();
        int count = await bytes.ReadAsync(buffer, cancellationToken);
        ThrowIfAborted();
        _hasResponded |= count > 0;
        return _hasResponded || !MustRespond || buffer.Length == 0
            ? count
            : throw new IOException("The application closed the connection without responding.");
    }

    // Ignores write errors. An application that rejects an upload responds early and closes the connection, and that
    // response can still be read. If the application has crashed instead, the next read fails.
    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        ThrowIfAborted();
        try
        {
            await (_isWriteClosed ? ValueTask.CompletedTask : bytes.WriteAsync(buffer, cancellationToken));
        }
        catch (IOException) when (!_isAborted)
        {
            _isWriteClosed = true;
        }
    }

    public override async Task FlushAsync(CancellationToken cancellationToken)
    {
        try
        {
            await (_isWriteClosed ? Task.CompletedTask : bytes.FlushAsync(cancellationToken));
        }
        catch (IOException) when (!_isAborted)
        {
            _isWriteClosed = true;
        }
    }

    public override void Flush() => bytes.Flush();

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            bytes.Dispose();
            Ended?.Invoke(this);
        }

        base.Dispose(disposing);
    }

    private void ThrowIfAborted()
    {
        if (_isAborted)
        {
            throw new IOException("The application is no longer running on the connected machine.");
        }
    }
}
