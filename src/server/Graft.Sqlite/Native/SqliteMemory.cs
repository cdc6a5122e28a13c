using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>The memory that SQLite has allocated for one node's clients, and its limit. Thread-safe.</summary>
/// <param name="shares">The node's budget.</param>
internal sealed unsafe class SqliteMemory(MemoryShares shares)
{
    private readonly SqliteMemory? _node;
    private long _refusals;

    private SqliteMemory(SqliteMemory node)
        : this(node.Shares)
    {
        _node = node;
        Counter[1] = (long)node.Counter;
    }

    internal MemoryShares Shares => shares;

    /// <summary>
    /// The counter that each charged block points to. It is never freed, because SQLite may keep a block for the life
    /// of the process. A database's counter is followed by the address of the node's.
    /// </summary>
    internal long* Counter { get; } = (long*)NativeMemory.AllocZeroed(2 * sizeof(long));

    internal long Limit { get; } = shares.Sqlite;

    internal long Used => _node?.Used ?? Interlocked.Read(ref *Counter);

    /// <summary>The number of statements and requests that were refused memory.</summary>
    internal long Refusals =>
        _node?.Refusals ?? (Interlocked.Read(ref _refusals) + (HeapLimit.OfProcess?.Refusals ?? 0));

    /// <summary>Whether connections must give up their caches when they become idle.</summary>
    internal bool IsUnderPressure => Used > Limit / 6;

    /// <summary>Adds to a <see cref="Counter"/>, and to the node's if it is a database's.</summary>
    internal static void Add(long* counter, long bytes)
    {
        for (; counter != null; counter = (long*)counter[1])
        {
            Interlocked.Add(ref *counter, bytes);
        }
    }

    /// <summary>Creates a view for a named database, whose queries and transactions leave room for others.</summary>
    internal SqliteMemory ForDatabase() => new(this);

    /// <summary>Charges an allocation if it fits.</summary>
    /// <remarks>Large queries leave an eighth to small ones, and all queries leave an eighth to writes.</remarks>
    /// <param name="bytes">The size of the allocation.</param>
    /// <param name="own">What the statement has allocated so far.</param>
    /// <param name="isWrite">Whether the leader is executing a write.</param>
    internal bool TryCharge(long bytes, long own, bool isWrite)
    {
        if (_node is not null)
        {
            bool fits = (isWrite || *Counter + bytes <= Limit / 8 * 6) && _node.TryCharge(bytes, own, isWrite);
            Interlocked.Add(ref *Counter, fits ? bytes : 0);
            return fits;
        }

        int eighths =
            isWrite ? 8
            : own + bytes <= Limit / 32 ? 7
            : 6;
        long used;
        do
        {
            used = *Counter;
            if (used + bytes > Limit / 8 * eighths)
            {
                return false;
            }
        } while (Interlocked.CompareExchange(ref *Counter, used + bytes, used) != used);
        return true;
    }

    /// <summary>Charges memory regardless of the limit, or returns it if the amount is negative.</summary>
    internal void Charge(long bytes) => Add(Counter, bytes);

    internal void CountRefusal() => Interlocked.Increment(ref (_node ?? this)._refusals);
}
