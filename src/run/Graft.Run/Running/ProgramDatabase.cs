using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>One of the application's SQLite files.</summary>
/// <param name="Name">The cluster-wide name: the file name without the directory.</param>
/// <param name="Path">The path on this machine.</param>
internal sealed record ProgramDatabase(string Name, string Path)
{
    /// <summary>The full path with symbolic links resolved. SQLite creates the WAL next to this path.</summary>
    internal string RealPath => PhysicalPath.Resolve(Path);

    /// <summary>Whether the file exists, and is neither empty nor the <see cref="StandbyFile"/>.</summary>
    internal bool Exists => new FileInfo(RealPath) is { Exists: true, Length: > 0 } && !StandbyFile.IsAt(RealPath);
}
