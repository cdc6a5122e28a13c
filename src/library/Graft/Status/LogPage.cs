namespace Graft;

/// <summary>A page of log entries.</summary>
/// <param name="Entries">
/// The entries in order. There are fewer than requested if the log ends or the entries are large; continue after the
/// last one.
/// </param>
/// <param name="IsMissing">Whether the first requested entry was compacted into a snapshot on this node.</param>
public sealed record LogPage(IReadOnlyList<LogLine> Entries, bool IsMissing);
