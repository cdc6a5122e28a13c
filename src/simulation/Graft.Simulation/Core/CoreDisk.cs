using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>A node's simulated disk: the durable state, and the pending writes that may survive a crash.</summary>
/// <remarks>
/// Persist requests are atomic and take effect in order, as <see cref="PersistOrder"/> requires of a host. Completion
/// receipts can still arrive out of order. A crash may keep any prefix of the writes that includes the contiguously
/// acknowledged ones.
/// </remarks>
public sealed class CoreDisk
{
    private readonly List<LogEntry> _entries = [];
    private readonly List<DiskWrite> _pending = [];
    private (LogIndex Index, Membership Membership) _membershipAtStart = (LogIndex.Zero, Membership.Empty);
    private TermHistory _history = TermHistory.Empty;

    /// <summary>Creates an empty disk.</summary>
    public CoreDisk() { }

    /// <summary>Creates the disk of an initial member of a new cluster.</summary>
    public CoreDisk(Membership founding)
    {
        ArgumentNullException.ThrowIfNull(founding);
        HardState = RestoredState.Founding(founding).HardState;
        _entries.Add(new LogEntry(EntryId.Of(1, 1), 0, 0, founding));
    }

    /// <summary>The number of times that a node has started from this disk.</summary>
    public Incarnation Incarnation { get; private set; }

    public HardState HardState { get; private set; }

    public EntryId LogStart { get; private set; }

    /// <summary>The durable entries after <see cref="LogStart"/>.</summary>
    public IReadOnlyList<LogEntry> Entries => _entries;

    public EntryId Last => _entries.Count == 0 ? LogStart : _entries[^1].Id;

    /// <summary>The newest snapshot, or null.</summary>
    public SnapshotImage? Snapshot { get; private set; }

    /// <summary>The writes that are not yet durable, oldest first.</summary>
    public IReadOnlyList<DiskWrite> Pending => _pending;

    /// <summary>The data loss to report at the next start, if entries were corrupted.</summary>
    public LostEntries? Lost { get; private set; }

    /// <summary>Returns the durable entry at <paramref name="index"/>, or null.</summary>
    public LogEntry? Find(LogIndex index)
    {
        return index > LogStart.Index && index - LogStart.Index <= (ulong)_entries.Count
            ? _entries[(int)(index - LogStart.Index) - 1]
            : null;
    }

    public void Write(DiskWrite write)
    {
        ArgumentNullException.ThrowIfNull(write);
        _pending.Add(write);
    }

    /// <summary>Completes the pending write at <paramref name="position"/> and returns its receipt.</summary>
    public PersistReceipt Complete(int position)
    {
        DiskWrite write = _pending[position];
        write.IsDone = true;
        while (_pending.Count > 0 && _pending[0].IsDone)
        {
            TakeEffect(_pending[0]);
            _pending.RemoveAt(0);
        }

        return write.Order.Receipt;
    }

    /// <summary>
    /// Simulates a full disk: rejects all pending writes, except for some entries of the first. No write gets a
    /// receipt.
    /// </summary>
    /// <param name="kept">
    /// The number of entries of the first write that fit. If zero, no other part of that write takes effect either.
    /// </param>
    public void Refuse(int kept)
    {
        if (kept > 0)
        {
            TakeEffect(
                new DiskWrite(
                    _pending[0].Order,
                    _pending[0].Entries[..Math.Min(kept, _pending[0].Entries.Length)],
                    _pending[0].Install
                )
            );
        }

        _pending.Clear();
    }

    /// <summary>
    /// Simulates a power loss: the first <paramref name="kept"/> pending writes survive, and the rest are lost.
    /// </summary>
    public void Crash(int kept)
    {
        for (int i = 0; i < Math.Min(kept, _pending.Count); i++)
        {
            TakeEffect(_pending[i]);
        }

        _pending.Clear();
    }

    /// <summary>Corrupts the entries after <paramref name="intact"/>. The next start detects the loss.</summary>
    /// <param name="intact">The last index that is still readable.</param>
    /// <param name="isMarkKnown">Whether the marker for the highest acknowledged entry survives.</param>
    public void Rot(LogIndex intact, bool isMarkKnown)
    {
        EntryId highest = Last;
        if (intact < LogStart.Index || intact >= highest.Index)
        {
            return;
        }

        _entries.RemoveAll(entry => entry.Id.Index > intact);

        // The earlier marker still covers the acknowledgements that were made before the first corruption.
        EntryId? known = Lost is { } earlier && earlier.HighestAcknowledged is not { } ? null : highest;
        if (Lost is { HighestAcknowledged: { } mark } && mark.IsAtLeastAsUpToDateAs(highest))
        {
            known = mark;
        }

        Lost = new LostEntries(isMarkKnown ? known : null);
    }

    /// <summary>
    /// Loses the whole log, including the term and vote. Also drops the snapshot, which is useless without the log.
    /// </summary>
    public void LoseLog()
    {
        _entries.Clear();
        (HardState, Snapshot, LogStart, _membershipAtStart) = (
            default,
            null,
            EntryId.Zero,
            (LogIndex.Zero, Membership.Empty)
        );
        Lost = new LostEntries(null);
    }

    /// <summary>Clears the recorded loss, after the core has recovered all corrupted entries.</summary>
    public void ForgetLoss() => Lost = null;

    /// <summary>
    /// Stores a snapshot separately from the log, if it is newer than the stored one. It is durable immediately.
    /// </summary>
    public void Save(SnapshotImage image)
    {
        ArgumentNullException.ThrowIfNull(image);
        if (Snapshot is null || Snapshot.Snapshot.Last.Index < image.Snapshot.Last.Index)
        {
            Snapshot = image;
        }
    }

    /// <summary>Discards the log up to <paramref name="index"/>, which the snapshot must cover.</summary>
    public void CompactTo(LogIndex index)
    {
        Invariant.Check(Snapshot is not null && Snapshot.Snapshot.Last.Index >= index);
        int removed = 0;
        while (removed < _entries.Count && _entries[removed].Id.Index <= index)
        {
            LogEntry entry = _entries[removed++];
            LogStart = entry.Id;
            if (entry.Membership is { } membership)
            {
                _membershipAtStart = (entry.Id.Index, membership);
            }
        }

        _entries.RemoveRange(0, removed);
    }

    /// <summary>Increments the incarnation and returns the state that a starting core recovers.</summary>
    /// <remarks>
    /// The log may lack the snapshot's last entry, because the log ends earlier or a crash occurred between the two
    /// steps of a snapshot install. In that case the log is discarded, as in the core, and new entries follow the
    /// snapshot.
    /// </remarks>
    public RestoredState Restore()
    {
        Incarnation = new Incarnation(Incarnation.Value + 1);
        if (
            Snapshot is { Snapshot: var newest }
            && newest.Last != LogStart
            && Find(newest.Last.Index)?.Id != newest.Last
        )
        {
            _entries.Clear();
            LogStart = newest.Last;
            _membershipAtStart = (newest.MembershipIndex, newest.Membership);
        }

        ImmutableArray<TermRun>.Builder runs = ImmutableArray.CreateBuilder<TermRun>();
        ImmutableArray<(LogIndex, Membership)>.Builder memberships = ImmutableArray.CreateBuilder<(
            LogIndex,
            Membership
        )>();
        foreach (LogEntry entry in _entries)
        {
            if (runs.Count > 0 && runs[^1].Term == entry.Id.Term)
            {
                runs[^1] = runs[^1] with { Last = entry.Id.Index };
            }
            else
            {
                runs.Add(new TermRun(entry.Id.Term, entry.Id.Index, entry.Id.Index));
            }

            if (entry.Membership is { } membership)
            {
                memberships.Add((entry.Id.Index, membership));
            }
        }

        return new RestoredState
        {
            HardState = HardState,
            Snapshot = Snapshot?.Snapshot,
            LogStart = LogStart,
            Log = runs.ToImmutable(),
            Memberships = memberships.ToImmutable(),
            MembershipAtStart = _membershipAtStart,
            Lost = Lost,
            History = _history,
        };
    }

    private void TakeEffect(DiskWrite write)
    {
        PersistOrder order = write.Order;
        _history = order.History ?? _history;
        if (order.HardState is { } state)
        {
            HardState = state;
        }

        if (write.Install is { } image)
        {
            Snapshot = image;
            if (order.ResetLog)
            {
                _entries.Clear();
                LogStart = image.Snapshot.Last;
                _membershipAtStart = (image.Snapshot.MembershipIndex, image.Snapshot.Membership);
            }
        }

        if (order.TruncateAfter is { } after)
        {
            _entries.RemoveAll(entry => entry.Id.Index > after);
        }

        foreach (LogEntry entry in write.Entries)
        {
            Invariant.Check(entry.Id.Index == Last.Index.Next, entry.Id, Last);
            _entries.Add(entry);
        }
    }
}
