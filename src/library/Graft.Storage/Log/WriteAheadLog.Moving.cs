using Graft.Consensus;

namespace Graft.Storage;

/// <summary><content>Relocates the live entries of a segment so that it can be retired.</content></summary>
public sealed partial class WriteAheadLog
{
    // One group's entries may be far apart, so a large read-ahead would mostly fetch other groups' entries.
    private readonly EntryBuffer _moving = new(maxBytes: 1 << 20, readAhead: 4 << 10);

    /// <summary>Copies live entries of a segment to the end of the log, and makes them durable.</summary>
    /// <param name="segment">The segment to retire.</param>
    /// <param name="isWhole">
    /// Whether to copy all live entries now. Otherwise at most one batch is copied, because the copy delays other
    /// writes.
    /// </param>
    /// <returns>False if the disk is full. Entries already copied stay moved, and the rest stay in place.</returns>
    private bool TryMove(Segment segment, bool isWhole)
    {
        _moving.Clear();
        foreach (GroupLog group in _groups.Values)
        {
            while (FindRun(group, segment.Number) is { } run)
            {
                for (ulong index = run.First; index <= run.Last; )
                {
                    switch (MoveEntry(group, segment, new LogIndex(index), isWhole))
                    {
                        case StageOutcome.NoSpace:
                            return false;
                        case StageOutcome.BatchFull when isWhole:
                            WriteAndFlush();
                            break;
                        case StageOutcome.BatchFull:
                            WriteAndFlush();
                            return true;
                        default:
                            index++;
                            break;
                    }
                }
            }
        }

        Invariant.Check(segment.LiveEntries == 0, segment.LiveEntries, segment.Number);
        lock (_gate)
        {
            QueueIfRetirable(segment);
            if (!_isOpen && _retirable.Count > 0)
            {
                if (EnsureSpace(0, isEssential: true) != StageOutcome.Staged)
                {
                    return false;
                }
            }
        }

        WriteAndFlush();

        // If the batch was already full when the segment became empty, the segment's retire record hasn't been written
        // yet, so repeat.
        return segment.RetiredBy > 0 || TryMove(segment, isWhole);
    }

    private StageOutcome MoveEntry(GroupLog group, Segment from, LogIndex index, bool isWhole)
    {
        _moving.ClearEntries();
        Found found = ReadOne(group.Id, index, _moving);
        if (found != Found.Entry)
        {
            throw new DiskException(
                DiskError.Failed,
                "read",
                from.Path,
                $"entry {index} of {group.Id} was readable when the log was opened, but is now missing or corrupt"
            );
        }

        lock (_gate)
        {
            StoredEntry entry = _moving.Entries[0];
            long extent = RecordHeader.ExtentOf(entry.Payload.Length);
            StageOutcome outcome =
                isWhole || HasReserveToMove(from, extent)
                    ? EnsureSpace(extent, isEssential: true)
                    : StageOutcome.NoSpace;
            if (outcome == StageOutcome.Staged)
            {
                Touch(group);
                long at = StageEntry(group.Id, entry, RecordFlags.Moved);
                group.Index.Set(index.Value, _active!.Number, at);
                from.LiveEntries--;
                _active.AddEntry(extent);
            }

            return outcome;
        }
    }

    private void WriteAndFlush()
    {
        if (HasStaged)
        {
            Write();
            Flush();
        }
    }

    private static IntervalMap.Run? FindRun(GroupLog group, ulong segment)
    {
        foreach (IntervalMap.Run run in group.Index.Segments)
        {
            if (run.Value == segment)
            {
                return run;
            }
        }

        return null;
    }
}
