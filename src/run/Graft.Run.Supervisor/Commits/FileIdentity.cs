namespace Graft.Run.Supervisor;

/// <summary>A file's device and inode, which are the same for all of its paths and descriptors.</summary>
internal readonly record struct FileIdentity(ulong Device, ulong Number);
