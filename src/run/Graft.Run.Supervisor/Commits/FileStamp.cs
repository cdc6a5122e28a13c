namespace Graft.Run.Supervisor;

/// <summary>The metadata that changes when a file is written or replaced.</summary>
internal readonly record struct FileStamp(FileIdentity Identity, long Length, long ModifiedNs);
