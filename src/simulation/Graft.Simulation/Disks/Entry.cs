namespace Graft.Simulation.Disks;

/// <summary>The target of a directory entry: a file or directory, identified by number.</summary>
internal readonly record struct Entry(bool IsDirectory, int Id);
