using System.Runtime.InteropServices;

namespace Graft.Server;

/// <summary>Computes how many of the process's file descriptors client connections may use.</summary>
/// <remarks>
/// Each connection uses a descriptor. A node that runs out can't create a log segment, respond to another node or start
/// a thread, so clients get only a share and the rest is reserved for the node. .NET also keeps every loaded assembly
/// open, about 360 files for <c>graft start</c>.
/// </remarks>
internal static partial class OpenFiles
{
    // RLIMIT_NOFILE of getrlimit(2).
    private const int OfLinux = 7;
    private const int OfMac = 8;

    private const ulong Assemblies = 400;

    // A page store's control, base and hash files, and two descriptors for each of five journal segments.
    private const ulong PerDatabase = 13;

    // The connections' shares leave this part of the descriptors (1/n).
    private const ulong ReservedPart = 8;

    /// <summary>Returns the limit for one kind of connection.</summary>
    /// <param name="max">The limit if descriptors were unlimited.</param>
    /// <param name="part">
    /// The divisor: these connections may use 1/<c>part</c> of the descriptors that the assemblies leave free.
    /// </param>
    internal static int Share(int max, int part) => Share(max, part, FindLimit());

    internal static int Share(int max, int part, ulong limit)
    {
        ulong left = Math.Max(limit / 4, limit - Math.Min(limit, Assemblies));
        return (int)Math.Clamp(left / (ulong)part, 1, (ulong)max);
    }

    /// <summary>Returns the limit that reserves the databases' descriptors; null if it is met.</summary>
    internal static long? FindNeededLimit(int databases) => FindNeededLimit(databases, FindLimit());

    internal static long? FindNeededLimit(int databases, ulong limit) =>
        Assemblies + ((ulong)databases * PerDatabase * ReservedPart) is var needed && needed > limit
            ? (long)needed
            : null;

    /// <summary>Returns how many named databases fit beside the share of the HTTP connections.</summary>
    internal static int CountDatabasesMax(int connectionsMax) => CountDatabasesMax(connectionsMax, FindLimit());

    internal static int CountDatabasesMax(int connectionsMax, ulong limit) =>
        (Share(int.MaxValue, part: 1, limit) - Share(connectionsMax, part: 2, limit)) / (int)PerDatabase;

    private static ulong FindLimit()
    {
        bool isKnown = OperatingSystem.IsLinux() || OperatingSystem.IsMacOS();
        return isKnown && GetLimit(OperatingSystem.IsLinux() ? OfLinux : OfMac, out Limit limit) == 0
            ? limit.Current
            : ulong.MaxValue;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GetLimit(int resource, out Limit limit);

    private struct Limit
    {
        internal ulong Current;
        internal ulong Largest;
    }
}
