namespace Graft.Programs;

/// <summary>A replicated directory of the application.</summary>
/// <param name="Name">The cluster-wide name: the last component of the path that the operator specified.</param>
/// <param name="Path">The absolute path on this machine, with symbolic links resolved.</param>
internal sealed record ProgramRoot(string Name, string Path);
