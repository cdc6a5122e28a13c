using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>A message from the supervisor: a hint or a commit.</summary>
/// <param name="Hint">The hint.</param>
/// <param name="Path">The file of the hint or of the transaction.</param>
/// <param name="State">The state in which a commit or response began, or null for a hint.</param>
/// <param name="Transaction">The pages, unless the commit's database is outside the directory.</param>
internal sealed record ModelMessage(FileHint Hint, string Path, int? State = null, ModelTransaction? Transaction = null)
{
    /// <summary>The process of a hint, or the inode number for a link or a sync.</summary>
    internal int Number { get; init; } = 100;

    /// <summary>The state in which a sync began, or null for any other message.</summary>
    internal int? SyncedState { get; init; }
}
