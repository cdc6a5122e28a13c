using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>A group's log on this node: the in-memory entries, the pending disk writes and their results.</summary>
/// <remarks>
/// Writes complete in submission order, except that on a full disk, writes that free space run before writes that need
/// space. Writes rejected by a full disk are discarded together. The core then reissues the urgent ones immediately,
/// and the rest once space is available.
/// </remarks>
internal sealed class LocalLog : ILogCompletion, IEntrySource
{
    private const int SmallBytesMax = 16 << 10;

    // The retry interval for a full disk.
    private static readonly TimeSpan DiskRetry = TimeSpan.FromMilliseconds(500);

    private readonly GroupServices _services;
    private readonly GroupSettings _settings;
    private readonly RaftCore _core;
    private readonly EntryTail _tail;
    private readonly ApplyPipeline _apply;
    private readonly GroupInbox _inbox;
    private readonly Stack<LogWrite> _freeWrites = new();
    private readonly Stack<PayloadBlock> _freeBlocks = new();
    private readonly Queue<(LogWrite Write, PersistReceipt? Receipt)> _writes = new();

    // Compactions that completed ahead of writes rejected by the full disk.
    private readonly HashSet<LogWrite> _wentAhead = [];

    private ulong _writesSubmitted;
    private ulong _writesDone;
    private int _inFlight;
    private bool _isFull;
    private bool _isLowOnSpace;
    private bool _isPaused;
    private bool _hasRefused;
    private bool _replacesRefused;
    private bool _hasReportedFull;
    private Instant _retryAt = Instant.Never;

    // Whether the log records that this group has lost entries.
    private bool _isLossNoted;

    private readonly LogLengths _lengths;

    // The index up to which the newest snapshot allows compaction.
    private LogIndex _compactable;

    internal LocalLog(
        GroupServices services,
        GroupSettings settings,
        RaftCore core,
        EntryTail tail,
        LogReader reader,
        ApplyPipeline apply,
        GroupInbox inbox,
        bool isLossNoted
    )
    {
        (_services, _settings, _core, _tail, Reader, _apply, _inbox, _isLossNoted) = (
            services,
            settings,
            core,
            tail,
            reader,
            apply,
            inbox,
            isLossNoted
        );
        _lengths = new LogLengths((services.FindInLog(settings.Group)?.Sizes ?? []).AsSpan());
        if (core.NewestSnapshot is { } newest)
        {
            AllowCompaction(newest);
        }
    }

    private GroupId Group => _settings.Group;

    /// <summary>Reads entries from disk.</summary>
    internal LogReader Reader { get; }

    /// <summary>
    /// Whether disk space is low or exhausted, so that commands are rejected. Commands that free space are still
    /// accepted unless <see cref="LacksSpace"/> is true.
    /// </summary>
    internal bool IsDiskFull => Volatile.Read(ref _isFull) || Volatile.Read(ref _isLowOnSpace);

    /// <summary>Whether the log has run out of space for this group's entries.</summary>
    internal bool LacksSpace => Volatile.Read(ref _isFull);

    /// <summary>Whether disk space is low for the log or for the state machine.</summary>
    internal bool IsLowOnSpace => _isLowOnSpace;

    /// <summary>The error with which the log failed, or null if there has been no failure.</summary>
    internal StorageFailedException? Failure { get; private set; }

    /// <summary>The size of the in-memory entries, in bytes.</summary>
    internal long BytesInMemory => _tail.Bytes;

    /// <summary>
    /// Whether the core has entries whose payloads aren't encoded yet, for example because this node has just become
    /// leader.
    /// </summary>
    internal bool LacksOwnEntries => _tail.End < _core.Log.Last.Index;

    StoredEntry IEntrySource.Find(GroupId group, EntryId id) =>
        _tail.TryGet(id.Index, out StoredEntry entry) ? entry : default;

    void ILogCompletion.Durable(LogWrite write, FlushToken token) => Report(write, null, isNoSpace: false);

    void ILogCompletion.NoSpace(LogWrite write) => Report(write, null, isNoSpace: true);

    void ILogCompletion.Failed(LogWrite write, Exception exception) => Report(write, exception, isNoSpace: false);

    private void Report(LogWrite write, Exception? failure, bool isNoSpace) =>
        _inbox.Report(static inputs => inputs.Written, (write, failure, isNoSpace));

    /// <summary>Returns the time of the next disk check, unless another event triggers a turn first.</summary>
    internal Instant NextDeadline(Instant now)
    {
        // There is nothing to retry until the last write completes, which wakes the group anyway. Setting a deadline
        // would busy-wait during a slow fsync.
        Instant retryAt = _inFlight == 0 ? _retryAt : Instant.Never;

        // A quiesced group has no other trigger to check whether space is available again.
        return Instant.Earlier(retryAt, _hasReportedFull ? now + DiskRetry : Instant.Never);
    }

    /// <summary>Passes a message to the core, and stores the entries that the core accepts.</summary>
    internal StepOutcome Step(ReceivedMessage received, Instant now)
    {
        // Entries already in the log are in memory or on disk. Count them before stepping the core, because afterward
        // the core's log contains the new entries too.
        ReadOnlySpan<StoredEntry> entries = received.Entries;
        LogIndex committed = _core.CommitIndex;
        int known = 0;
        while (
            known < entries.Length && (entries[known].Id.Index <= committed || _core.Log.Contains(entries[known].Id))
        )
        {
            known++;
        }

        if (LacksMemoryFor(entries[known..]))
        {
            received.Release();
            return StepOutcome.Stale;
        }

        StepOutcome outcome = _core.Step(received.Message, now);
        FollowCore();
        if (outcome != StepOutcome.Accepted || known == entries.Length || !_core.Log.Contains(entries[known].Id))
        {
            received.Release();
            return outcome;
        }

        // The new entries may replace others that, after a restart, are only on disk. In that case the tail's start
        // moves back to include the new ones.
        if (_tail.End >= entries[known].Id.Index && !Planted.TailKeepsReplaced)
        {
            Truncate(entries[known].Id.Index.Previous);
        }

        int end = known;
        while (end < entries.Length && _core.Log.Contains(entries[end].Id))
        {
            end++;
        }

        // Copy the entries and release the network frame, which may also hold other groups' entries and counts against
        // a limit shared by all groups.
        ReadOnlySpan<StoredEntry> accepted = entries[known..end];
        if (Planted.KeptEntriesHoldFrames)
        {
            _tail.Append(accepted, received);
            return outcome;
        }

        _tail.AppendCopy(accepted, RentBlock(EntryTail.BytesOf(accepted)));
        received.Release();
        return outcome;
    }

    // The leader's flow control applies to each group, so many groups can outrun this node's disk or state machines.
    // Their messages are then dropped as if the network had lost them. The memory is freed without any further message,
    // and small entries such as a new leader's are always accepted.
    private bool LacksMemoryFor(ReadOnlySpan<StoredEntry> entries) =>
        GroupNames.IsAssigned(Group) && EntryTail.BytesOf(entries) > SmallBytesMax && _services.Memory.IsExhausted;

    /// <summary>Drops the in-memory entries that are no longer in the core's log.</summary>
    internal void FollowCore()
    {
        EntryId start = _core.Log.Base;
        if (_tail.End < start.Index)
        {
            _tail.Reset(start.Index, _writesSubmitted, _apply.WorksSubmitted);
            return;
        }

        LogIndex last = LogIndex.Min(_tail.End, _core.Log.Last.Index);
        while (last > _tail.Start && _tail.TryGet(last, out StoredEntry entry) && !_core.Log.Contains(entry.Id))
        {
            last = last.Previous;
        }

        if (last < _tail.End)
        {
            Truncate(last);
        }
    }

    private void Truncate(LogIndex last) => _tail.Truncate(last, _writesSubmitted, _apply.WorksSubmitted);

    /// <summary>Releases the in-memory entries that are no longer needed.</summary>
    internal void Trim()
    {
        _tail.Trim(_core.DurableIndex, _apply.Applied, _apply.Submitted, _apply.WorksSubmitted, _core.SentThrough);
        if (_apply.DropsWorks)
        {
            // Otherwise halted groups would make this node drop the entries of all others forever.
            _tail.Unpin(ulong.MaxValue);
        }
    }

    /// <summary>Called when the group stops on this node.</summary>
    internal void Close()
    {
        _tail.Close();
        Reader.Dispose();
    }

    /// <summary>
    /// Rents a block for the payloads of new entries. <see cref="Append"/> takes ownership of the block.
    /// </summary>
    internal PayloadBlock RentBlock(int bytes) => PayloadBlock.Rent(_freeBlocks, bytes);

    /// <summary>Stores entries that this node created as leader.</summary>
    internal void Append(ReadOnlySpan<StoredEntry> entries, PayloadBlock? block) => _tail.Append(entries, block);

    /// <summary>Encodes the no-op and configuration entries that this leader's core created.</summary>
    internal void Encode(ReadOnlySpan<OwnEntry> owned)
    {
        foreach (ref readonly OwnEntry own in owned)
        {
            if (!_core.Log.Contains(own.Id))
            {
                // We were elected and deposed within one turn, and the next leader's entry has already replaced this
                // one.
                continue;
            }

            PayloadBlock? block = null;
            ReadOnlyMemory<byte> payload = default;
            if (own.Membership is { } membership)
            {
                int size = MembershipCodec.GetSize(membership);
                block = RentBlock(size);
                Memory<byte> bytes = block.Take(size);
                MembershipCodec.Write(membership, bytes.Span);
                payload = bytes;
            }

            var entry = StoredEntry.Born(
                own.Id,
                own.Membership is null ? EntryKind.NoOp : EntryKind.Membership,
                payload
            );
            _tail.Append(new ReadOnlySpan<StoredEntry>(in entry), block);
        }
    }

    /// <summary>Returns the size of the entries that haven't been submitted to the disk yet.</summary>
    internal long CountUnstoredBytes()
    {
        long bytes = 0;
        for (LogIndex at = _core.OrderedIndex.Next; _tail.TryGet(at, out StoredEntry entry); at = at.Next)
        {
            bytes += entry.Payload.Length;
        }

        return bytes;
    }

    /// <summary>Stops or resumes storing commands. While paused, the core behaves as on a full disk.</summary>
    internal void Pause(bool isPaused, Instant now)
    {
        if (_isPaused && !isPaused && !_isFull)
        {
            _core.LimitStoring(null, now);
        }

        _isPaused = isPaused;
    }

    /// <summary>
    /// When the disk is full or storing is paused, lets the core store only the entries before the next command.
    /// </summary>
    internal void LimitStoring(Instant now)
    {
        if (!_isFull && !_isPaused)
        {
            return;
        }

        LogIndex last = _core.OrderedIndex;
        while (_tail.TryGet(last.Next, out StoredEntry entry) && entry.Kind != EntryKind.Command)
        {
            last = last.Next;
        }

        _core.LimitStoring(last, now);
    }

    /// <summary>Submits a persist request from the core to the log.</summary>
    internal void Persist(in PersistOrder order, Ready ready)
    {
        LogWrite write = RentWrite();
        write.Fill(Group, order, ready.PersistRuns, this);
        if (Planted.LossForgottenWithNextWrite && _isLossNoted && !_core.IsRepairing)
        {
            (_isLossNoted, write.ForgetsLoss) = (false, true);
        }

        Submit(write, order.Receipt);
    }

    /// <summary>Rewrites the group's state record in the log (<see cref="GroupRow"/>).</summary>
    /// <param name="lost">Lost entries that the log doesn't record as lost yet, or null if there are none.</param>
    internal void WriteRow(LostEntries? lost = null)
    {
        LogWrite write = BeginWrite();
        write.Lost = lost;
        Submit(write, null);
    }

    /// <summary>Clears the log's record of lost entries once they have been repaired.</summary>
    internal void ForgetLoss()
    {
        if (_isLossNoted && !_core.IsRepairing && Failure is null && !Planted.LossForgottenWithNextWrite)
        {
            // Use a separate write, because an idle group makes no others, and a stale loss record would keep this node
            // from voting after a restart.
            _isLossNoted = false;
            LogWrite write = BeginWrite();
            write.ForgetsLoss = true;
            Submit(write, null);
        }
    }

    /// <summary>Records the size of the newly applied entries up to <paramref name="last"/>.</summary>
    internal void Measure(LogIndex last, long bytes) => _lengths.Add(last, bytes);

    /// <summary>
    /// Allows compaction up to a snapshot, except for trailing entries that slightly lagging followers may need.
    /// </summary>
    internal void AllowCompaction(Snapshot snapshot)
    {
        LogIndex last = snapshot.Last.Index;
        DiskPressure pressure = _services.Disk.Pressure;
        ulong trailing =
            _services.Log.IsTooLong(Group) || pressure == DiskPressure.Urgent
                ? 0
                : Math.Min(_settings.TrailingEntries, last.Value);

        long bytes = _settings.TrailingBytesMax(snapshot.Bytes, _apply.ReplicatesEffects);
        bytes = Math.Min(bytes, _services.Disk.LogShare ?? bytes);
        LogIndex sizeLimit = _lengths.Back(
            last,
            pressure == DiskPressure.None ? bytes : Math.Min(bytes, _services.Log.SegmentBytes / 2)
        );
        _compactable = LogIndex.Max(_compactable, LogIndex.Max(new LogIndex(last.Value - trailing), sizeLimit));
    }

    /// <summary>Compacts the log as far as both the snapshot and the state machine's durable index allow.</summary>
    /// <remarks>
    /// The snapshot alone would be enough for a restart, but restoring a whole snapshot costs more than replaying a few
    /// entries on top of the on-disk state.
    /// </remarks>
    internal void Compact(Instant now)
    {
        LogIndex before = _core.Log.Base.Index;
        LogIndex wanted = Planted.CompactsBeyondState ? _compactable : LogIndex.Min(_compactable, _apply.Durable);
        if (
            wanted > before
            && _services.NeedsAbove is { } needsAbove
            && _services.Disk.MayRetainLog
            && !_services.Log.IsTooLong(Group)
        )
        {
            wanted = LogIndex.Min(wanted, needsAbove(Group));
        }

        if (wanted <= before)
        {
            return;
        }

        LogIndex start = _core.Compact(_services.Log.CompactableTo(Group, wanted), now);
        if (start > before)
        {
            _lengths.Forget(start);
            Membership membership = _core.MembershipAt(start, out LogIndex appendedAt);
            LogWrite write = BeginWrite();
            write.Start = LogStart.Of(_core.Log.Base, appendedAt, membership);
            Submit(write, null);
        }
    }

    private LogWrite RentWrite() => _freeWrites.TryPop(out LogWrite? write) ? write : new LogWrite();

    // An unused write must not keep the buffers of its entries alive.
    private void Recycle(LogWrite write)
    {
        write.Begin(Group);
        _freeWrites.Push(write);
    }

    private LogWrite BeginWrite()
    {
        LogWrite write = RentWrite();
        write.Begin(Group);
        return write;
    }

    private void Submit(LogWrite write, PersistReceipt? receipt)
    {
        _writesSubmitted++;
        _writes.Enqueue((write, receipt));
        (write.ReplacesRefused, _replacesRefused) = (_replacesRefused, false);

        // Submit even when the disk is full: the log decides which writes must wait, and which may go ahead and free
        // space.
        _inFlight++;
        _services.Queue.Submit(write, this);
    }

    /// <summary>Checks the available disk space.</summary>
    /// <param name="isMachineFull">Whether the state machine's disk is full.</param>
    /// <returns>Whether space has just become low.</returns>
    internal bool CheckSpace(bool isMachineFull)
    {
        bool isLow = isMachineFull || _services.Log.IsShortOfRoom;
        bool wasLow = _isLowOnSpace;
        if (isLow != wasLow)
        {
            Volatile.Write(ref _isLowOnSpace, isLow);
            ReportDiskFull();
        }

        return isLow && !wasLow;
    }

    /// <summary>Handles the results of disk writes.</summary>
    /// <returns>The error if the log has failed; otherwise null.</returns>
    internal StorageFailedException? HandleResults(
        List<(LogWrite Write, Exception? Failure, bool IsNoSpace)> results,
        Instant now
    )
    {
        foreach ((LogWrite write, Exception? failure, bool isNoSpace) in results)
        {
            _inFlight--;
            if (failure is not null)
            {
                Invariant.Check(failure is StorageFailedException, failure.Message, Group);
                return (StorageFailedException)failure;
            }

            if (isNoSpace)
            {
                // Writes submitted after this one are rejected too.
                _retryAt = _isFull ? _retryAt : now + DiskRetry;
                (_isFull, _hasRefused) = (true, true);
                continue;
            }

            if (ReferenceEquals(_writes.Peek().Write, write))
            {
                EndWrite(now);
            }
            else
            {
                Invariant.Check(
                    _isFull && write is { Start: not null, Count: 0 },
                    write.Batch,
                    _writes.Peek().Write.Batch
                );
                _wentAhead.Add(write);
            }

            while (_writes.TryPeek(out (LogWrite Write, PersistReceipt?) next) && _wentAhead.Remove(next.Write))
            {
                EndWrite(now);
            }
        }

        // Wait until every write has completed. Otherwise a write that is still queued in the log could be stored after
        // later writes.
        if (_inFlight == 0 && _hasRefused)
        {
            DiscardRefused(now);
        }

        if (_inFlight == 0 && _isFull && now >= _retryAt)
        {
            Retry(now);
        }

        ReportDiskFull();
        _tail.Settle(_writesDone, _apply.WorksDone);
        return null;
    }

    private void EndWrite(Instant now)
    {
        (LogWrite write, PersistReceipt? receipt) = _writes.Dequeue();
        _writesDone++;
        Recycle(write);
        if (receipt is { } persisted)
        {
            _core.Persisted(persisted, now);
        }
    }

    // Commands that the full disk rejected must not block other writes. In this same turn, the core reissues terms,
    // votes and truncations without the commands.
    private void DiscardRefused(Instant now)
    {
        _hasRefused = false;
        if (!_writes.Any(static each => !each.Write.IsEssential))
        {
            // Even the log's reserved disk space is exhausted. The same writes are retried later.
            return;
        }

        var others = new List<LogWrite>();
        while (_writes.TryDequeue(out (LogWrite Write, PersistReceipt? Receipt) refused))
        {
            _writesDone++;
            if (refused.Receipt is null && !_wentAhead.Remove(refused.Write))
            {
                others.Add(refused.Write);
                continue;
            }

            Recycle(refused.Write);
        }

        _core.Refused(_services.Log.LastOf(Group), now);
        FollowCore();
        _replacesRefused = true;
        foreach (LogWrite write in others)
        {
            // These writes came from the host rather than the core, and don't depend on any rejected write.
            Submit(write, null);
        }
    }

    private void Retry(Instant now)
    {
        _isFull = _services.Log.IsShortOfRoom;
        _retryAt = _isFull ? now + DiskRetry : Instant.Never;
        if (!_isFull)
        {
            _core.LimitStoring(null, now);
        }

        foreach ((LogWrite write, PersistReceipt? _) in _writes)
        {
            if (!_wentAhead.Contains(write))
            {
                _inFlight++;
                _services.Queue.Submit(write, this);
            }
        }
    }

    private void ReportDiskFull()
    {
        bool isFull = IsDiskFull;
        if (isFull == _hasReportedFull)
        {
            return;
        }

        _hasReportedFull = isFull;
        if (isFull)
        {
            _services.Events?.DiskFull(Group);
        }
        else
        {
            _services.Events?.DiskHealed(Group);
        }
    }

    /// <summary>
    /// Records a failed write or fsync, which is permanent. The core makes a final attempt to transfer leadership and
    /// then sends nothing more.
    /// </summary>
    /// <returns>Whether this is the first failure.</returns>
    internal bool Fail(StorageFailedException failure, Instant now)
    {
        if (Failure is not null)
        {
            return false;
        }

        Failure = failure;
        _core.StorageFailed(now);
        return true;
    }
}
