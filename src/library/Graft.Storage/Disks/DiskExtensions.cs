namespace Graft.Storage;

/// <summary>Helpers built on <see cref="IDisk"/>.</summary>
internal static class DiskExtensions
{
    /// <summary>Returns the disk's tracked files, or null if no other process can change the disk.</summary>
    internal static TrackedFiles? Tracking(this IDisk disk) => (disk as FileDisk)?.Tracked;

    /// <summary>Deletes a file if it exists. Does not fsync the directory.</summary>
    internal static void DeleteIfExists(this IDisk disk, string path)
    {
        disk.Tracking()?.Remove(path);
        if (disk.FileExists(path))
        {
            disk.Delete(path);
        }
    }

    /// <summary>Deletes an empty directory on the disks that can. <see cref="IDisk"/> has no such call.</summary>
    internal static void DeleteIfEmpty(this IDisk disk, string directory)
    {
        (disk as FileDisk)?.TryDeleteDirectory(directory);
        (disk as MemoryDisk)?.TryDeleteDirectory(directory);
    }

    /// <summary>Reads a small file, up to a maximum length.</summary>
    /// <returns>The contents, or an empty span if the file does not exist.</returns>
    internal static ReadOnlySpan<byte> ReadIfExists(this IDisk disk, string path, int bytesMax)
    {
        if (!disk.FileExists(path))
        {
            return [];
        }

        using IDiskFile file = disk.Open(path, DiskAccess.Read);
        byte[] content = new byte[Math.Min(file.Length, bytesMax)];
        return content.AsSpan(0, file.ReadAll(content, 0));
    }

    /// <summary>
    /// Writes and fsyncs a temporary file that the caller will rename. Replaces any file left by an earlier attempt.
    /// </summary>
    internal static void WriteNewFile(this IDisk disk, string path, ReadOnlySpan<byte> content)
    {
        disk.DeleteIfExists(path);
        using IDiskFile file = disk.Open(path, DiskAccess.Create);
        file.Write(content, 0);
        file.Flush();
    }

    /// <summary>Atomically and durably creates or replaces a small file in the root directory.</summary>
    internal static void ReplaceRootFile(this IDisk disk, string name, ReadOnlySpan<byte> content)
    {
        disk.CreateDirectory("");
        disk.WriteNewFile($"{name}.new", content);
        disk.Rename($"{name}.new", name);
        disk.FlushDirectory("");
    }

    /// <summary>Durably deletes a file in the root directory, if the file exists.</summary>
    internal static void DeleteRootFile(this IDisk disk, string name)
    {
        if (disk.FileExists(name))
        {
            disk.Delete(name);
            disk.FlushDirectory("");
        }
    }
}
