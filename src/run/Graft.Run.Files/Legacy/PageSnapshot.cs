using System.Buffers.Binary;

namespace Graft.Run.Files;

/// <summary>A snapshot of all databases and of the received parts of incomplete transactions.</summary>
internal sealed class PageSnapshot(PageImage state) : IStateImage
{
    public async ValueTask WriteAsync(Stream image, CancellationToken cancellation)
    {
        var head = new BinaryWriter(image);
        head.Write(CatalogCodec.SnapshotMagic);
        CatalogCodec.Write(head, state.Run, state.Databases);
        head.Flush();
        var pages = new PageSetWriter(image);
        await state.ForEachAsync(pages.Add, pause: null, cancellation);
        pages.End();
        state.ForEachOpen(part => Write(image, part.Span), cancellation);
        Write(image, default);
    }

    private static void Write(Stream image, ReadOnlySpan<byte> part)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, part.Length);
        image.Write(length);
        image.Write(part);
    }

    public void Dispose() => state.Dispose();
}
