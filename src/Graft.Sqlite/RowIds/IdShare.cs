namespace Graft.Sqlite;

/// <summary>The rowids of one open transaction. Any thread.</summary>
internal sealed class IdShare : IRowIds
{
    /// <summary>Near the end of all rowids, SQLite chooses.</summary>
    internal const long Room = 1L << 32;

    private readonly GeneratedIds _all;
    private EntryRandom _random;
    private bool _isOver;

    internal IdShare(GeneratedIds all, ulong seed, long number) =>
        (_all, _random, Number) = (all, new EntryRandom(seed), number);

    /// <summary>Counts the transactions of this node in the order of their beginnings, from 1.</summary>
    internal long Number { get; }

    /// <summary>The transaction has ended, and the database that others begin with has what it has written.</summary>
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

    /// <summary>A number from a distance to twice as much.</summary>
    internal long Draw(int distance) => distance + (long)(_random.Next() % (uint)distance);
}
