namespace Graft.Storage;

/// <summary>A pool of free entry index blocks.</summary>
internal sealed class EntryIndexPool
{
    private readonly Stack<uint[]> _free = new();

    internal uint[] Rent() => _free.TryPop(out uint[]? block) ? block : new uint[EntryIndex.BlockSize];

    internal void Return(uint[] block)
    {
        Array.Clear(block);
        _free.Push(block);
    }
}
