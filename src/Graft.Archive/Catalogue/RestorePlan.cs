using Graft.Consensus;

namespace Graft.Archive;

/// <summary>What a restore has to read.</summary>
/// <param name="Base">The snapshot that it begins with; null to begin with nothing, as the group did.</param>
/// <param name="Log">Then these entries, in order.</param>
/// <param name="IsEnd">
/// The archive ends before the time that was asked for. If there were writes since, they aren't in it.
/// </param>
internal sealed record RestorePlan(ArchivedBase? Base, IReadOnlyList<PlannedPiece> Log, bool IsEnd)
{
    /// <summary>The last entry that is read.</summary>
    internal LogIndex Last => Log.Count > 0 ? Log[^1].Last : Base?.Last ?? default;
}

/// <summary>What a restore takes from one object.</summary>
/// <param name="Piece">The object, and what it has.</param>
/// <param name="First">The first entry that is taken.</param>
/// <param name="Last">The last entry that is taken.</param>
internal readonly record struct PlannedPiece(ArchivedPiece Piece, LogIndex First, LogIndex Last);
