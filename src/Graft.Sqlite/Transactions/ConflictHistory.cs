namespace Graft.Sqlite;

/// <summary>Counts a node's conflicts, and finds the transactions that keep having them. Thread-safe.</summary>
/// <remarks>
/// The write lock is granted in order. A deferred transaction that reads while its rival is already queued always
/// loses, and so does its retry. Such a transaction must take the lock before it reads. It is recognized by its first
/// statement, because a retry may use a new connection.
/// </remarks>
internal sealed class ConflictHistory
{
    // Clients choose the tables and statements, and every status response lists the tables.
    private const int EntriesMax = 100;

    private const int LossesMax = 5;

    // The rival may begin with the same statement, and take one of these turns.
    private const int EarlyTurns = 2;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, long> _tables = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (int Losses, int Turns)> _deferred = new(StringComparer.Ordinal);

    /// <summary>Counts a conflict in a table from <see cref="ConflictTable"/>.</summary>
    internal void Record(string table)
    {
        lock (_gate)
        {
            table = _tables.Count < EntriesMax || _tables.ContainsKey(table) ? table : "others";
            _tables[table] = _tables.GetValueOrDefault(table) + 1;
        }
    }

    internal Dictionary<string, long> CountByTable()
    {
        lock (_gate)
        {
            return new Dictionary<string, long>(_tables, StringComparer.Ordinal);
        }
    }

    /// <summary>Records the conflict of a deferred transaction that began with this statement.</summary>
    internal void RecordDeferred(string first)
    {
        lock (_gate)
        {
            if (!_deferred.TryGetValue(first, out (int Losses, int Turns) known) && _deferred.Count == EntriesMax)
            {
                _deferred.Clear();
            }

            _deferred[first] = known.Losses + 1 < LossesMax ? (known.Losses + 1, known.Turns) : (0, EarlyTurns);
        }
    }

    /// <summary>Returns whether a deferred transaction must take the lock before this first statement.</summary>
    internal bool TryTakeEarlyTurn(string first)
    {
        lock (_gate)
        {
            if (!_deferred.TryGetValue(first, out (int Losses, int Turns) known) || known.Turns == 0)
            {
                return false;
            }

            _deferred[first] = (known.Losses, known.Turns - 1);
            return true;
        }
    }
}
