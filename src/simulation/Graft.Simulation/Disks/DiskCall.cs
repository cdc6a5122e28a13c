namespace Graft.Simulation.Disks;

/// <summary>The kinds of disk call, for counting calls and scheduling faults.</summary>
internal enum DiskCall
{
    CreateDirectory,
    ListFiles,
    ListDirectories,
    FileExists,

    /// <summary>Opening an existing file.</summary>
    Open,

    /// <summary>Creating a new file.</summary>
    Create,

    Rename,
    Delete,
    FlushDirectory,
    Lock,
    Read,
    Write,
    Flush,
    SetLength,
}
