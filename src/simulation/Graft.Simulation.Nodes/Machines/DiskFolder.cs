using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>Exposes a directory as a separate disk, for a state machine that shares a disk with the log.</summary>
internal sealed class DiskFolder(IDisk disk, string folder) : IDisk
{
    /// <summary>
    /// Whether the process is dead, and its state machine is being disposed only to release memory. No file seems to
    /// exist then, so nothing tries to delete a scratch file.
    /// </summary>
    internal bool IsAbandoned { get; set; }

    public void CreateDirectory(string directory)
    {
        disk.CreateDirectory(In(directory));

        // Code that uses this disk can't reach the parent directory, so flush the parent here.
        disk.FlushDirectory(string.Empty);
    }

    public IReadOnlyList<string> ListFiles(string directory) => disk.ListFiles(In(directory));

    public IReadOnlyList<string> ListDirectories(string directory) => disk.ListDirectories(In(directory));

    public bool FileExists(string file) => !IsAbandoned && disk.FileExists(In(file));

    public IDiskFile Open(string file, DiskAccess access) => disk.Open(In(file), access);

    public void Rename(string file, string newPath) => disk.Rename(In(file), In(newPath));

    public void Delete(string file) => disk.Delete(In(file));

    public void FlushDirectory(string directory) => disk.FlushDirectory(In(directory));

    public IDisposable Lock(string file, string holder) => disk.Lock(In(file), holder);

    private string In(string path) => path.Length == 0 ? folder : $"{folder}/{path}";
}
