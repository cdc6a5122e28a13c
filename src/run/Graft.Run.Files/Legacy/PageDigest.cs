using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Run.Files;

/// <summary>A digest of every byte of every database.</summary>
/// <remarks>Pages are visited in no particular order, so their hashes are summed.</remarks>
internal sealed class PageDigest(PageImage image, Func<int, ValueTask> pause) : IStateDigest
{
    private const int PlaceBytes = 2 * sizeof(uint);

    private byte[] _page = [];
    private UInt128 _sum;

    public async ValueTask<UInt128> ComputeAsync(CancellationToken cancellation)
    {
        await image.ForEachAsync(Add, pause, cancellation);
        return unchecked(_sum + StateDigest.Of(CatalogCodec.Encode(image.Run, image.Databases)));
    }

    public void Dispose() => image.Dispose();

    // Skip all-zero pages, because in a file they are indistinguishable from pages that were never written.
    private void Add(PageDatabase database, uint number, ReadOnlySpan<byte> page)
    {
        if (!page.ContainsAnyExcept((byte)0))
        {
            return;
        }

        int length = PlaceBytes + page.Length;
        _page = _page.Length < length ? new byte[length] : _page;
        BinaryPrimitives.WriteInt32LittleEndian(_page, database.Id);
        BinaryPrimitives.WriteUInt32LittleEndian(_page.AsSpan(sizeof(uint)), number);
        page.CopyTo(_page.AsSpan(PlaceBytes));
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(_page.AsSpan(0, length), hash);
        _sum = unchecked(_sum + BinaryPrimitives.ReadUInt128BigEndian(hash));
    }
}
