using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>A snapshot that is being written, as a stream for <see cref="IStateImage.WriteAsync"/>. It blocks while the disk does.</summary>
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
        // Nothing is durable before all of it is.
    }
}
