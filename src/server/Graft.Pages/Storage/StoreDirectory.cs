using Graft.Storage;

namespace Graft.Pages;

/// <summary>A store's directory on its disk. Thread-safe.</summary>
internal sealed class StoreDirectory(IDisk disk, string path, Func<bool>? onDiskFull)
{
    /// <summary>Called before each wait for space, so that the store can free some of its own.</summary>
    internal Action? FreeSpace { get; set; }

    internal string PathOf(string name) => path.Length == 0 ? name : $"{path}/{name}";

    /// <summary>Creates the directory if it is missing, and makes its name durable.</summary>
    internal void Create()
    {
        Retry(() => disk.CreateDirectory(path));
        for (string child = path; child.Length > 0; )
        {
            child = child[..Math.Max(child.LastIndexOf('/'), 0)];
            disk.FlushDirectory(child);
        }
    }

    internal IReadOnlyList<string> List() => disk.ListFiles(path);

    internal bool Contains(string name) => disk.FileExists(PathOf(name));

    internal IDiskFile Open(string name)
    {
        // On overlayfs, opening for writing can change the inode (Linux's overlayfs.rst, "Inode properties").
        IDiskFile file = disk.Open(PathOf(name), DiskAccess.ReadWrite);
        Track(name, file);
        return file;
    }

    /// <summary>Creates a file, waiting for space if necessary.</summary>
    internal IDiskFile CreateFile(string name)
    {
        IDiskFile? file = null;
        Retry(() => file = disk.Open(PathOf(name), DiskAccess.Create));
        Track(name, file);
        return file!;
    }

    internal void Rename(string name, string newName)
    {
        disk.Rename(PathOf(name), PathOf(newName));
        Track(newName);
    }

    internal void Delete(string name) => disk.DeleteIfExists(PathOf(name));

    internal void Flush() => disk.FlushDirectory(path);

    /// <summary>Writes to a file, waiting for space if necessary.</summary>
    internal void Write(IDiskFile file, ReadOnlySpan<byte> bytes, long offset)
    {
        while (true)
        {
            try
            {
                file.Write(bytes, offset);
                return;
            }
            catch (DiskException failure) when (IsFull(failure))
            {
                WaitForSpace(failure);
            }
        }
    }

    /// <summary>Runs an idempotent operation, waiting for space if necessary.</summary>
    internal void Retry(Action operation)
    {
        while (true)
        {
            try
            {
                operation();
                return;
            }
            catch (DiskException failure) when (IsFull(failure))
            {
                WaitForSpace(failure);
            }
        }
    }

    /// <summary>Returns whether a call may be repeated once there is space. A failed fsync never may.</summary>
    internal static bool IsFull(DiskException failure) => failure.Error == DiskError.NoSpace && !failure.IsFlush;

    /// <summary>Waits briefly for space, or throws the failure if the caller's policy is not to wait.</summary>
    internal void WaitForSpace(DiskException failure)
    {
        FreeSpace?.Invoke();
        if (onDiskFull?.Invoke() != true)
        {
            throw failure;
        }
    }

    private void Track(string name, IDiskFile? open = null)
    {
        if (name == StoreNames.Control || StoreNames.IsData(name))
        {
            disk.Tracking()?.Add(PathOf(name), FileUse.State, open);
        }
    }
}
