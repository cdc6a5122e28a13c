using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>Protects secrets and data that are redirected to a file, which is usually world-readable.</summary>
internal static class PrivateOutput
{
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>If standard output is a world-readable file, makes it accessible only to its owner.</summary>
    /// <remarks>A file that only its group can read was shared deliberately, and keeps its mode.</remarks>
    internal static void Restrict(Invocation run)
    {
        using SafeFileHandle? file = run.Terminal.OpenOutputFile();
        if (file is not null)
        {
            Restrict(run, file);
        }
    }

    /// <summary>Creates a file that only its owner can read, or empties and restricts an existing one.</summary>
    /// <remarks>Like a shell's redirection, this follows a symbolic link, and can open a pipe or a device.</remarks>
    internal static StreamWriter Create(Invocation run, string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        var file = new FileStream(path, options);
        if (file.SafeFileHandle.Type == FileHandleType.RegularFile)
        {
            Restrict(run, file.SafeFileHandle);
        }

        return new StreamWriter(file) { NewLine = "\n" };
    }

    private static void Restrict(Invocation run, SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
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
