namespace Graft.Storage;

/// <summary>
/// The kind of failure of an <see cref="IDisk"/> call, in the categories that callers handle differently.
/// </summary>
public enum DiskError
{
    /// <summary>The device, file system or system call failed. The effect of the call is unknown.</summary>
    Failed,

    /// <summary>No space, no inodes, or over quota.</summary>
    NoSpace,

    /// <summary>No such file or directory.</summary>
    NotFound,

    /// <summary>The name already exists.</summary>
    Exists,

    /// <summary>Permission was denied.</summary>
    Denied,

    /// <summary>The lock is already held, by another process or by this one.</summary>
    Locked,
}
