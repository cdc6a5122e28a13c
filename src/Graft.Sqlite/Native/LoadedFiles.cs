using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Finds the file from which a native function was loaded.</summary>
internal static unsafe class LoadedFiles
{
    /// <summary>Returns the path of the library that contains an address, or null if the system doesn't know.</summary>
    /// <remarks>
    /// On macOS, <see cref="Process.Modules"/> lists only the executable (ProcessManager.BSD.cs in dotnet/runtime).
    /// </remarks>
    internal static string? Find(nint address) =>
        OperatingSystem.IsMacOS() ? AskLoader(address) : SearchModules(address);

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
}
