using Graft.Consensus;

namespace Graft.Pages.Tests;

/// <summary>Makes the same random changes to several files.</summary>
internal static class RandomEdits
{
    internal const int PagesMax = 24;

    internal static void Apply(SeededRandom random, int edits, params IPageFile[] files)
    {
        for (int edit = 0; edit < edits; edit++)
        {
            ulong seed = random.NextUInt64();
            Array.ForEach(files, file => Edit(new SeededRandom(seed), file));
        }
    }

    private static void Edit(SeededRandom random, IPageFile file)
    {
        if (file.PageCount == 0 || random.Chance(150))
        {
            file.SetPageCount((uint)random.NextBelow(PagesMax + 1));
            return;
        }

        uint page = (uint)random.NextBelow(file.PageCount) + 1;
        if (random.Chance(500))
        {
            Scribble(random, file.Modify(page));
            return;
        }

        byte[] contents = new byte[file.PageSize];
        if (random.Chance(700))
        {
            file.Read(page, contents);
        }

        Scribble(random, contents);
        file.Write(page, contents);
    }

    // Changes nothing, single bytes, or runs with gaps around the length at which the encoder starts a new range.
    private static void Scribble(SeededRandom random, Span<byte> page)
    {
        for (ulong runs = random.NextBelow(4); runs > 0; runs--)
        {
            int start = random.Chance(200) ? 0 : (int)random.NextBelow((ulong)page.Length);
            int end = random.Chance(200) ? page.Length : Math.Min(page.Length, start + 1 + (int)random.NextBelow(40));
            int step = random.Chance(500) ? 1 : 1 + (int)random.NextBelow(20);
            for (int at = end - 1; at >= start; at -= step)
            {
                page[at] = (byte)random.NextBelow(256);
            }
        }
    }
}
