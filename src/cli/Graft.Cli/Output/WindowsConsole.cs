using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Cli;

/// <summary>Prepares a Windows console for Unicode text and escape sequences.</summary>
/// <remarks>
/// A console interprets bytes in its code page, which is rarely UTF-8. The code page is shared with other processes and
/// would stay changed after a crash. With UTF-16, .NET leaves it alone, and calls ReadConsoleW and WriteConsoleW
/// (ConsolePal.Windows.cs in dotnet/runtime).
/// </remarks>
internal static partial class WindowsConsole
{
    internal const int StandardOutput = -11;
    internal const int StandardError = -12;

    private const uint ENABLE_VIRTUAL_TERMINAL_PROCESSING = 4;

    private static readonly UnicodeEncoding Utf16 = new(bigEndian: false, byteOrderMark: false);

    /// <summary>Opens standard input, which must not be redirected.</summary>
    internal static TextReader OpenInput()
    {
        Console.InputEncoding = Utf16;
        return Console.In;
    }

    /// <summary>Prepares an output that isn't redirected. Must be called before its stream is opened.</summary>
    /// <param name="output"><see cref="StandardOutput"/> or <see cref="StandardError"/>.</param>
    /// <returns>The encoding that the stream expects.</returns>
    internal static Encoding PrepareOutput(int output)
    {
        nint handle = GetStdHandle(output);
        if (GetConsoleMode(handle, out uint mode) != 0)
        {
            _ = SetConsoleMode(handle, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
        }

        Console.OutputEncoding = Utf16;
        return Utf16;
    }

    [LibraryImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial nint GetStdHandle(int stream);

    [LibraryImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial int GetConsoleMode(nint handle, out uint mode);

    [LibraryImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial int SetConsoleMode(nint handle, uint mode);
}
