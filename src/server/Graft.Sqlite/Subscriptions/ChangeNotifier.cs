namespace Graft.Sqlite;

/// <summary>
/// Wakes the subscribers whose tables a commit has changed. The cost of a commit doesn't depend on the number of other
/// subscribers. Thread-safe.
/// </summary>
/// <remarks>
/// A waiter is registered before its read, and is woken after a version is published, so no change is missed. Tables
/// are keyed by a hash of their name; a collision only causes a needless read.
/// </remarks>
internal sealed class ChangeNotifier
{
    private const int AllTables = 0;

    // A client chooses the names, and the writer needs the lock that is held while they are added and removed.
    private const int KeysMax = 256;

    private readonly Lock _gate = new();
    private readonly HashSet<ChangeWaiter> _all = [];
    private readonly Dictionary<int, HashSet<ChangeWaiter>> _byTable = [];
    private readonly HashSet<int> _stagedTables = [];
    private long _stagedPosition;
    private long _position;
    private long _commits;

    internal int Waiting
    {
        get
        {
            lock (_gate)
            {
                return _all.Count;
            }
        }
    }

    /// <summary>Whether a subscriber is waiting for a change that is applied but not committed.</summary>
    internal bool IsAwaited
    {
        get
        {
            lock (_gate)
            {
                foreach (int key in _stagedTables)
                {
                    if (
                        key == AllTables ? _all.Count > 0 : _byTable.ContainsKey(key) || _byTable.ContainsKey(AllTables)
                    )
                    {
                        return true;
                    }
                }

                return false;
            }
        }
    }

    /// <summary>Registers a waiter, which must later be passed to <see cref="Wake"/>.</summary>
    /// <param name="tables">The names of the tables; null for all. A long list counts as all tables.</param>
    internal ChangeWaiter Register(IReadOnlyCollection<byte[]>? tables)
    {
        int[] keys = tables is { Count: <= KeysMax } ? [.. tables.Select(static table => KeyOf(table))] : [AllTables];
        lock (_gate)
        {
            var waiter = new ChangeWaiter(keys, _commits);
            _all.Add(waiter);
            foreach (int key in keys)
            {
                if (!_byTable.TryGetValue(key, out HashSet<ChangeWaiter>? waiters))
                {
                    _byTable[key] = waiters = [];
                }

                waiters.Add(waiter);
            }

            return waiter;
        }
    }

    /// <summary>Completes and unregisters a waiter, unless that has already happened.</summary>
    internal void Wake(ChangeWaiter waiter)
    {
        lock (_gate)
        {
            if (!_all.Remove(waiter))
            {
                return;
            }

            foreach (int key in waiter.Keys)
            {
                if (
                    _byTable.TryGetValue(key, out HashSet<ChangeWaiter>? waiters)
                    && waiters.Remove(waiter)
                    && waiters.Count == 0
                )
                {
                    _byTable.Remove(key);
                }
            }

            waiter.Woken.SetResult(waiter.Commits == _commits ? 0 : _position);
        }
    }

    /// <summary>Wakes every waiter, after a change of settings or of the whole database.</summary>
    internal void WakeAll()
    {
        lock (_gate)
        {
            WakeEach(_all);
        }
    }

    /// <summary>Records a change that the next commit publishes.</summary>
    /// <param name="table">The table's name; empty for all tables.</param>
    /// <param name="position">The position of the transaction.</param>
    internal void Stage(ReadOnlySpan<byte> table, long position)
    {
        lock (_gate)
        {
            _stagedTables.Add(KeyOf(table));
            _stagedPosition = position;
        }
    }

    /// <summary>Forgets the staged changes.</summary>
    internal void RollBack()
    {
        lock (_gate)
        {
            _stagedTables.Clear();
        }
    }

    /// <summary>Wakes the waiters of the staged changes. Call after their version has been published.</summary>
    internal void Commit()
    {
        lock (_gate)
        {
            if (_stagedTables.Count == 0)
            {
                return;
            }

            if (Planted.WaiterPassesItsChange)
            {
                (_position, _commits) = (_stagedPosition, _commits + 1);
            }

            WakeEach(_byTable.GetValueOrDefault(AllTables));
            foreach (int key in _stagedTables)
            {
                WakeEach(key == AllTables ? _all : _byTable.GetValueOrDefault(key));
            }

            _stagedTables.Clear();
            (_position, _commits) = (_stagedPosition, _commits + 1);
        }
    }

    private static int KeyOf(ReadOnlySpan<byte> table) =>
        table.IsEmpty ? AllTables : NameComparer.Folding.GetHashCode(table);

    private void WakeEach(HashSet<ChangeWaiter>? waiters)
    {
        if (waiters is { Count: > 0 })
        {
            foreach (ChangeWaiter waiter in waiters.ToArray())
            {
                Wake(waiter);
            }
        }
    }
}
