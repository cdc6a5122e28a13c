using System.Numerics;

namespace Graft.Pages;

/// <summary>The memory of one or more page caches: a table of slots for each page size. Thread-safe.</summary>
internal sealed class CacheSlots(long bytesPerPageSize)
{
    private readonly Slot[]?[] _tables = new Slot[]?[17];
    private uint _owners;

    /// <summary>Returns a number that distinguishes one cache's pages from those of the others.</summary>
    internal uint AddOwner() => Interlocked.Increment(ref _owners) - 1;

    internal ref Slot At(int pageSize, uint hash)
    {
        ref Slot[]? table = ref _tables[BitOperations.Log2((uint)pageSize)];
        if (Volatile.Read(ref table) is null)
        {
            Interlocked.CompareExchange(ref table, new Slot[Math.Max(1, bytesPerPageSize / pageSize)], null);
        }

        return ref table![hash % (uint)table.Length];
    }

    internal struct Slot
    {
        internal long Sequence;
        internal ulong Generation;
        internal ulong Link;
        internal byte[]? Bytes;
        internal uint Page;
        internal uint Owner;
    }
}
