namespace Graft.Run.Supervisor;

/// <summary>A file's permission bits, owner and group.</summary>
internal readonly record struct FileOwnership(uint Mode, uint User, uint Group);
