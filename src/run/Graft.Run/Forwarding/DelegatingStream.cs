namespace Graft.Run;

/// <summary>A bidirectional stream that passes writes, flushes and disposal to another stream.</summary>
internal abstract class DelegatingStream(Stream inner) : SequentialStream
{
    public sealed override bool CanRead => true;

    public sealed override bool CanWrite => true;

    protected Stream Inner => inner;

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(buffer, cancellationToken);

    public sealed override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public sealed override void Flush() => inner.Flush();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }
}
