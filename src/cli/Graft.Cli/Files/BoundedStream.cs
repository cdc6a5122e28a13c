using Graft.Network;

namespace Graft.Cli;

/// <summary>Reads a file up to a fixed length, even if the file grows.</summary>
internal sealed class BoundedStream(FileStream file, long length) : PlainStream
{
    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override long Length => length;

    public override long Position
    {
        get => file.Position;
        set => file.Position = value;
    }

    public override int Read(Span<byte> buffer) =>
        file.Read(buffer[..(int)Math.Clamp(length - file.Position, 0, buffer.Length)]);

    public override long Seek(long offset, SeekOrigin origin) =>
        file.Seek(
            origin == SeekOrigin.End ? length + offset : offset,
            origin == SeekOrigin.End ? SeekOrigin.Begin : origin
        );
}
