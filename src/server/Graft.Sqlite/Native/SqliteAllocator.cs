using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.
#pragma warning disable MA0012 // Callers handle a refusal like any other failed allocation.

namespace Graft.Sqlite;

/// <summary>
/// An allocator for SQLite that charges each block to the thread's <see cref="MemoryScope"/>
/// (https://sqlite.org/c3ref/mem_methods.html).
/// </summary>
/// <remarks>
/// <c>sqlite3_hard_heap_limit64</c> is no substitute: it fails whichever allocation comes next, even one for a
/// committed entry or for another node in the process (<c>mallocWithAlarm</c> in malloc.c).
/// </remarks>
internal static unsafe class SqliteAllocator
{
    private const int ConfigureMalloc = 4;
    private const int ConfigureGetMalloc = 5;
    private const int ConfigurePageCache = 7;
    private const int ConfigureMemoryStatus = 9;

    [ThreadStatic]
    private static bool _hasFailed;

    /// <summary>Returns whether the machine has denied this thread an allocation since the last call.</summary>
    internal static bool TakeFailure() => Interlocked.Exchange(ref _hasFailed, false);

    /// <summary>Replaces the allocator of a library that no other code uses.</summary>
    /// <exception cref="SqliteLibraryException">The library is already initialized.</exception>
    internal static void Install(SqliteLibrary library)
    {
        // The members of sqlite3_mem_methods. The defaults for xRoundup, xInit and xShutdown stay.
        nint* methods = stackalloc nint[8];
        Configure(library, ConfigureGetMalloc, (nint)methods);
        methods[0] = (nint)(delegate* unmanaged[Cdecl]<int, void*>)&OnAllocate;
        methods[1] = (nint)(delegate* unmanaged[Cdecl]<void*, void>)&OnFree;
        methods[2] = (nint)(delegate* unmanaged[Cdecl]<void*, int, void*>)&OnResize;
        methods[3] = (nint)(delegate* unmanaged[Cdecl]<void*, int>)&OnSize;
        Configure(library, ConfigureMalloc, (nint)methods);

        // SQLite's own statistics would add a global lock and a second callback to every allocation.
        Configure(library, ConfigureMemoryStatus, 0);

        // By default each cache starts with 20 pages that it can't release (pcache1InitBulk in pcache1.c).
        Configure(library, ConfigurePageCache, 0);
    }

    /// <summary>Allocates a block for one of Graft's SQL functions.</summary>
    /// <exception cref="OutOfMemoryException">The budget or the machine has no room.</exception>
    internal static byte* Allocate(int bytes)
    {
        void* block = Resize(null, bytes);
        return block != null ? (byte*)block : throw new InsufficientMemoryException();
    }

    /// <summary>Frees a block, on any thread. Does nothing for null.</summary>
    internal static void Free(void* block)
    {
        if (block != null)
        {
            Header* header = (Header*)block - 1;
            Credit(header->Counter, header->Bytes);
            NativeMemory.Free(header);
        }
    }

    // Both sizes are charged while a block is resized, because the C library may have to copy it.
    private static void* Resize(void* block, int bytes)
    {
        long size = (long)bytes + sizeof(Header);
        long* counter = null;
        if (MemoryScope.Current is { } scope && (counter = scope.TryCharge(size)) == null)
        {
            return null;
        }

        if (counter == null && CommittedMemory.Current is { } memory)
        {
            memory.Charge(size);
            counter = memory.Counter;
        }

        Header* header = block == null ? null : (Header*)block - 1;
        try
        {
            header = (Header*)NativeMemory.Realloc(header, (nuint)size);
        }
        catch (OutOfMemoryException)
        {
            _hasFailed = true;
            Credit(counter, size);
            return null;
        }

        if (block != null)
        {
            Credit(header->Counter, header->Bytes);
        }

        header->Counter = counter;
        header->Bytes = size;
        return header + 1;
    }

    private static void Credit(long* counter, long bytes)
    {
        if (counter != null)
        {
            SqliteMemory.Add(counter, -bytes);
            MemoryScope.Current?.RecordFreed(bytes);
        }
    }

    // Passes two more arguments of zero, which most operations ignore.
    private static void Configure(SqliteLibrary library, int operation, nint argument)
    {
        nint configure = library.Export("sqlite3_config");
        int code = SqliteLibrary.StackVariadics
            ? (
                (delegate* unmanaged[Cdecl]<
                    int,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    int>)configure
            )(operation, 0, 0, 0, 0, 0, 0, 0, argument, 0, 0)
            : ((delegate* unmanaged[Cdecl]<int, nint, int, int, int>)configure)(operation, argument, 0, 0);
        if (code != ResultCode.Ok)
        {
            throw new SqliteLibraryException(
                $"Can't limit the memory of SQLite at '{library.Name}', because other code in this process already "
                    + "uses that library. Specify a copy of the file."
            );
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void* OnAllocate(int bytes)
    {
        try
        {
            return Resize(null, bytes);
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
            return null;
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void* OnResize(void* block, int bytes)
    {
        try
        {
            return Resize(block, bytes);
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
            return null;
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void OnFree(void* block)
    {
        try
        {
            Free(block);
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnSize(void* block)
    {
        try
        {
            return block == null ? 0 : (int)(((Header*)block - 1)->Bytes - sizeof(Header));
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    // Precedes each block. The size preserves the C library's alignment.
    [StructLayout(LayoutKind.Sequential, Size = 16)]
    private struct Header
    {
        internal long Bytes;
        internal long* Counter;
    }
}
