using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A snapshot's content as a stream, for <see cref="IStateMachine.RestoreAsync"/>.</summary>
internal sealed class SnapshotContentReader(SnapshotReader reader) : PlainStream
{
    public override bool CanRead => true;

    public override long Length => reader.ContentBytes;

    /// <summary>How many bytes haven't been read yet.</summary>
    internal long Left { get; private set; } = reader.ContentBytes;

    public override int Read(Span<byte> buffer)
    {
        int read = reader.Read(buffer);
        Left -= read;
        return read;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult(Read(buffer.Span));

    public override void Flush() => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            reader.Dispose();
        }

        base.Dispose(disposing);
    }
}
