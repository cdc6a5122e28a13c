using Graft.Storage;

namespace Graft.Cli;

/// <summary>Holds a private directory in the temporary directory, and removes those of killed processes.</summary>
/// <remarks>
/// Such a directory may contain the plaintext of an encrypted backup. Its owner holds a lock on a file inside it, which
/// the operating system releases however the process ends.
/// </remarks>
internal sealed class ScratchLease : IDisposable
{
    private const string Prefix = "graft-scratch-";
    private const string LockName = "lock";
    private const string ContentsName = "files";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly string _root = Directory.CreateTempSubdirectory(Prefix).FullName;
    private readonly FileStream _lock;

    internal ScratchLease()
    {
        // The file gets its name only once it is locked, so that no other process mistakes it for a leftover.
        string draft = Path.Join(_root, $"{LockName}.new");
        File.WriteAllBytes(draft, []);
        _lock = new FileStream(draft, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);

        // Some file systems have no locks, and DOTNET_SYSTEM_IO_DISABLEFILELOCKING turns them off.
        if (IsLocked(draft))
        {
            File.Move(draft, Path.Join(_root, LockName));
            RemoveLeftovers(Path.GetDirectoryName(_root)!);
        }

        Directory.CreateDirectory(Contents);
    }

    /// <summary>The directory for the owner's files.</summary>
    internal string Contents => Path.Join(_root, ContentsName);

    public void Dispose()
    {
        using (_lock)
        {
            DeleteContents(_root);
            File.Delete(Path.Join(_root, LockName));
        }

        Delete(_root);
    }

    private static void RemoveLeftovers(string parent)
    {
        foreach (
            DirectoryInfo directory in new DirectoryInfo(parent).EnumerateDirectories(
                $"{Prefix}*",
                new EnumerationOptions()
            )
        )
        {
            try
            {
                if (IsOwn(directory) && !IsLocked(Path.Join(directory.FullName, LockName)))
                {
                    DeleteContents(directory.FullName);
                    Delete(directory.FullName);
                }
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                // The directory is another user's, or another process is creating or removing it.
            }
        }
    }

    // The lock file is deleted last, so that an interrupted removal is continued.
    private static void DeleteContents(string root) => Delete(Path.Join(root, ContentsName));

    private static void Delete(string directory)
    {
        try
        {
            Directory.Delete(directory, recursive: true);
        }
        catch (DirectoryNotFoundException)
        {
            // Another process has removed it first.
        }
    }

    private static bool IsLocked(string path)
    {
        try
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.None).Dispose();
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }

    // Another user could replace a subdirectory by a link during the removal. Only root can enter a private directory
    // of another user, so only root has to check the owner. On Windows, each user has their own temporary directory.
    private static bool IsOwn(DirectoryInfo directory) =>
        directory.LinkTarget is null
        && (
            OperatingSystem.IsWindows()
            || (
                (directory.UnixFileMode & ~UnixFileMode.SetGroup) == OwnerOnly
                && (!Environment.IsPrivilegedProcess || IsOwnedByRoot(directory.FullName))
            )
        );

    // statx(2). The structure has 256 bytes on every architecture, with stx_uid at 0x14 (linux/stat.h).
    private static unsafe bool IsOwnedByRoot(string path)
    {
        const int CurrentDirectory = -100;
        const int DoNotFollow = 0x100;
        const uint UserId = 0x8;
        long* status = stackalloc long[32];
        try
        {
            return OperatingSystem.IsLinux()
                && LibC.Describe(CurrentDirectory, path, DoNotFollow, UserId, status) == 0
                && ((uint*)status)[5] == 0;
        }
        catch (EntryPointNotFoundException)
        {
            return false;
        }
    }
}
