namespace Graft.Simulation.Disks;

/// <summary>The kinds of change that can be pending.</summary>
internal enum PendingKind
{
    /// <summary>File data. This is the only kind that can be torn.</summary>
    Data,

    /// <summary>A change of file length, from a write past the end or a truncation.</summary>
    Length,

    /// <summary>A name added to a directory.</summary>
    Link,

    /// <summary>A name removed from a directory.</summary>
    Unlink,

    /// <summary>A rename within one directory. A rename between directories is a link and an unlink.</summary>
    Move,
}
