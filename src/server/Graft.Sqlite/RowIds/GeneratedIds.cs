using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Allocates distinct rowids to this node's optimistic transactions, so that the rowids are still free when each
/// transaction commits. Thread-safe.
/// </summary>
/// <remarks>
/// This affects only the conflict rate, not correctness: every rowid is checked again when the transaction is applied
/// from the log.
/// </remarks>
internal sealed class GeneratedIds : IRowIdListener
{
    // After a rowid conflict in a table, this many transactions start at a distance above the highest rowid.
    private const int SpacedTransactions = 1000;
    private const int DistanceMin = 256;
    private const int DistanceMax = 1 << 16;

    // A rowid that a log entry inserted more than this far above the highest known rowid was specified explicitly by a
    // statement, which may have been rolled back. Allocation does not continue from such a rowid.
    private const int FollowedMax = 1 << 20;

    // The distance grows if more than one in MissedShare transactions still conflicts, once at least BegunMin
    // transactions have used the current distance.
    private const int MissedShare = 8;
    private const int BegunMin = 32;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Table> _tables = new(StringComparer.Ordinal);
    private readonly AppliedIds _applied = new();
    private long _begun;
    private int _open;

    /// <summary>Whether any transaction is open or being committed.</summary>
    internal bool HasOpen => Volatile.Read(ref _open) > 0;

    /// <summary>
    /// Registers a new transaction. Dispose the returned allocator once the transaction's outcome is known.
    /// </summary>
    /// <param name="seed">The transaction's random seed.</param>
    /// <param name="isHolder">The value of <see cref="IdShare.IsHolder"/>.</param>
    /// <param name="snapshot">The value of <see cref="IdShare.Snapshot"/>, which never decreases.</param>
    internal IdShare Open(ulong seed, bool isHolder = false, LogIndex snapshot = default)
    {
        lock (_gate)
        {
            if (_open == 0)
            {
                ReleaseEnded(snapshot);
            }

            _open++;
            return new IdShare(this, seed, ++_begun) { IsHolder = isHolder, Snapshot = snapshot };
        }
    }

    public void RecordConflict(string table)
    {
        lock (_gate)
        {
            Table known = Of(table);
            if (known.Wary == 0)
            {
                (known.Distance, known.Begun, known.Missed) = (DistanceMin, 0, 0);
            }

            // Transactions that began before the first conflict are no evidence about the distance.
            known.Missed++;
            if (known.Begun >= BegunMin && known.Missed * MissedShare > known.Begun)
            {
                (known.Distance, known.Begun, known.Missed) = (Math.Min(known.Distance * 4, DistanceMax), 0, 0);
            }

            known.Wary = SpacedTransactions;
        }
    }

    public void RecordApplied(ReadOnlySpan<byte> table, long rowId)
    {
        if (!HasOpen || rowId >= long.MaxValue - IdShare.Headroom)
        {
            return;
        }

        lock (_gate)
        {
            _applied.Record(table, rowId, _begun);
        }
    }

    /// <summary>
    /// Returns the case-folded names of the tables in which an insert outside an interactive transaction could take an
    /// open transaction's rowid.
    /// </summary>
    /// <returns>Null if there are none.</returns>
    internal List<string>? FindContested()
    {
        List<string>? contested = null;
        lock (_gate)
        {
            foreach ((string name, Table known) in _tables)
            {
                if (known.Wary == 0 && IsAheadOfLog(name, known))
                {
                    (contested ??= []).Add(NameText.Fold(name));
                }
            }
        }

        return contested;
    }

    /// <summary>Returns whether SQLite's next rowid in a table may belong to an optimistic transaction.</summary>
    internal bool IsReserved(string table)
    {
        lock (_gate)
        {
            return _tables.TryGetValue(table, out Table? known) && IsAheadOfLog(table, known);
        }
    }

    internal void RecordHeld(IdShare share, string table, long rowId)
    {
        lock (_gate)
        {
            Dictionary<IdShare, long> held = Of(table).Held;
            held[share] = Math.Max(held.GetValueOrDefault(share), rowId);
        }
    }

    internal long Next(IdShare share, string table, long highest)
    {
        lock (_gate)
        {
            Table known = Of(table);
            long floor = Math.Max(highest, known.Ended);
            foreach ((IdShare other, long last) in known.Open)
            {
                floor = other == share ? floor : Math.Max(floor, last);
            }

            foreach ((IdShare other, long last) in known.Held)
            {
                floor = other == share ? floor : Follow(floor, last);
            }

            if (known.LastHeld.Commit > share.Snapshot)
            {
                floor = Follow(floor, known.LastHeld.RowId);
            }

            // A transaction that started at a distance above the highest rowid continues from its own last rowid.
            bool isFirst = !known.Open.ContainsKey(share);
            if (isFirst || known.Wary == 0)
            {
                floor = Follow(floor, _applied.HighestSince(table, share.Number));
            }

            // Writes outside interactive transactions can take the rowids just above the highest at any time.
            if (known.Wary > 0 && isFirst)
            {
                floor += share.RandomOffset(known.Distance);
                known.Wary--;
                known.Begun++;
            }

            return known.Open[share] = floor + 1;
        }
    }

    internal void End(IdShare share, LogIndex commit)
    {
        lock (_gate)
        {
            _open--;
            foreach (Table known in _tables.Values)
            {
                if (known.Held.Remove(share, out long held) && commit > known.LastHeld.Commit)
                {
                    known.LastHeld = (commit, held);
                }

                // Transactions that are still open may not see the rows that this one inserted.
                if (known.Open.Remove(share, out long last))
                {
                    known.Ended = Math.Max(known.Ended, last);
                    known.EndedCommit = LogIndex.Max(known.EndedCommit, commit);
                }
            }

            if (_open == 0)
            {
                _applied.Clear();
            }
        }
    }

    private static long Follow(long floor, long rowId) => rowId > floor && rowId - floor <= FollowedMax ? rowId : floor;

    // A commit is acknowledged before snapshots include it, and a transaction that was already beginning doesn't wait
    // for that commit. So the end of the last open transaction is too early to release the rowids.
    private void ReleaseEnded(LogIndex snapshot)
    {
        foreach ((string name, Table known) in _tables)
        {
            if (known.EndedCommit <= snapshot && known.LastHeld.Commit <= snapshot)
            {
                known.Ended = 0;
                if (known.Wary == 0)
                {
                    _tables.Remove(name);
                }
            }
        }
    }

    private bool IsAheadOfLog(string name, Table known)
    {
        foreach ((IdShare share, long last) in known.Open)
        {
            if (!share.IsHolder && last > _applied.HighestSince(name, share.Number))
            {
                return true;
            }
        }

        return false;
    }

    private Table Of(string name)
    {
        if (!_tables.TryGetValue(name, out Table? table))
        {
            _tables.Add(name, table = new Table());
        }

        return table;
    }

    private sealed class Table
    {
        /// <summary>The last rowid assigned to each open transaction.</summary>
        internal Dictionary<IdShare, long> Open { get; } = [];

        /// <summary>The highest rowid that each holder of the write lock has inserted.</summary>
        internal Dictionary<IdShare, long> Held { get; } = [];

        /// <summary>The highest rowid assigned to a finished transaction.</summary>
        internal long Ended { get; set; }

        /// <summary>The log index of the last commit that contributed to <see cref="Ended"/>.</summary>
        internal LogIndex EndedCommit { get; set; }

        /// <summary>The log index and the highest rowid of the last holder that committed an insert.</summary>
        internal (LogIndex Commit, long RowId) LastHeld { get; set; }

        /// <summary>The approximate distance above the highest rowid at which a transaction starts.</summary>
        internal int Distance { get; set; }

        /// <summary>The number of further transactions that will use that distance.</summary>
        internal int Wary { get; set; }

        /// <summary>The number of transactions that have started with the current distance.</summary>
        internal long Begun { get; set; }

        /// <summary>The number of rowid conflicts since the current distance was chosen.</summary>
        internal long Missed { get; set; }
    }
}
