namespace Graft.Pages;

/// <summary>
/// Switches for deliberate bugs, each of which the store's tests must detect (docs/internals/page-store.md).
/// </summary>
/// <remarks>A build enables at most one: <c>-p:PlantedBug=NAME</c> generates the constant <c>Id</c>.</remarks>
internal static partial class Planted
{
    internal const bool FoldIgnoresPins = Id == nameof(FoldIgnoresPins);
    internal const bool FoldedPagesNotFlushed = Id == nameof(FoldedPagesNotFlushed);
    internal const bool TornPagesAccepted = Id == nameof(TornPagesAccepted);
    internal const bool JournalTailNotRewritten = Id == nameof(JournalTailNotRewritten);
}
