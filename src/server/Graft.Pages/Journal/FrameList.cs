namespace Graft.Pages;

/// <summary>
/// The frames of one segment, in order of writing. One thread appends. Other threads read, without locks, the frames
/// to which they have obtained links.
/// </summary>
internal sealed class FrameList
{
    private const int ChunkFrames = 256;

    private readonly List<(int Start, int End)> _rolledBack = [];
    private volatile Frame[][] _chunks = [];

    internal int Count { get; private set; }

    internal ref readonly Frame this[int slot] => ref _chunks[slot / ChunkFrames][slot % ChunkFrames];

    /// <summary>Appends a frame and returns its slot.</summary>
    internal int Add(in Frame frame)
    {
        (int chunk, int index) = Math.DivRem(Count, ChunkFrames);
        Frame[][] chunks = _chunks;
        if (index == 0)
        {
            if (chunk == chunks.Length)
            {
                Array.Resize(ref chunks, (2 * chunk) + 1);
            }

            chunks[chunk] = new Frame[ChunkFrames];
            _chunks = chunks;
        }

        chunks[chunk][index] = frame;
        return Count++;
    }

    /// <summary>
    /// Excludes the frames from a slot on from <see cref="LiveSlots"/>. They stay in place, because a reader may be
    /// following their links to older frames.
    /// </summary>
    internal void MarkRolledBack(int start) => _rolledBack.Add((start, Count));

    /// <summary>Enumerates the slots that were not rolled back. The segment must no longer be written.</summary>
    internal IEnumerable<int> LiveSlots()
    {
        int slot = 0;
        foreach ((int start, int end) in _rolledBack.Append((Count, Count)))
        {
            for (; slot < start; slot++)
            {
                yield return slot;
            }

            slot = end;
        }
    }
}
