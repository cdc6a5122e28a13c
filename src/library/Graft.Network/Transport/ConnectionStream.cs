namespace Graft.Network;

/// <summary>Adapts a connection to a stream, for the HTTP client and other stream-based code.</summary>
/// <param name="connection">The connection, which is closed when the stream is disposed.</param>
internal sealed class ConnectionStream(IConnection connection) : PlainStream
{
    private readonly Stream _input = connection.Input.AsStream(leaveOpen: true);
    private readonly Stream _output = connection.Output.AsStream(leaveOpen: true);

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override void Flush() => _output.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => _output.FlushAsync(cancellationToken);

    public override int Read(Span<byte> buffer) => _input.Read(buffer);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _input.ReadAsync(buffer, cancellationToken);

    public override void Write(ReadOnlySpan<byte> buffer) => _output.Write(buffer);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _output.WriteAsync(buffer, cancellationToken);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            connection.Abort();
            _input.Dispose();
            _output.Dispose();
            _ = connection.DisposeAsync().AsTask();
        }

        base.Dispose(disposing);
    }
}
