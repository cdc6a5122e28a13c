namespace Graft.Sqlite;

/// <summary>Maps WAL frames to pages (<c>WAL-INDEX FORMAT</c> in SQLite's wal.c).</summary>
internal abstract unsafe class WalIndex
{
    internal const int BlockBytes = 32 * 1024;

    /// <summary>
    /// The size of the two header copies plus the state shared by checkpoints and readers (<c>WalCkptInfo</c>).
    /// </summary>
    protected const int HeadBytes = 136;

    private const int FramesPerBlock = 4096;
    private const int FramesInFirstBlock = 4062;
    private const int Slots = 8192;

    /// <summary>Returns the block that contains a frame (<c>walFramePage</c>).</summary>
    internal static int BlockOf(uint frame) =>
        (int)((frame + FramesPerBlock - FramesInFirstBlock - 1) / FramesPerBlock);

    /// <summary>Returns the page number of a one-based frame; 0 if the frame is not in the index.</summary>
    internal uint PageOf(uint frame)
    {
        int index = BlockOf(frame);
        byte* block = Block(index);
        return block == null ? 0 : PagesOf(block, index)[frame - 1 - FramesBefore(index)];
    }

    /// <summary>Returns the first frame, up to the given last one, that contains a page; 0 if there is none.</summary>
    internal uint FirstFrameOf(uint page, uint last)
    {
        for (int index = 0; last > 0 && index <= BlockOf(last); index++)
        {
            byte* block = Block(index);
            uint first = block == null ? 0 : Find(block, index, page);
            if (first > 0)
            {
                return first <= last ? first : 0;
            }
        }

        return 0;
    }

    /// <summary>Returns the memory of a block; null if it does not exist.</summary>
    protected abstract byte* Block(int index);

    private static uint FramesBefore(int block) =>
        block == 0 ? 0 : (uint)(FramesInFirstBlock + ((block - 1) * FramesPerBlock));

    private static uint* PagesOf(byte* block, int index) => (uint*)(index == 0 ? block + HeadBytes : block);

    // Like walFindFrame, but finds the first frame instead of the last.
    private static uint Find(byte* block, int index, uint page)
    {
        uint* pages = PagesOf(block, index);
        ushort* slots = (ushort*)(block + (FramesPerBlock * sizeof(uint)));
        uint first = 0;
        int slot = (int)(page * 383L % Slots);
        for (int i = 0; i < Slots && slots[slot] != 0; i++)
        {
            uint number = slots[slot];
            if (pages[number - 1] == page && (first == 0 || number < first))
            {
                first = number;
            }

            slot = (slot + 1) % Slots;
        }

        return first == 0 ? 0 : FramesBefore(index) + first;
    }
}
