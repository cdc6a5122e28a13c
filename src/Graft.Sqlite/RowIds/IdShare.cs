namespace Graft.Sqlite;

/// <summary>Allocates the rowids of one interactive transaction. Thread-safe.</summary>
internal sealed class IdShare : IRowIds
{
    /// <summary>Within this distance of the maximum rowid, SQLite chooses rowids itself.</summary>
    internal const long Headroom = 1L << 32;

    private readonly GeneratedIds _all;
    private EntryRandom _random;
    private bool _isOver;

    internal IdShare(GeneratedIds all, ulong seed, long number) =>
        (_all, _random, Number) = (all, new EntryRandom(seed), number);

    /// <summary>The transaction's one-based sequence number on this node, in order of start.</summary>
    internal long Number { get; }

    /// <inheritdoc cref="LockRequest.Overtaken"/>
    internal ulong Overtaken { get; init; }

    /// <summary>Call once the transaction has ended and its writes are visible to new transactions.</summary>
    public void Dispose()
    {
        if (!_isOver)
        {
            _isOver = true;
            _all.End(this);
        }
    }

    /// <inheritdoc/>
    public long Next(string table, long highest) => _all.Next(this, table, highest);

    /// <summary>Returns a random number between the distance and twice the distance.</summary>
    internal long RandomOffset(int distance) => distance + (long)(_random.Next() % (uint)distance);
}
