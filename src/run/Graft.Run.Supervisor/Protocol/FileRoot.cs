namespace Graft.Run.Supervisor;

/// <summary>A replicated directory, as the node passes it to the supervisor with <c>--files NAME=DIR</c>.</summary>
/// <param name="Name">The first component of the paths in the replicated tree.</param>
/// <param name="Directory">The absolute path on this machine. It needn't exist, and may contain symbolic links.</param>
internal sealed record FileRoot(string Name, string Directory);
