using System.Buffers.Binary;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>Reads single pages of one database in a <see cref="PageImage"/>. Not thread-safe.</summary>
/// <param name="image">The image.</param>
/// <param name="database">The database.</param>
/// <param name="places">The pages that are in journals (<see cref="PageMap.CopyPlaces"/>).</param>
/// <param name="floor">The last valid page of the database's file.</param>
internal sealed class LegacyPages(PageImage image, PageDatabase database, Dictionary<uint, long> places, uint floor)
    : IPageSource
{
    // The decompressed pages of the record that was read last.
    private (int Journal, long Offset) _record = (-1, 0);
    private byte[] _pages = [];

    public int PageSize => database.PageSize;

    public uint PageCount => database.Size;

    /// <summary>Reads all pages, because this store keeps no checksum.</summary>
    public ulong Checksum
    {
        get
        {
            byte[] buffer = new byte[PageSize];
            ulong sum = 0;
            for (uint done = 0; done < PageCount; done++)
            {
                sum = unchecked(sum + Read(done + 1, buffer));
            }

            return sum;
        }
    }

    public ulong Read(uint page, Span<byte> destination)
    {
        PageArguments.CheckPage(this, page, destination.Length);
        if (places.TryGetValue(page, out long place))
        {
            (int journal, long offset, int index) = PageMap.Locate(place);
            if (_record != (journal, offset))
            {
                _pages = Unpack(image.Journals[journal].File, offset);
                _record = (journal, offset);
            }

            _pages.AsSpan(index * PageSize, PageSize).CopyTo(destination);
        }
        else if (page <= floor && image.FileOf(database) is { } file)
        {
            FileBytes.ReadOrZero(file, destination, (page - 1L) * PageSize);
        }
        else
        {
            destination.Clear();
        }

        return PageHash.Of(page, destination);
    }

    private static byte[] Unpack(IDiskFile journal, long offset)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        FileBytes.ReadOrZero(journal, length, offset);

        // The command follows the record's header and its log index.
        byte[] bytes = new byte[BinaryPrimitives.ReadInt32LittleEndian(length) - sizeof(ulong)];
        FileBytes.ReadOrZero(journal, bytes, offset + Journal.RecordHeadBytes + sizeof(ulong));
        if (PageCommand.TryRead(bytes) is { } command)
        {
            byte[] pages = new byte[command.Pages.Count * command.PageSize];
            if (command.Pages.TryUnpack(pages))
            {
                return pages;
            }
        }

        throw new InvalidDataException(
            "The page journal is corrupt: pages that were valid when written can no longer be decompressed."
        );
    }
}
