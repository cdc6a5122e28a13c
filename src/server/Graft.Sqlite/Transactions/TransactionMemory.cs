namespace Graft.Sqlite;

/// <summary>
/// The memory budget for the recorded calls of open transactions, which are kept until commit. One user at one address
/// may use at most three quarters of the budget. Thread-safe.
/// </summary>
/// <param name="bytesMax">The total budget.</param>
/// <param name="total">Counts the memory of all databases that share the budget; null if there is only one.</param>
/// <param name="isNamed">Whether the database, like a user, must leave a quarter of the budget to others.</param>
internal sealed class TransactionMemory(long bytesMax, TemporaryShare? total = null, bool isNamed = false)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string User, string Address), long> _byAsker = [];
    private readonly TemporaryShare _total = total ?? new();
    private long _bytes;

    /// <summary>Adjusts a transaction's memory usage.</summary>
    /// <param name="bytes">The number of bytes added; negative to release them.</param>
    /// <param name="asker">The transaction's principal; null for this process itself.</param>
    /// <returns>The reason the bytes cannot be kept; null if they can. They are counted either way.</returns>
    internal string? Add(long bytes, (string User, string Address)? asker)
    {
        lock (_gate)
        {
            long all = _total.Add(bytes);
            _bytes += bytes;
            long own = 0;
            if (asker is { } principal)
            {
                own = _byAsker.GetValueOrDefault(principal) + bytes;
                _byAsker[principal] = own;
                if (own == 0)
                {
                    _byAsker.Remove(principal);
                }
            }

            return all > bytesMax ? "this node's memory limit for open transactions has been reached; retry later"
                : own > bytesMax - (bytesMax / 4)
                    ? "your open transactions have reached this node's per-user memory limit; commit some of them first"
                : isNamed && _bytes > bytesMax - (bytesMax / 4)
                    ? "this database's open transactions have reached their memory limit on this node; retry later"
                : null;
        }
    }
}
