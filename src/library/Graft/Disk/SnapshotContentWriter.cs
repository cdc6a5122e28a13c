using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Exposes a snapshot being written as a stream for <see cref="IStateImage.WriteAsync"/>. Writes block on disk I/O.
/// </summary>
internal sealed class SnapshotContentWriter(SnapshotWriter writer) : PlainStream
{
    public override bool CanWrite => true;

    public override long Length => writer.ContentBytes;

    public override long Position
    {
        get => writer.ContentBytes;
        set => throw new NotSupportedException();
    }

    public override void Write(ReadOnlySpan<byte> buffer) => writer.Write(buffer);

    public override void Flush()
    {
        // A snapshot becomes durable only as a whole.
    }
}
