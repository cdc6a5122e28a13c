using Graft.DatabasePages;

namespace Graft.Swarm;

/// <summary>A message from the supervisor: a hint or a commit.</summary>
/// <param name="Hint">The hint.</param>
/// <param name="Path">The file of the hint or of the transaction.</param>
/// <param name="Files">The files that a commit depends on, or null for a hint.</param>
/// <param name="Transaction">The pages, unless the commit's database is outside the directory.</param>
internal sealed record ModelMessage(
    FileHint Hint,
    string Path,
    FileDependency[]? Files = null,
    ModelTransaction? Transaction = null
)
{
    /// <summary>The process of a hint, or the inode number for a link.</summary>
    internal int Number { get; init; } = 100;
}
