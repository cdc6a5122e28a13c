namespace Graft.Sqlite;

/// <summary>Statistics for the interactive transactions on this node, which stay open between requests.</summary>
/// <param name="Open">The number of open transactions.</param>
/// <param name="Oldest">The age of the oldest open transaction; zero if there is none.</param>
/// <param name="SavedBytes">The size in bytes of the old database pages that are retained for them.</param>
/// <param name="Committed">The number of transactions committed since the node started.</param>
/// <param name="Conflicts">The number that were not committed because of a conflict.</param>
/// <param name="Expired">The number that were rolled back because they were idle or open for too long.</param>
/// <param name="ConflictsByTable">The number of conflicts, by the table of the conflicting statement.</param>
public sealed record TransactionCounts(
    int Open,
    TimeSpan Oldest,
    long SavedBytes,
    long Committed,
    long Conflicts,
    long Expired,
    IReadOnlyDictionary<string, long> ConflictsByTable
);
