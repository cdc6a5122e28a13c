using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Allocates the rowids of one interactive transaction. Use from one thread at a time.</summary>
internal sealed class IdShare : IRowIds
{
    /// <summary>Within this distance of the maximum rowid, SQLite chooses rowids itself.</summary>
    internal const long Headroom = 1L << 32;

    private readonly GeneratedIds _all;
    private EntryRandom _random;
    private bool _isOver;
    private Dictionary<string, IdList>? _repeated;

    internal IdShare(GeneratedIds all, ulong seed, long number) =>
        (_all, _random, Number) = (all, new EntryRandom(seed), number);

    /// <summary>The transaction's one-based sequence number on this node, in order of start.</summary>
    internal long Number { get; }

    /// <summary>Whether the transaction writes under the write lock, and so reserves no rowids.</summary>
    internal bool IsHolder { get; init; }

    /// <summary>The last log entry that the transaction saw when it began.</summary>
    internal LogIndex Snapshot { get; init; }

    /// <summary>Ends the transaction without a commit.</summary>
    public void Dispose() => End(LogIndex.Zero);

    /// <summary>Call once the transaction's outcome is known.</summary>
    /// <param name="commit">The commit's log index; zero if there was no commit, or the index is unknown.</param>
    internal void End(LogIndex commit)
    {
        if (!_isOver)
        {
            _isOver = true;
            _all.End(this, commit);
        }
    }

    /// <inheritdoc/>
    public bool Chooses(string table) => !IsHolder || _repeated is not null || _all.IsReserved(table);

    /// <inheritdoc/>
    public long Next(string table, long highest) =>
        _repeated is null
            ? _all.Next(this, table, highest)
            : Math.Max(highest + 1, _repeated.GetValueOrDefault(table)?.Take(table) ?? 0);

    /// <inheritdoc/>
    public void Record(string table, long rowId)
    {
        if (IsHolder)
        {
            _all.RecordHeld(this, table, rowId);
        }
    }

    /// <summary>Makes <see cref="Next"/> return the rowids of another run of a call, until null is passed.</summary>
    internal void Repeat(IReadOnlyList<IdRun>? inserted) =>
        _repeated = inserted
            ?.GroupBy(static run => run.Table, StringComparer.Ordinal)
            .ToDictionary(static runs => runs.Key, static runs => new IdList(runs), StringComparer.Ordinal);

    /// <summary>Returns a random number between the distance and twice the distance.</summary>
    internal long RandomOffset(int distance) => distance + (long)(_random.Next() % (uint)distance);
}
