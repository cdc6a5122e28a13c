using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// <content>Recovery: reads the log, determines which records are valid, and makes the log safe to append to.</content>
/// </summary>
public sealed partial class WriteAheadLog
{
    private DirectoryIdentity? _identity;
    private ulong _salt;

    // Set until the log's tail has been rewritten. No writes are accepted before that.
    private (Segment? Tail, List<GroupLog> Lost)? _pendingTail;

    // Whether entire groups may have been lost. Reported on every start until the host calls SettleGroups, because the
    // process that first got the report may have crashed.
    private bool _lacksGroups;

    // The groups that the host passed to SettleGroups. The next segment records the missing ones as lost.
    private GroupId[]? _missing;

    /// <summary>
    /// Acknowledges <see cref="RecoveryReport.MayLackGroups"/>: the host knows that no group is missing, other than
    /// those that the host has already marked as lost.
    /// </summary>
    /// <remarks>
    /// Equivalent to <see cref="SettleGroups(IReadOnlyCollection{GroupId})"/> with an empty collection.
    /// </remarks>
    public void SettleGroups() => SettleGroups([]);

    /// <summary>
    /// Acknowledges <see cref="RecoveryReport.MayLackGroups"/> by listing the groups that this log may have contained.
    /// Does nothing if that flag is not set.
    /// </summary>
    /// <remarks>
    /// Listed groups that are not in the log are recorded as lost, with an unknown state. This takes effect atomically
    /// with the first batch of the next segment, which <see cref="Maintain"/> starts. An earlier restart reports again
    /// that groups may be missing; a later one reports these groups instead. Thread-safe.
    /// </remarks>
    /// <param name="had">All groups that the log may have contained.</param>
    public void SettleGroups(IReadOnlyCollection<GroupId> had)
    {
        ArgumentNullException.ThrowIfNull(had);
        lock (_gate)
        {
            if (_lacksGroups)
            {
                _missing = [.. had];
            }
        }
    }

    // Must run between two segments, when no open batch depends on the number of groups.
    private void MarkMissingGroups()
    {
        if (_missing is { } missing)
        {
            foreach (GroupId id in missing)
            {
                if (Find(id) is null)
                {
                    GroupOf(id).Lost = new LostEntries(null);
                }
            }

            (_missing, _lacksGroups) = (null, false);
        }
    }

    // The flag that groups may be missing is stored at the start of each segment, so only a new segment can clear the
    // flag. Start a segment now, because the current one may not fill up for a long time.
    private bool TrySettle()
    {
        lock (_gate)
        {
            if (
                _missing is null
                || _active is null
                || HasStaged
                || !TryRoll(isEssential: false)
                || EnsureSpace(0, isEssential: true) != StageOutcome.Staged
            )
            {
                return false;
            }
        }

        WriteAndFlush();
        return true;
    }

    private void Recover()
    {
        _disk.CreateDirectory(Directory);
        IReadOnlyList<string> names = _disk.ListFiles(Directory);
        bool hasLog = names.Any(name => Segment.TryParse(name, out _));
        _identity = DirectoryIdentity.Start(_disk, _options, hasLog);
        _disk.FlushDirectory("");
        _salt = _identity.Salt;

        var recovery = new LogRecovery(_disk, Directory, _options, _salt, GroupOf, Forget);
        List<GroupLog> lost = recovery.Run(_identity.NewestSegment);
        LogScan scan = recovery.Scan;
        Incarnation = new Incarnation((uint)Math.Max(_identity.Incarnation, scan.Incarnation + 1));
        if (Incarnation.Value > _identity.Incarnation)
        {
            _identity.Raise(Incarnation.Value);
        }

        ulong batch = Planted.BatchNotRaised && scan.Batch > 0 ? scan.Batch - 1 : scan.Batch;
        (_sequence, _check, _batch) = (scan.Sequence, scan.Check, batch);
        FoundBatch = _batch;
        (_writtenBatch, _durableBatch, _markedBatch) = (_batch, _batch, scan.IsClean ? _batch : 0);
        _lastSegment = recovery.HighestNumber;
        if (scan.LastBatch.Bytes.Length > 0 && !Planted.LastBatchNotRewritten)
        {
            // The last batch may exist only in the page cache, if the fsync failed or the process was killed first.
            // Rewriting the batch marks the pages dirty again, so this fsync is reliable. Earlier batches were fsynced
            // before the last one was started.
            recovery.Needed[^1].File.Write(scan.LastBatch.Bytes, scan.LastBatch.At);
            recovery.Needed[^1].File.Flush();
        }

        AdoptFiles(recovery, names);
        Recovery = new RecoveryReport
        {
            Groups = [.. recovery.Groups.Select(group => group.ToResult())],
            Notes = [.. recovery.Notes],
            WasClean = scan.IsClean,
            IsDamaged = scan.IsDamaged || recovery.Groups.Any(group => group.Log.Lost is not null),
            MayLackGroups = scan.MayLackGroups,
            BytesScanned = scan.BytesScanned,
        };
        foreach (GroupId removed in _groups.Keys.Except(Recovery.Groups.Select(group => group.Id)).ToArray())
        {
            _groups.Remove(removed);
        }

        _lastGroup = null;
        _lacksGroups = scan.MayLackGroups;
        CountLiveEntries(recovery);
        Segment? tail = recovery.Needed.Count == 0 ? null : _segments[recovery.Needed[^1].Number];
        if (tail is null && !scan.IsDamaged)
        {
            return;
        }

        if (
            tail is { HasBadSectors: false }
            && (scan.IsClean || Planted.TailNotCopied)
            && !scan.IsDamaged
            && lost.Count == 0
        )
        {
            (_active, _position) = (tail, scan.Position);
            TakeBlock(0);
            foreach (Segment segment in _segments.Values)
            {
                QueueIfRetirable(segment);
            }

            return;
        }

        _pendingTail = (tail, lost);
        TryRewriteTail();
    }

    private void AdoptFiles(LogRecovery recovery, IReadOnlyList<string> names)
    {
        foreach ((ulong number, string path, IDiskFile file) in recovery.Needed)
        {
            long used = number == recovery.Needed[^1].Number ? recovery.Scan.Position : file.Length;
            _files.Add(path, file, recovery.HasBadSectors(number) ? 0 : used);
            _segments.Add(
                number,
                new Segment(number, path, file, file.Length)
                {
                    LastSequence = recovery.Scan.LastSequenceOf(number),
                    HasBadSectors = recovery.HasBadSectors(number),
                    EntryBytes = file.Length,
                }
            );
        }

        foreach (string name in names.Where(SparePool.IsSpare))
        {
            // A start that crashed may have turned a segment without a durable batch into this spare. That segment's
            // number is recorded nowhere else, and must not be reused.
            _lastSegment = Math.Max(_lastSegment, _spares.Adopt(name));
        }

        if (recovery.IsProvenBehindEnd && recovery.HighestNumber > _identity!.NewestSegment)
        {
            // The segment that proves the corruption is about to become a spare. Record the segment's number, or a
            // crash before the loss is logged would make the log's end look intact.
            _identity.RecordNewestSegment(recovery.HighestNumber);
        }

        // Keep these files for inspection.
        foreach (string path in recovery.Suspicious)
        {
            _disk.Rename(path, $"{path}.damaged");
        }

        foreach ((ulong number, string path) in recovery.Unneeded)
        {
            _spares.Recycle(path, recovery.HasBadSectors(number));
        }
    }

    private void CountLiveEntries(LogRecovery recovery)
    {
        foreach (GroupLog group in _groups.Values)
        {
            foreach (IntervalMap.Run run in group.Index.Segments)
            {
                Segment segment = _segments[run.Value];
                segment.LiveEntries += (long)(run.Last - run.First + 1);
            }
        }

        foreach (Segment segment in _segments.Values)
        {
            segment.Entries = recovery.Scan.EntriesIn(segment.Number);
        }
    }

    // After an unclean shutdown, the log's tail may exist only in the page cache. Copy the tail to another file before
    // relying on it (docs/internals/storage-format.md, section 5).
    private bool TryRewriteTail()
    {
        if (_pendingTail is not { } pending)
        {
            return true;
        }

        lock (_gate)
        {
            if (_active is null)
            {
                if (!TryRoll(isEssential: true))
                {
                    return false;
                }

                // The segment's first batch, which lists the location of every entry, may be larger than a cache block.
                StageOutcome outcome = EnsureSpace(pending.Lost.Count * (long)RecordHeader.Size, isEssential: true);
                Invariant.Check(outcome == StageOutcome.Staged, outcome, pending.Lost.Count);
                foreach (GroupLog group in pending.Lost)
                {
                    Touch(group);
                    StageRecord(
                        new RecordHeader
                        {
                            Kind = RecordKind.Truncate,
                            Group = group.Id.Value,
                            Index = group.Last.Index.Value,
                        },
                        default,
                        checksum: null
                    );
                }
            }
        }

        WriteAndFlush();
        if (pending.Tail is { IsGone: false } tail && !TryMove(tail, isWhole: true))
        {
            return false;
        }

        _pendingTail = null;
        foreach (Segment segment in _segments.Values)
        {
            QueueIfRetirable(segment);
        }

        return true;
    }

    private void Forget(GroupId group)
    {
        _groups.Remove(group);
        _lastGroup = null;
    }
}
