namespace Graft.Network;

/// <summary>
/// Deliberately injected bugs that the node simulator must detect (docs/internals/simulation.md). They are modeled on
/// real bugs in the communication between nodes and their callers.
/// </summary>
/// <remarks>
/// A build enables at most one bug (<c>-p:PlantedBug=NAME</c>), and such a build cannot be packed. Codes such as L04
/// refer to docs/internals/museum.md.
/// </remarks>
internal static partial class Planted
{
    internal const bool AnswersShifted = Id == nameof(AnswersShifted); // L04
    internal const bool LostMeansNotSent = Id == nameof(LostMeansNotSent); // I01
    internal const bool TimeoutMeansNotSent = Id == nameof(TimeoutMeansNotSent); // I01
    internal const bool LaterRefusalCounts = Id == nameof(LaterRefusalCounts); // I01
    internal const bool ExpiredMeansNotDone = Id == nameof(ExpiredMeansNotDone); // I09
    internal const bool AnsweredTooMuch = Id == nameof(AnsweredTooMuch); // I06
    internal const bool UnresolvedForgotten = Id == nameof(UnresolvedForgotten); // I06
    internal const bool ExpiredSessionKept = Id == nameof(ExpiredSessionKept); // I06
    internal const bool OlderLogTaken = Id == nameof(OlderLogTaken); // thesis §3.8
    internal const bool CopyEvictsOriginal = Id == nameof(CopyEvictsOriginal); // M04
}
