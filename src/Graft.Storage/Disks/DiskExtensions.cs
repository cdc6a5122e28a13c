namespace Graft.Storage;

/// <summary>What is built from the calls of <see cref="IDisk"/>.</summary>
internal static class DiskExtensions
{
    /// <summary>Deletes a file if there is one. Its directory isn't flushed.</summary>
    internal static void DeleteIfThere(this IDisk disk, string path)
    {
        if (disk.FileExists(path))
        {
            disk.Delete(path);
        }
    }

    /// <summary>Reads a small file, up to a length.</summary>
    /// <returns>Nothing if there is no such file.</returns>
    internal static ReadOnlySpan<byte> ReadIfThere(this IDisk disk, string path, int bytesMax)
    {
        if (!disk.FileExists(path))
        {
            return [];
        }

        using IDiskFile file = disk.Open(path, DiskAccess.Read);
        byte[] content = new byte[Math.Min(file.Length, bytesMax)];
        return content.AsSpan(0, file.ReadAll(content, 0));
    }

    /// <summary>Writes and flushes a file that is to be renamed next. What an earlier attempt has left goes.</summary>
    internal static void WriteAnew(this IDisk disk, string path, ReadOnlySpan<byte> content)
    {
        disk.DeleteIfThere(path);
        using IDiskFile file = disk.Open(path, DiskAccess.Create);
        file.Write(content, 0);
        file.Flush();
    }
}
