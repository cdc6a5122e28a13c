using System.Text;

namespace Graft.Sqlite;

/// <summary>Counts a node's conflicts, and finds the transactions that keep having them. Thread-safe.</summary>
/// <remarks>
/// The write lock is granted in order. A deferred transaction that reads while its rival is already queued always
/// loses, and so does its retry. Such a transaction must take the lock before it reads. It is recognized by its user
/// and the shape of its first statement, because a retry may use a new connection and new values. That can also match
/// a transaction that only reads, so <see cref="EarlyTime"/> bounds the cost of a mistake. That time doubles with each
/// further conflict, because the queue, or the client's pause before its first write, may be longer.
/// </remarks>
internal sealed class ConflictHistory(TimeProvider time)
{
    // Clients choose the tables and statements, and every status response lists the tables.
    private const int EntriesMax = 100;
    private const int TextBytesMax = 4096;

    private const int LossesToStarve = 5;
    private const int LossesMax = LossesToStarve + 5;

    /// <summary>How long a starving transaction at first waits for the lock, or holds it, before a write.</summary>
    internal static readonly TimeSpan EarlyTime = TimeSpan.FromMilliseconds(500);

    // Long enough for a retry after the usual back-off.
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, long> _tables = new(StringComparer.Ordinal);
    private readonly Dictionary<(string? User, string Shape), (int Losses, long At)> _deferred = [];

    /// <summary>Returns a call's first statement, ignoring savepoints, whose names vary.</summary>
    internal static string? FindFirstStatement(byte[] call)
    {
        SqlCommandCodec.ReadHead(call, out SqlItemReader items);
        while (items.ReadItem())
        {
            string sql = items.Sql.Length <= TextBytesMax ? Encoding.UTF8.GetString(items.Sql.Span) : "";
            if (!sql.StartsWith("SAVEPOINT", StringComparison.OrdinalIgnoreCase) || sql.AsSpan(..^1).Contains(';'))
            {
                return sql;
            }
        }

        return null;
    }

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
    /// <param name="user">The transaction's user.</param>
    /// <param name="first">The statement.</param>
    /// <param name="firstAt">Its timestamp. The wait for the lock may be long, and isn't a pause between tries.</param>
    internal void RecordDeferred(string? user, string first, long firstAt)
    {
        (string?, string) key = (user, StatementShape.Of(first));
        lock (_gate)
        {
            if (_deferred.Count == EntriesMax && !_deferred.ContainsKey(key))
            {
                _deferred.Clear();
            }

            _deferred[key] = (Math.Min(CountLosses(key, firstAt) + 1, LossesMax), time.GetTimestamp());
        }
    }

    /// <summary>
    /// Returns how long a deferred transaction may wait for the lock before this first statement, and hold it until its
    /// first write. Returns null if the transaction isn't starving.
    /// </summary>
    internal TimeSpan? FindEarlyTime(string? user, string first)
    {
        (string?, string) key = (user, StatementShape.Of(first));
        lock (_gate)
        {
            int doublings = CountLosses(key, time.GetTimestamp()) - LossesToStarve;
            return doublings < 0 ? null : EarlyTime * (1 << doublings);
        }
    }

    private int CountLosses((string?, string) key, long firstAt) =>
        _deferred.TryGetValue(key, out (int Losses, long At) known) && time.GetElapsedTime(known.At, firstAt) < Window
            ? known.Losses
            : 0;
}
