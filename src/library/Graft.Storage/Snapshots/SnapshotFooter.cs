namespace Graft.Storage;

/// <summary>The fields of a snapshot file's footer.</summary>
internal readonly record struct SnapshotFooter(uint FileCrc, long FileBytes, long ContentBytes);
