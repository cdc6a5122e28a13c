using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>Protects secrets and data that the shell redirects to a file, which is usually world-readable.</summary>
internal static class PrivateOutput
{
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>If standard output is a world-readable file, makes it accessible only to its owner.</summary>
    /// <remarks>A file that only its group can read was shared deliberately, and keeps its mode.</remarks>
    internal static void Restrict(Invocation run)
    {
        using SafeFileHandle? file = run.Terminal.OpenOutputFile();
        if (file is null || OperatingSystem.IsWindows())
        {
            return;
        }

        try
        {
            UnixFileMode mode = File.GetUnixFileMode(file);
            if (mode.HasFlag(UnixFileMode.OtherRead))
            {
                File.SetUnixFileMode(file, mode & Owner);
            }
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // Under sudo the file may have another owner, and some file systems have no modes. A scheduled dump must
            // still be written.
            run.Warn("warning: other users can read the output file, and its permissions can't be changed");
        }
    }
}
