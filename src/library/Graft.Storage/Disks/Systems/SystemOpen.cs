namespace Graft.Storage;

/// <summary>The mode in which a handle is opened.</summary>
internal enum SystemOpen
{
    Read,
    ReadWrite,

    /// <summary>Creates a file, which must not exist.</summary>
    Create,

    /// <summary>Opens a lock file, creating it if needed.</summary>
    Lock,

    Directory,
}
