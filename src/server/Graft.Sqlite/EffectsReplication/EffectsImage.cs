using Graft.Network;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>A pinned version of the database, written as a header and the raw pages.</summary>
/// <remarks>SQLite's backup API changes bytes in page 1, after which later effects would fail their checksum.</remarks>
/// <param name="pin">The version. This object takes ownership of the pin.</param>
/// <param name="structure">Checks the version before it is written.</param>
/// <param name="store">The version's store.</param>
/// <param name="saved">Called once the snapshot of an undamaged database is durable.</param>
/// <param name="budgets">Limits the images that are written at once; null for no limit.</param>
internal sealed class EffectsImage(
    ReaderPin pin,
    StructureCheck structure,
    PageStore store,
    Action saved,
    NodeBudgets? budgets
) : IFlushingImage
{
    private const int PageBytes = FixedSettings.PageSize;
    private const int PagesPerWrite = 256;

#pragma warning disable CA2213 // Disposed through Interlocked.Exchange.
    private ReaderPin? _pin = pin;
#pragma warning restore CA2213
    private bool _isSound;

    public void Dispose() => Interlocked.Exchange(ref _pin, null)?.Dispose();

    /// <inheritdoc/>
    /// <remarks>
    /// Structural damage does not fail the snapshot. All nodes have the same pages, so none could take a snapshot, and
    /// the log would fill every disk.
    /// </remarks>
    public async ValueTask WriteAsync(Stream image, CancellationToken cancellation)
    {
        ReaderPin open = _pin ?? throw new ObjectDisposedException(nameof(EffectsImage));
        store.Flush();
        SemaphoreSlim? slots = budgets?.SnapshotSlots(open.Version.FileBytes);
        await (slots?.WaitAsync(cancellation) ?? Task.CompletedTask);
        try
        {
            await CheckAndWriteAsync(open, image, cancellation);
        }
        finally
        {
            slots?.Release();
        }
    }

    public void OnSnapshotDurable()
    {
        if (_isSound)
        {
            saved();
        }
    }

    private async ValueTask CheckAndWriteAsync(ReaderPin open, Stream image, CancellationToken cancellation)
    {
        bool isDamaged = await structure.FindsDamageAsync(open, cancellation);
        FileVersion file = open.Version.File(StoredFile.Id);
        ExecutionId last = ExecutionTag.Read(open.Version.Tag.Span);
        var header = new EffectsImageHeader(file.PageCount, file.Checksum, last, isDamaged);
        await image.WriteAsync(header.Encode(), cancellation);

        // The log is compacted after a snapshot, so don't finish an image that no node would accept.
        ulong checksum = await WritePagesAsync(file, image, cancellation);
        if (checksum != header.Checksum)
        {
            throw new InvalidDataException(
                $"The pages of the snapshot have the checksum {checksum:x16} instead of {header.Checksum:x16}. "
                    + "Check this machine's memory."
            );
        }

        _isSound = !isDamaged;
    }

    private static async ValueTask<ulong> WritePagesAsync(
        FileVersion file,
        Stream image,
        CancellationToken cancellation
    )
    {
        ulong checksum = 0;
        byte[] buffer = NetworkBuffers.Pool.Rent(PagesPerWrite * PageBytes);
        try
        {
            for (long first = 1; first <= file.PageCount; first += PagesPerWrite)
            {
                int count = (int)Math.Min(PagesPerWrite, file.PageCount - first + 1);
                file.ReadMany((uint)first, buffer.AsSpan(0, count * PageBytes));
                for (int i = 0; i < count; i++)
                {
                    ulong hash = PageHash.Of((uint)(first + i), buffer.AsSpan(i * PageBytes, PageBytes));
                    checksum = unchecked(checksum + hash);
                }

                await image.WriteAsync(buffer.AsMemory(0, count * PageBytes), cancellation);
            }
        }
        finally
        {
            NetworkBuffers.Pool.Return(buffer);
        }

        return checksum;
    }
}
