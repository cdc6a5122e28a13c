using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// Tunes the C library's heap, from which SQLite allocates and which retains freed memory. Affects only glibc.
/// </summary>
/// <remarks>
/// Once a large block has been freed, glibc serves later ones from per-thread heaps and retains up to twice that size
/// in each (mallopt(3), M_MMAP_THRESHOLD). With sixteen readers that adds up to a gigabyte.
/// </remarks>
internal static class NativeHeap
{
    // M_MMAP_THRESHOLD in malloc.h.
    private const int MappedFrom = -3;
    private const int MappedBytes = 1 << 20;

    private delegate int Set(int parameter, int value);

    private delegate int Trim(nint pad);

    /// <summary>Makes large blocks return to the OS as soon as they are freed. Affects the whole process.</summary>
    internal static void ReturnLongValues() => Find<Set>("mallopt")?.Invoke(MappedFrom, MappedBytes);

    /// <summary>Returns free heap memory to the OS.</summary>
    internal static void Return() => Find<Trim>("malloc_trim")?.Invoke(0);

    private static T? Find<T>(string name)
        where T : Delegate =>
        OperatingSystem.IsLinux()
        && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), name, out nint function)
            ? Marshal.GetDelegateForFunctionPointer<T>(function)
            : null;
}
