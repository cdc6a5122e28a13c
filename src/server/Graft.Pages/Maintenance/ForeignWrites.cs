using Graft.Storage;

namespace Graft.Pages;

/// <summary>Notices when another process truncates or overwrites the store's files. Must not overlap a fold.</summary>
/// <remarks>
/// The cache hides such damage, and a follower reads few pages, so the node would otherwise find it only when it has to
/// take over. Does nothing on a simulated disk, or on a system that can't describe an open file.
/// </remarks>
internal sealed class ForeignWrites(StoreParts parts)
{
    /// <summary>Gives up the store if a file has lost data. Returns whether the pages should be verified.</summary>
    internal bool Check()
    {
        bool isSuspect = false;
        foreach (Generation generation in parts.Generations.List())
        {
            if (generation is { OwnStatus: { } own } && generation.ReadStatus() is { } found && found != own)
            {
                RequireLength(generation.Pages, found, own.Bytes, StoreNames.Base(generation.Number));
                (generation.OwnStatus, isSuspect) = (found, true);
            }
        }

        // A rollback may truncate whatever follows the last commit.
        CommitPoint last = parts.Journal.LastCommit;
        foreach (Segment segment in parts.Index.Segments)
        {
            if (segment.Number <= last.Segment.Number && (segment.File as MachineFile)?.Identify() is { } found)
            {
                long length = segment == last.Segment ? last.Length : segment.Length;
                RequireLength(segment.File, found, length, StoreNames.Segment(segment.Number));
                if (found != segment.LastSeen)
                {
                    RequireExpectedRecord(segment);
                }

                // The writer only appends. After a rollback, the verification is unnecessary but harmless.
                isSuspect |=
                    segment.LastSeen is { } seen && seen.Bytes == found.Bytes && seen.Modified != found.Modified;
                segment.LastSeen = found;
                segment.Expected = segment == last.Segment ? last.Record : segment.Expected;
            }
        }

        return isSuspect;
    }

    // An append hides earlier damage from the file's status: it sets the timestamp, and after a truncation it restores
    // the length and leaves zeros in the gap (lseek(2)).
    private void RequireExpectedRecord(Segment segment)
    {
        Span<byte> header = stackalloc byte[RecordHeader.Bytes];
        if (
            !segment.File.TryReadFully(header, segment.Expected.Start)
            || RecordHeader.Read(header).Checksum != segment.Expected.Checksum
        )
        {
            string path = parts.Directory.PathOf(StoreNames.Segment(segment.Number));
            throw parts.Health.GiveUp($"{path} was truncated or overwritten.");
        }
    }

    // A network file system may report an outdated length, so a read decides.
    private void RequireLength(IDiskFile file, InodeStatus found, long length, string name)
    {
        if (found.Bytes < length && file.Read(stackalloc byte[1], length - 1) == 0)
        {
            throw parts.Health.GiveUp($"{parts.Directory.PathOf(name)} was truncated.");
        }
    }
}
