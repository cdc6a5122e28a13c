namespace Graft.Run.Files;

/// <summary>Bounds the memory of the tree's <see cref="FilePatch"/> records by forgetting the oldest.</summary>
internal sealed class RecentPatches
{
    private const int BytesMax = 4 << 20;

    private readonly Queue<FilePatch> _patches = new();
    private long _bytes;

    internal FilePatch Add(FilePatch patch)
    {
        _patches.Enqueue(patch);
        for (_bytes += patch.Bytes; _bytes > BytesMax; )
        {
            FilePatch oldest = _patches.Dequeue();
            _bytes -= oldest.Bytes;
            oldest.Forget();
        }

        return patch;
    }
}
