namespace Graft.Run.Supervisor;

/// <summary>Places the mappings that could become writable in a range of addresses that the filter knows.</summary>
/// <remarks>
/// JIT compilers call <c>mprotect</c> constantly, so the filter can't intercept every call. Assuming that each such
/// mapping is written would make every sync of LMDB or bbolt compare the whole file.
/// </remarks>
/// <param name="injector">Repeats an <c>mmap</c> with an address.</param>
internal sealed class WatchedAddresses(CallInjector injector)
{
    // Above the 46 bits of V8's random addresses, and below executables (ELF_ET_DYN_BASE).
    private const ulong Start = 0x4100_0000_0000;
    private const ulong End = 0x5000_0000_0000;
    private const ulong HugePageBytes = 2 << 20;

    // MAP_FIXED, MAP_32BIT and MAP_FIXED_NOREPLACE.
    private const ulong Fixed = 0x10;
    private const ulong Low = 0x40;
    private const ulong FixedIfFree = 0x100000;

    private ulong _next = Start;

    /// <summary>The upper 32 bits of the addresses.</summary>
    internal static (int First, int Count) HighWords => ((int)(Start >> 32), (int)((End - Start) >> 32));

    internal static bool Contains(ByteRange addresses) => addresses is { From: > (long)Start, To: <= (long)End };

    /// <summary>Returns whether an <c>mmap</c> can only succeed within the range.</summary>
    internal static bool IsPlaced(in Notification call) =>
        (call.Argument3 & (Fixed | FixedIfFree)) != 0
        && Contains(ByteRange.OfArguments(call.Argument0, call.Argument1));

    /// <summary>Returns true if a suspended <c>mmap</c> will arrive again, with an address in the range.</summary>
    internal bool TryPlace(CallListener listener, in Notification call)
    {
        if (
            call.Argument0 != 0
            || call.Argument1 > (End - Start) / 2
            || (call.Argument3 & (Fixed | FixedIfFree | Low)) != 0
            || injector.Find(call.Process) is not null
        )
        {
            return false;
        }

        // The gap ends an mprotect that starts below the range.
        ulong length = (call.Argument1 + HugePageBytes - 1) & ~(HugePageBytes - 1);
        ulong address = (_next + HugePageBytes + length <= End ? _next : Start) + HugePageBytes;
        _next = address + length;
        return injector.TryRequest(listener, call, new Placement(call, (long)address));
    }

    private sealed class Placement(Notification call, long address) : Injection
    {
        internal override IEnumerable<Registers> ListCalls(Registers original)
        {
            (long protection, long flags) = unchecked(((long)call.Argument2, (long)(call.Argument3 | FixedIfFree)));
            yield return original.Call(SystemCall.Map, address, (long)call.Argument1, protection, flags);
            if (Result < 0)
            {
                yield return original.Repeat();
            }
        }
    }
}
