using System.Collections.Immutable;

namespace Graft.Storage;

/// <summary>
/// The result of <see cref="LogTools.Verify"/>: the state that the next start would find, with an explanation.
/// </summary>
/// <param name="State">Whether the log is intact, torn or corrupt.</param>
/// <param name="Explanation">
/// A paragraph for the operator that describes the first problem; empty for an intact log.
/// </param>
/// <param name="Groups">
/// The state that the next start would recover for each group. A group with <see cref="RecoveredGroup.Lost"/> has lost
/// entries.
/// </param>
/// <param name="Notes">The messages that the next start would report.</param>
/// <param name="Segments">The number of needed segments.</param>
/// <param name="Records">The number of records read from them.</param>
/// <param name="Bytes">The number of bytes read from them.</param>
internal sealed record LogVerdict(
    LogState State,
    string Explanation,
    ImmutableArray<RecoveredGroup> Groups,
    ImmutableArray<string> Notes,
    int Segments,
    long Records,
    long Bytes
);
