using System.Buffers.Binary;
using Graft.Pages;
using Graft.Run.Files;

namespace Graft.Run;

/// <summary>The body of a pages or audit message.</summary>
/// <param name="Size">The database size, in pages.</param>
/// <param name="PageSize">The page size, in bytes.</param>
/// <param name="Numbers">The page numbers.</param>
/// <param name="Pages">The concatenated pages, in the message's buffer.</param>
internal readonly record struct ReceivedPages(uint Size, int PageSize, Memory<uint> Numbers, Memory<byte> Pages)
{
    internal static ReceivedPages Read(Memory<byte> body, int pageSize)
    {
        const int Counts = 8;
        uint[] numbers = new uint[BinaryPrimitives.ReadInt32LittleEndian(body.Span[4..])];
        for (int i = 0; i < numbers.Length; i++)
        {
            numbers[i] = BinaryPrimitives.ReadUInt32LittleEndian(body.Span[(Counts + (4 * i))..]);
        }

        return new ReceivedPages(
            BinaryPrimitives.ReadUInt32LittleEndian(body.Span),
            pageSize,
            numbers,
            body.Slice(Counts + (4 * numbers.Length), numbers.Length * pageSize)
        );
    }

    /// <summary>
    /// Removes the pages that equal those of a replicated database. Overwrites this instance's buffers.
    /// </summary>
    /// <param name="tree">The replica.</param>
    /// <param name="name">The database.</param>
    /// <param name="hasSameSize">Whether the replica has that database, with the same size and page size.</param>
    internal ReceivedPages RemoveUnchanged(ITreeReader tree, TreePath name, out bool hasSameSize)
    {
        using ITreeContent? content = tree.Open(name);
        IPageSource? replica = content?.Pages;
        hasSameSize = replica?.PageSize == PageSize && replica.PageCount == Size;
        if (replica?.PageSize != PageSize)
        {
            return this;
        }

        byte[] replicated = new byte[PageSize];
        int kept = 0;
        for (int index = 0; index < Numbers.Length; index++)
        {
            uint number = Numbers.Span[index];
            Span<byte> page = Pages.Span.Slice(index * PageSize, PageSize);
            if (number <= replica.PageCount)
            {
                replica.Read(number, replicated);
                if (page.SequenceEqual(replicated))
                {
                    continue;
                }
            }

            Numbers.Span[kept] = number;
            page.CopyTo(Pages.Span[(kept++ * PageSize)..]);
        }

        return this with
        {
            Numbers = Numbers[..kept],
            Pages = Pages[..(kept * PageSize)],
        };
    }
}
