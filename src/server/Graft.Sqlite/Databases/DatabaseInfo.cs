using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>A database as one node sees it. <paramref name="MaxBytes"/> is zero for an unlimited size.</summary>
internal sealed record DatabaseInfo(
    string Name,
    GroupId Id,
    DatabasePhase Phase,
    long UsedBytes,
    long FileBytes,
    long MaxBytes
)
{
    /// <summary>Whether the database is <see cref="DatabasePhase.Creating"/> as a copy, so it has no clients.</summary>
    internal bool IsCopying { get; init; }
}
