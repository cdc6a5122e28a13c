using Graft.Storage;

namespace Graft.Sqlite.Tests;

/// <summary>A disk wrapper that invokes callbacks before opens and renames, and can wrap the opened files.</summary>
internal sealed class WatchedDisk(IDisk disk) : IDisk
{
    /// <summary>Called with the file's path.</summary>
    internal Action<string>? BeforeOpen { get; init; }

    /// <summary>Called with the file's old path.</summary>
    internal Action<string>? BeforeRename { get; set; }

    /// <summary>Returns the file to use in place of an opened file.</summary>
    internal Func<IDiskFile, IDiskFile> WrapFile { get; init; } = static file => file;

    public void CreateDirectory(string directory) => disk.CreateDirectory(directory);

    public IReadOnlyList<string> ListFiles(string directory) => disk.ListFiles(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => disk.ListDirectories(directory);

    public bool FileExists(string file) => disk.FileExists(file);

    public IDiskFile Open(string file, DiskAccess access)
    {
        BeforeOpen?.Invoke(file);
        return WrapFile(disk.Open(file, access));
    }

    public void Rename(string file, string newPath)
    {
        BeforeRename?.Invoke(file);
        disk.Rename(file, newPath);
    }

    public void Delete(string file) => disk.Delete(file);

    public void FlushDirectory(string directory) => disk.FlushDirectory(directory);

    public IDisposable Lock(string file, string holder) => disk.Lock(file, holder);
}
