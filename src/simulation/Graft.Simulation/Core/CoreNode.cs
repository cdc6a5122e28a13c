using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>
/// A minimal correct host for a Raft core: it provides payloads, a disk and a state machine, and fulfills every
/// obligation of <see cref="Ready"/>.
/// </summary>
/// <remarks>
/// The host makes no decisions about timing, ordering or loss. The driver (the random simulation, a script or a
/// directed test) delivers <see cref="Outbox"/>, completes <see cref="CoreDisk.Pending"/> and calls <see cref="Turn"/>
/// after each batch of inputs.
/// </remarks>
public sealed class CoreNode
{
    private readonly List<LogEntry> _log = [];
    private readonly List<ReadResult> _waitingReads = [];
    private EntryId _logStart;
    private SnapshotImage? _received;

    /// <summary>Starts a core from the contents of <paramref name="disk"/>.</summary>
    /// <param name="disk">The node's durable state.</param>
    /// <param name="options">Returns the core's options for the given incarnation.</param>
    /// <param name="now">The current time on the node's clock.</param>
    /// <param name="onApplied">Called for every applied entry, including those reapplied after a restart.</param>
    public CoreNode(
        CoreDisk disk,
        Func<Incarnation, RaftOptions> options,
        Instant now,
        Action<CoreNode, LogEntry>? onApplied = null
    )
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(options);
        Disk = disk;
        OnApplied = onApplied;
        RestoredState restored = disk.Restore();
        Options = options(disk.Incarnation);
        Core = new RaftCore(Options, restored, now);
        _logStart = Core.Log.Base;
        _log.AddRange(disk.Entries.Where(entry => entry.Id.Index > _logStart.Index && Core.Log.Contains(entry.Id)));
        State = disk.Snapshot?.State ?? default;
        ApplyThrough(Core.CommitIndex);
    }

    public CoreDisk Disk { get; }

    public RaftOptions Options { get; }

    public RaftCore Core { get; }

    public NodeId Id => Core.Id;

    /// <summary>The state machine.</summary>
    public StateImage State { get; private set; }

    /// <summary>Called for every entry as it is applied.</summary>
    public Action<CoreNode, LogEntry>? OnApplied { get; set; }

    /// <summary>The messages produced by recent turns. The driver removes them.</summary>
    public List<Message> Outbox { get; } = [];

    /// <summary>
    /// Completed reads. A confirmed read appears only once its index is applied. The driver removes them.
    /// </summary>
    public List<ReadResult> EndedReads { get; } = [];

    /// <summary>Completed leadership transfers. The driver removes them.</summary>
    public List<TransferResult> EndedTransfers { get; } = [];

    /// <summary>The snapshot that the core is waiting for, and the node that offered it.</summary>
    public (Snapshot Snapshot, NodeId From)? Wanted { get; private set; }

    /// <summary>Whether applying committed entries is suspended, to simulate a slow state machine.</summary>
    public bool IsApplyHeld { get; set; }

    /// <summary>Whether the disk has rejected commands since the last call to <c>AskForRoom</c>.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>Whether the core has confirmed this read, which now only waits for the state machine.</summary>
    public bool IsWaitingToApply(ReadId read)
    {
        foreach (ReadResult waiting in _waitingReads)
        {
            if (waiting.Id == read)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the in-memory entry at <paramref name="index"/>, or null.</summary>
    public LogEntry? Find(LogIndex index)
    {
        return index > _logStart.Index && index - _logStart.Index <= (ulong)_log.Count
            ? _log[(int)(index - _logStart.Index) - 1]
            : null;
    }

    public StepOutcome Receive(in Envelope envelope, Instant now)
    {
        StepOutcome outcome = Core.Step(envelope.Message, now);
        FollowLog();
        if (outcome == StepOutcome.Accepted)
        {
            foreach (LogEntry entry in envelope.Entries)
            {
                Store(entry);
            }
        }

        return outcome;
    }

    /// <summary>Proposes one entry per payload, each of <paramref name="bytes"/> bytes.</summary>
    public Proposal Propose(ReadOnlySpan<ulong> payloads, int bytes, Instant now)
    {
        Span<int> sizes = stackalloc int[payloads.Length];
        sizes.Fill(bytes);
        Proposal proposal = Core.Propose(sizes, now);
        if (proposal.IsAppended)
        {
            for (int i = 0; i < payloads.Length; i++)
            {
                Store(
                    new LogEntry(
                        new EntryId(proposal.First.Term, proposal.First.Index + (ulong)i),
                        payloads[i],
                        bytes,
                        null
                    )
                );
            }
        }

        return proposal;
    }

    /// <summary>
    /// Ends a batch of inputs and processes the core's output, except for sending messages and completing writes.
    /// </summary>
    public Ready Turn(Instant now)
    {
        FollowLog();
        if (IsDiskFull)
        {
            Core.LimitStoring(FindStorable(), now);
        }

        Ready ready = Core.TakeReady(now);
        foreach (OwnEntry own in ready.OwnEntries)
        {
            Store(new LogEntry(own.Id, 0, 0, own.Membership));
        }

        Outbox.AddRange(ready.Messages);
        if (ready.Persist is { } order)
        {
            Persist(order);
        }

        if (ready.SnapshotToAbandon is { } abandoned && Wanted is { } wanted && wanted.Snapshot.Last == abandoned)
        {
            Wanted = null;
        }

        if (ready.SnapshotToReceive is { } snapshot)
        {
            Wanted = (snapshot, ready.SnapshotFrom!.Value);
        }

        if (ready.Transfer is { } transfer)
        {
            EndedTransfers.Add(transfer);
        }

        foreach (ReadResult read in ready.Reads)
        {
            (read.Outcome == ReadOutcome.Confirmed ? _waitingReads : EndedReads).Add(read);
        }

        ApplyCommitted();
        return ready;
    }

    /// <summary>
    /// Applies committed entries, unless applying is suspended, and completes the reads that were waiting for them.
    /// </summary>
    public void ApplyCommitted()
    {
        if (!IsApplyHeld)
        {
            ApplyThrough(Core.CommitIndex);
        }

        int kept = 0;
        for (int i = 0; i < _waitingReads.Count; i++)
        {
            if (_waitingReads[i].Index <= State.Applied)
            {
                EndedReads.Add(_waitingReads[i]);
            }
            else
            {
                _waitingReads[kept++] = _waitingReads[i];
            }
        }

        _waitingReads.RemoveRange(kept, _waitingReads.Count - kept);
    }

    /// <summary>
    /// Attaches the entries to a message that the core produced earlier. If the log has changed since, returns false
    /// and nothing is sent. A host that loads entries from disk does the same.
    /// </summary>
    public bool TryLoad(in Message order, Instant now, out Envelope envelope)
    {
        envelope = new Envelope(order, []);
        if (order.Kind != MessageKind.AppendEntries || order.EntryCount == 0)
        {
            return true;
        }

        int count = 0;
        long bytes = 0;
        for (LogIndex index = order.Previous.Index.Next; index <= order.Last; index = index.Next)
        {
            if (Find(index) is not { } entry || entry.Id.Term != order.EntriesTerm)
            {
                Core.ReportSent(order.To, order.Sequence, order.Previous.Index, 0, now);
                return false;
            }

            if (order.HostClips && count > 0 && bytes + entry.Bytes > order.Bytes)
            {
                break;
            }

            count++;
            bytes += entry.Bytes;
        }

        var entries = new LogEntry[count];
        _log.CopyTo((int)(order.Previous.Index - _logStart.Index), entries, 0, count);
        for (int i = 0; i < count && order.HeadersOnly; i++)
        {
            entries[i] = entries[i] with { Payload = 0 };
        }

        LogIndex last = entries[^1].Id.Index;
        envelope = new Envelope(order.HostClips ? order.ClippedTo(last, bytes) : order, entries);
        if (order.HostClips)
        {
            Core.ReportSent(order.To, order.Sequence, last, bytes, now);
        }

        return true;
    }

    /// <summary>Completes the write at <paramref name="position"/> in <see cref="CoreDisk.Pending"/>.</summary>
    public void CompleteWrite(int position, Instant now) => Core.Persisted(Disk.Complete(position), now);

    /// <summary>
    /// Simulates a full disk: completes the writes before the first pending write that contains commands, and rejects
    /// the rest.
    /// </summary>
    /// <param name="kept">The number of entries of the first rejected write that fit.</param>
    /// <param name="now">The current time on the node's clock.</param>
    /// <returns>False if all writes completed.</returns>
    public bool RefuseWrites(int kept, Instant now)
    {
        while (
            Disk.Pending.Count > 0 && (!Disk.Pending[0].HasCommands || Disk.Pending.Any(static write => write.IsDone))
        )
        {
            CompleteWrite(0, now);
        }

        if (Disk.Pending.Count == 0)
        {
            return false;
        }

        _received ??= Disk.Pending.LastOrDefault(static write => write.Install is not null)?.Install;
        Disk.Refuse(kept);
        IsDiskFull = true;
        Core.Refused(Disk.Last, now);
        return true;
    }

    /// <summary>Retries all rejected writes, because the disk may have free space again.</summary>
    public void AskForRoom(Instant now)
    {
        IsDiskFull = false;
        Core.LimitStoring(null, now);
    }

    /// <summary>Stores a fully received snapshot and passes it to the core.</summary>
    /// <returns>False if the core no longer needs it.</returns>
    public bool ReceiveSnapshot(SnapshotImage image, Instant now)
    {
        ArgumentNullException.ThrowIfNull(image);
        if (Wanted is { } wanted && wanted.Snapshot.Last == image.Snapshot.Last)
        {
            Wanted = null;
        }

        bool isWanted = Core.SnapshotReceived(image.Snapshot.Last, now);
        if (isWanted)
        {
            // Replace the stored image only if the core wants the new one. An earlier image may still be needed to
            // retry a write that a full disk rejected.
            _received = image;
        }

        return isWanted;
    }

    /// <summary>Reports a failed snapshot fetch to the core. A later offer starts a new fetch.</summary>
    public void FailSnapshot(Instant now)
    {
        if (Wanted is { } wanted)
        {
            Wanted = null;
            Core.SnapshotFailed(wanted.Snapshot.Last, now);
        }
    }

    /// <summary>
    /// Snapshots the applied state and compacts the log, keeping <paramref name="trailing"/> entries.
    /// </summary>
    /// <returns>
    /// False if nothing has been applied since the newest snapshot, the log no longer contains the last applied entry,
    /// or a snapshot install is still being written.
    /// </returns>
    public bool TakeSnapshot(ulong trailing, Instant now)
    {
        LogIndex applied = State.Applied;
        if (
            applied <= (Disk.Snapshot?.Snapshot.Last.Index ?? LogIndex.Zero)
            || !Core.Log.Contains(applied)
            || Disk.Pending.Any(write => write.Install is not null)
        )
        {
            return false;
        }

        Membership membership = Core.MembershipAt(applied, out LogIndex appendedAt);
        var snapshot = new Snapshot(
            new EntryId(Core.Log.TermAt(applied), applied),
            membership,
            appendedAt,
            Bytes: 1 << 16
        );
        Disk.Save(new SnapshotImage(snapshot, State));
        Core.SnapshotTaken(snapshot, now);
        if (applied.Value > trailing)
        {
            Disk.CompactTo(Core.Compact(new LogIndex(applied.Value - trailing), now));
            FollowLog();
        }

        return true;
    }

    // Returns the last index that a full disk can store, which is the index before the next command.
    private LogIndex FindStorable()
    {
        LogIndex last = Core.OrderedIndex;
        while (Find(last.Next) is { IsCommand: false } entry && Core.Log.Contains(entry.Id))
        {
            last = last.Next;
        }

        return last;
    }

    private void Persist(PersistOrder order)
    {
        var entries = new LogEntry[order.HasEntries ? (int)(order.Last.Index - order.First + 1) : 0];
        for (int i = 0; i < entries.Length; i++)
        {
            LogEntry? entry = Find(order.First + (ulong)i);
            Invariant.Check(entry is not null && Core.Log.Contains(entry.Value.Id), order, order.First + (ulong)i);
            entries[i] = entry.Value;
        }

        SnapshotImage? install = null;
        if (order.Install is not null)
        {
            install = _received ?? Disk.Snapshot;
            Invariant.Check(install is not null && install.Snapshot.Last == order.Install.Last);
            _received = null;
            State = install.State.Applied > State.Applied ? install.State : State;
        }

        Disk.Write(new DiskWrite(order, entries, install));
    }

    private void ApplyThrough(LogIndex commit)
    {
        while (State.Applied < commit)
        {
            LogEntry? entry = Find(State.Applied.Next);
            Invariant.Check(entry is not null, State.Applied, commit);
            State = State.Apply(entry.Value);
            OnApplied?.Invoke(this, entry.Value);
        }
    }

    private void Store(in LogEntry entry)
    {
        if (entry.Id.Index <= _logStart.Index || !Core.Log.Contains(entry.Id))
        {
            return;
        }

        ulong offset = entry.Id.Index.Value - _logStart.Index.Value - 1;

        // Entries that the core appended itself arrive with the next Ready. Until then, placeholders hold their
        // positions.
        while (offset > (ulong)_log.Count)
        {
            _log.Add(
                new LogEntry(new EntryId(new Term(ulong.MaxValue), _logStart.Index + (ulong)_log.Count + 1), 0, 0, null)
            );
        }

        if (offset == (ulong)_log.Count)
        {
            _log.Add(entry);
        }
        else
        {
            _log[(int)offset] = entry;
        }
    }

    // Keeps the in-memory entries in sync with the core's log, dropping any compacted prefix or truncated suffix.
    private void FollowLog()
    {
        EntryId start = Core.Log.Base;
        if (start.Index > _logStart.Index)
        {
            ulong compacted = start.Index - _logStart.Index;
            if (compacted <= (ulong)_log.Count && (compacted == 0 || _log[(int)compacted - 1].Id == start))
            {
                _log.RemoveRange(0, (int)compacted);
            }
            else
            {
                _log.Clear();
            }

            _logStart = start;
        }

        while (_log.Count > 0 && !Core.Log.Contains(_log[^1].Id))
        {
            _log.RemoveAt(_log.Count - 1);
        }
    }
}
