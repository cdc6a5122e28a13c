namespace Graft.Sqlite;

/// <summary>Counts the transactions of all databases of a node, except for lock holders. Thread-safe.</summary>
internal sealed class TransactionSlots
{
    // A database may always have this many, so that busy databases can't lock it out.
    private const int Guaranteed = 4;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<ulong> _open = [];
    private readonly HashSet<ulong> _queued = [];

    /// <summary>Counts a transaction until <see cref="Release"/>.</summary>
    /// <param name="id">The transaction.</param>
    /// <param name="isQueued">Whether it waits for the write lock before it begins.</param>
    /// <param name="limit">The node's limit for that kind of transaction.</param>
    /// <param name="own">The number of transactions that its database has already.</param>
    /// <exception cref="OverloadedException">The limit has been reached.</exception>
    internal void Take(ulong id, bool isQueued, int limit, int own)
    {
        lock (_gate)
        {
            HashSet<ulong> taken = isQueued ? _queued : _open;
            if (taken.Count >= limit && own >= Guaranteed)
            {
                throw new OverloadedException(
                    $"too many {(isQueued ? "waiting" : "open")} transactions on this node (limit {limit} for all "
                        + "databases together); retry, or use fewer connections",
                    RetryAfter
                );
            }

            taken.Add(id);
        }
    }

    internal void Release(ulong id)
    {
        lock (_gate)
        {
            _ = _queued.Remove(id) || _open.Remove(id);
        }
    }
}
