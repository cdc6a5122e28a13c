using Slot = Graft.Pages.CacheSlots.Slot;

namespace Graft.Pages;

/// <summary>A bounded cache of verified, committed pages. Thread-safe, and no call ever waits.</summary>
/// <remarks>
/// Each page maps to one slot, so a new version of a page takes the place of the old one. A slot is a sequence lock: a
/// reader that overlaps with a write reports a miss, and a writer that overlaps with another gives way.
/// </remarks>
internal sealed class PageCache(CacheSlots slots)
{
    private readonly uint _owner = slots.AddOwner();
    private long _bytes;

    /// <summary>The memory that this cache has allocated for pages.</summary>
    internal long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Copies a page if the cache holds the contents that a link identifies.</summary>
    internal bool TryRead(Generation generation, uint page, ulong link, Span<byte> destination)
    {
        ref Slot slot = ref SlotOf(generation, page);
        long sequence = Volatile.Read(ref slot.Sequence);
        if (
            (sequence & 1) != 0
            || slot.Link != link
            || slot.Page != page
            || slot.Owner != _owner
            || slot.Generation != generation.Number
            || slot.Bytes is not { } bytes
        )
        {
            return false;
        }

        bytes.CopyTo(destination);
        Volatile.ReadBarrier();
        return Volatile.Read(ref slot.Sequence) == sequence;
    }

    internal void Add(Generation generation, uint page, ulong link, ReadOnlySpan<byte> bytes)
    {
        ref Slot slot = ref SlotOf(generation, page);
        long sequence = Volatile.Read(ref slot.Sequence);
        if ((sequence & 1) != 0 || Interlocked.CompareExchange(ref slot.Sequence, sequence + 1, sequence) != sequence)
        {
            return;
        }

        if (slot.Bytes is null)
        {
            slot.Bytes = new byte[bytes.Length];
            Interlocked.Add(ref _bytes, bytes.Length);
        }

        bytes.CopyTo(slot.Bytes);
        (slot.Owner, slot.Generation, slot.Page, slot.Link) = (_owner, generation.Number, page, link);
        Volatile.Write(ref slot.Sequence, sequence + 2);
    }

    // Consecutive pages take consecutive slots. The multipliers keep the first pages of different files apart.
    private ref Slot SlotOf(Generation generation, uint page) =>
        ref slots.At(
            generation.PageSize,
            unchecked(((uint)generation.Number * 0x9E3779B1) + (_owner * 0x85EBCA6B) + page)
        );
}
