namespace Graft.Storage;

/// <summary>How a file is opened.</summary>
public enum DiskAccess
{
    /// <summary>Opens an existing file for reading.</summary>
    Read,

    /// <summary>Opens an existing file for reading and writing.</summary>
    ReadWrite,

    /// <summary>Creates a new file for reading and writing. The file must not exist.</summary>
    Create,
}
