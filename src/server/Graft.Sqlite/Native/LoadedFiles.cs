using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Finds the file from which a native function was loaded.</summary>
internal static unsafe partial class LoadedFiles
{
    /// <summary>Returns the path of the library that contains an address, or null if the system doesn't know.</summary>
    /// <remarks>
    /// On macOS, <see cref="Process.Modules"/> lists only the executable (ProcessManager.BSD.cs in dotnet/runtime). On
    /// Windows, its cost is quadratic in the number of loaded assemblies, which amounts to seconds under Wine.
    /// </remarks>
    internal static string? Find(nint address) =>
        OperatingSystem.IsMacOS() ? AskLoader(address)
        : OperatingSystem.IsWindows() ? AskWindowsLoader(address)
        : SearchModules(address);

    /// <summary>Calls dladdr(3), which Windows lacks.</summary>
    internal static string? AskLoader(nint address)
    {
        // Dl_info consists of four pointers, and the first one is the path.
        nint* info = stackalloc nint[4];
        return
            NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "dladdr", out nint function)
            && ((delegate* unmanaged[Cdecl]<nint, nint*, int>)function)(address, info) != 0
            ? Marshal.PtrToStringUTF8(info[0])
            : null;
    }

    private static string? AskWindowsLoader(nint address)
    {
        const uint UnchangedReferenceCount = 2;
        const uint FromAddress = 4;
        if (GetModuleHandleExW(FromAddress | UnchangedReferenceCount, address, out nint module) == 0)
        {
            return null;
        }

        // No Windows path is longer than 32,767 characters.
        char[] path = new char[1 << 15];
        fixed (char* start = path)
        {
            int length = GetModuleFileNameW(module, start, path.Length);
            return length > 0 ? new string(path, 0, length) : null;
        }
    }

    private static string? SearchModules(nint address)
    {
        using var process = Process.GetCurrentProcess();
        return process
            .Modules.Cast<ProcessModule>()
            .FirstOrDefault(module =>
                address >= module.BaseAddress && address < module.BaseAddress + module.ModuleMemorySize
            )
            ?.FileName;
    }

    [LibraryImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial int GetModuleHandleExW(uint flags, nint address, out nint module);

    [LibraryImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial int GetModuleFileNameW(nint module, char* path, int capacity);
}
