namespace Graft.Consensus;

// Handles a full disk: entries that the disk rejected wait in memory, while terms, votes and configurations proceed
// without them (docs/internals/protocol.md, "A full disk").
public sealed partial class RaftCore
{
    private static readonly LogIndex NoLimit = new(ulong.MaxValue);

    // The highest index that a persist request may include.
    private LogIndex _storable = NoLimit;

    // The last index that fit on the disk, and when the disk started rejecting later entries. Null while the disk is
    // not known to be full.
    private (LogIndex Stored, Instant Since)? _full;

    /// <summary>The highest index included in a persist request so far.</summary>
    public LogIndex OrderedIndex => _submitted;

    /// <inheritdoc cref="PersistQueue.WaitingSince"/>
    internal Instant OldestPersistAt => _persist.WaitingSince;

    // When we started waiting for the disk, either for a write to complete or for free space. Instant.Never if we
    // aren't waiting.
    private Instant DiskPendingSince => Instant.Earlier(LacksSpaceSince, _persist.WaitingSince);

    private Instant LacksSpaceSince => _full is { } full && full.Stored < _log.Last.Index ? full.Since : Instant.Never;

    // The last entry that counts in elections. Uncommitted entries that the disk rejected were never acknowledged, so
    // no node relies on them. If they counted, a node with a full disk would reject every candidate that lacks them,
    // yet couldn't become leader itself.
    private EntryId LastInElections =>
        _full is null || _leader is not null || Planted.RefusedEntriesCount
            ? _log.Last
            : EntryAt(LogIndex.Max(_durable, _commit));

    // Whether the disk is too full to store all committed entries. Other members have those entries and can become
    // leader instead.
    private bool LacksSpaceForCommitted => _full is not null && _durable < _commit;

    /// <summary>
    /// Reports that the outstanding persist requests failed because the disk is full. All of their changes except
    /// entries are requested again immediately. The entries stay in the in-memory log and are requested again as far as
    /// <see cref="LimitStoring"/> allows.
    /// </summary>
    /// <remarks>
    /// Call only when no request is in progress: each must have completed or been rejected, and none may have been
    /// executed after a rejected one.
    /// </remarks>
    /// <param name="storedLast">The last entry on disk. A rejected request may have stored some of its entries.</param>
    /// <param name="now">The current time.</param>
    public void Refused(EntryId storedLast, Instant now)
    {
        Observe(now);
        if (_isStopped || _persist.Outstanding == 0)
        {
            return;
        }

        if (_candidate is not null)
        {
            // The campaign advertised a log that is not stored.
            BecomeFollower(_term, leader: null);
        }

        RequeuePersistOrders(storedLast);

        // Entries left by a rejected request count as durable only once a later request completes, so force one.
        _isHardStateDirty |= _submitted > _durable;
        _full = (_submitted, _full?.Since ?? _now);
        _persist.Withdraw(isRepeated: _isHardStateDirty || _truncateAfter is not null || _install is not null);
        OnDurable(_durable);
    }

    /// <summary>Limits which entries are included in persist requests while the disk is full.</summary>
    /// <param name="through">The last entry that fits on the disk, or null for no limit.</param>
    /// <param name="now">The current time.</param>
    public void LimitStoring(LogIndex? through, Instant now)
    {
        Observe(now);
        _storable = through ?? NoLimit;
        if (through is not null)
        {
            // New entries may not fit either.
            _full ??= (_submitted, _now);
        }

        ForgetRefusals();
    }

    // Merges the outstanding persist requests back into the changes that are still to be requested.
    private void RequeuePersistOrders(EntryId storedLast)
    {
        LogIndex stored = NoLimit;
        Snapshot? install = null;
        bool resetsLog = false;
        for (int i = 0; i < _persist.Outstanding; i++)
        {
            PersistOrder order = _persist[i];
            _isHardStateDirty |= order.HardState is not null;
            _submittedHistory = order.History is null ? _submittedHistory : null;
            install = order.Install ?? install;
            resetsLog |= order.ResetLog;
            stored = order.ResetLog ? order.First.Previous : LogIndex.Min(stored, order.First.Previous);
        }

        if (_install is not null && _installResetsLog)
        {
            // The pending snapshot install discards the whole log anyway.
            return;
        }

        _install ??= install;
        stored = LogIndex.Min(stored, _submitted);
        if (resetsLog)
        {
            // A later snapshot may have followed the one that reset the log. The log then starts after the later one,
            // both on disk and in memory.
            LogIndex start = _install!.Last.Index;
            if (start > _log.Base.Index)
            {
                _log.CompactTo(start);
                _memberships.CompactTo(start);
            }

            (_installResetsLog, _truncateAfter, _submitted) = (true, null, LogIndex.Max(stored, start));
        }
        else
        {
            // Two logs that contain the same entry are identical up to that entry (thesis §3.5).
            bool isSame = _log.Contains(storedLast);
            _submitted = isSame ? storedLast.Index : stored;
            _truncateAfter = isSame ? null : stored;
        }
    }

    // Removes uncommitted entries that the disk rejected, as if they had never arrived. The current or next leader
    // resends them.
    private void DropRefused()
    {
        LogIndex last = LastInElections.Index;
        if (last < _log.Last.Index)
        {
            TruncateAfter(last);
            _verified = _verified with { Index = LogIndex.Min(_verified.Index, last) };
        }
    }

    private void UpdateDiskFull()
    {
        if (_full is { } full && _durable > full.Stored)
        {
            _full = _storable == NoLimit ? null : (_durable, full.Since);
        }

        ForgetRefusals();
    }

    // Resets the disk-full state once the log contains no rejected entries.
    private void ForgetRefusals()
    {
        if (_full is { } full && full.Stored >= _log.Last.Index)
        {
            _full = _storable == NoLimit ? null : (_log.Last.Index, _now);
        }
    }

    private EntryId EntryAt(LogIndex index) => new(_log.TermAt(index), index);
}
