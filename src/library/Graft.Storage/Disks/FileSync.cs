using Microsoft.Win32.SafeHandles;

namespace Graft.Storage;

/// <summary>Makes files durable that aren't written through an <see cref="IDisk"/>, such as backups.</summary>
/// <remarks>
/// Graft calls fsync directly (docs/internals/decisions/0007-own-flush.md). Unlike a data directory, these files may
/// be on a file system that doesn't support fsync at all.
/// </remarks>
internal static class FileSync
{
    /// <summary>Writes the stream's buffer, and fsyncs the file.</summary>
    /// <exception cref="IOException">The data may not be on the disk.</exception>
    internal static void Flush(FileStream file)
    {
        file.Flush();
        Flush(file.SafeFileHandle, file.Name);
    }

    /// <summary>Fsyncs a file's contents and attributes.</summary>
    /// <exception cref="IOException">The data may not be on the disk.</exception>
    internal static void Flush(SafeFileHandle file, string path, ISystemCalls? calls = null)
    {
        // On Linux, Flush is fdatasync, which may omit the permissions. FlushDirectory is a full fsync of any handle.
        calls ??= SystemCalls.Current;
        Run(OperatingSystem.IsLinux() ? calls.FlushDirectory : calls.Flush, file, path, calls);
    }

    /// <summary>Fsyncs the directory that contains a path, so that a new name survives a power failure.</summary>
    /// <exception cref="IOException">The name may not be on the disk.</exception>
    internal static void FlushName(string path, ISystemCalls? calls = null)
    {
        calls ??= SystemCalls.Current;
        string directory = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)))!;
        SystemResult opened = calls.Open(directory, SystemOpen.Directory, out SafeFileHandle handle);
        using (handle)
        {
            if (!opened.Failed)
            {
                Run(calls.FlushDirectory, handle, directory, calls);
            }
            else if (calls.Classify(opened.Error) != DiskError.Denied)
            {
                // A directory that may be written but not read can never be fsynced, so that case isn't an error.
                throw new IOException($"Could not open '{directory}' to fsync it: {calls.Describe(opened.Error)}");
            }
        }
    }

    private static void Run(
        Func<SafeFileHandle, SystemResult> flush,
        SafeFileHandle handle,
        string path,
        ISystemCalls calls
    )
    {
        SystemResult result;
        do
        {
            result = flush(handle);
        } while (result.Failed && calls.IsInterrupted(result.Error));

        // After a write, EROFS means that an error has made the file system read-only, not that it lacks fsync.
        if (result.Failed && (!calls.HasNoFlush(result.Error) || calls.Classify(result.Error) == DiskError.Denied))
        {
            throw new IOException(
                $"Could not fsync '{path}': {calls.Describe(result.Error).TrimEnd('.')}. The data may not be on the "
                    + "disk. Check the disk and its free space, and try again."
            );
        }
    }
}
