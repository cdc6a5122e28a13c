using System.Text;
using Graft.Run.Supervisor;

namespace Graft.Cli;

/// <summary>Copies the application's directory for the nodes of a trial.</summary>
/// <param name="source">The application's directory, without symbolic links in its path.</param>
/// <param name="skipped">Directories to leave out, such as the trial's own.</param>
internal sealed class TrialCopy(string source, IReadOnlyList<string> skipped)
{
    private static readonly EnumerationOptions Everything = new() { AttributesToSkip = 0, IgnoreInaccessible = false };

    /// <summary>Returns a path relative to a directory, or null if the path leads out of the directory.</summary>
    internal static string? Inside(string directory, string path) =>
        Path.GetRelativePath(directory, path) is var relative && relative.Split('/')[0] != ".." ? relative : null;

    /// <summary>Returns the size of one copy, or any larger number than the limit as soon as it is exceeded.</summary>
    internal long Measure(long limit, CancellationToken cancellation)
    {
        long size = 0;
        foreach (FileSystemInfo entry in Walk(new DirectoryInfo(source), cancellation))
        {
            size += entry is FileInfo { LinkTarget: null } file ? file.Length : 0;
            if (size > limit)
            {
                break;
            }
        }

        return size;
    }

    /// <summary>Creates one copy.</summary>
    /// <param name="target">The new directory.</param>
    /// <param name="omits">Whether to leave out the regular file with this full path.</param>
    /// <param name="cancellation">Cancels the copy.</param>
    internal void CopyTo(string target, Func<string, bool> omits, CancellationToken cancellation)
    {
        Directory.CreateDirectory(target);
        foreach (FileSystemInfo entry in Walk(new DirectoryInfo(source), cancellation))
        {
            string copy = Path.Join(target, Path.GetRelativePath(source, entry.FullName));
            if (entry.LinkTarget is not null)
            {
                File.CreateSymbolicLink(copy, Retarget(entry));
            }
            else if (entry is DirectoryInfo && !OperatingSystem.IsWindows())
            {
                // The owner must be able to fill the directory, and to delete it afterwards.
                Directory.CreateDirectory(
                    copy,
                    entry.UnixFileMode | UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
                );
            }
            else if (IsRegular(entry.FullName) && !omits(entry.FullName))
            {
                File.Copy(entry.FullName, copy);
            }
        }
    }

    // Reading a FIFO would block, and sockets and devices can't be copied.
    private static bool IsRegular(string path) =>
        Linux.TryExamine(Encoding.UTF8.GetBytes(path + '\0'), isLink: true, out FileStatus file)
        && file.Kind == FileKind.Regular;

    // A link into the directory must lead into the copy, or the trial would change the original. Any other link must
    // keep its destination although the copy is somewhere else.
    private string Retarget(FileSystemInfo link)
    {
        string directory = Path.GetDirectoryName(link.FullName)!;
        string destination;
        try
        {
            destination = PhysicalPath.Resolve(link.FullName);
        }
        catch (IOException)
        {
            // The links form a loop, which leads nowhere in the copy either.
            return link.LinkTarget!;
        }

        return Inside(source, destination) is not null ? Path.GetRelativePath(directory, destination) : destination;
    }

    private IEnumerable<FileSystemInfo> Walk(DirectoryInfo directory, CancellationToken cancellation)
    {
        foreach (FileSystemInfo entry in directory.EnumerateFileSystemInfos("*", Everything))
        {
            cancellation.ThrowIfCancellationRequested();
            if (skipped.Contains(entry.FullName, StringComparer.Ordinal))
            {
                continue;
            }

            yield return entry;
            if (entry is DirectoryInfo { LinkTarget: null } inner)
            {
                foreach (FileSystemInfo each in Walk(inner, cancellation))
                {
                    yield return each;
                }
            }
        }
    }
}
