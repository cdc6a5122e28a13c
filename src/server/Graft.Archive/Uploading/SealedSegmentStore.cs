using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Uploads sealed segments. Several nodes may upload the same segment concurrently.</summary>
internal static class SealedSegmentStore
{
    /// <summary>Uploads entries as a sealed segment, unless the segment already exists and is intact.</summary>
    /// <returns>False if an entry remains in a corrupt segment that can't be replaced.</returns>
    /// <exception cref="ArchiveConflictException">The existing segment has different entries.</exception>
    /// <exception cref="ArchiveException">The upload failed.</exception>
    internal static async Task<bool> SendAsync(ArchiveLocation archive, LogPart part, CancellationToken cancellation)
    {
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(archive.Cluster, archive.Keys, part);
        if (await TryPutAsync(archive, name.ToString(), content, part.Run, cancellation))
        {
            return true;
        }

        await archive.DeleteAsync(name.ToString(), cancellation);
        if (await TryPutAsync(archive, name.ToString(), content, part.Run, cancellation))
        {
            return true;
        }

        // The store forbids deletion. Two smaller segments have other names.
        int half = part.Entries.Count / 2;
        if (half == 0)
        {
            return false;
        }

        LogPart first = new(name.Group, name.Epoch, part.Before, [.. part.Entries.Take(half)]);
        LogPart second = new(name.Group, name.Epoch, EntryMark.Of(first.Entries[^1]), [.. part.Entries.Skip(half)]);
        bool hasFirst = await SendAsync(archive, first, cancellation);
        return await SendAsync(archive, second, cancellation) && hasFirst;
    }

    /// <summary>Seals the entries of a range that this node's log has, and returns whether there were any.</summary>
    internal static async Task<bool> FillAsync(
        ArchiveLocation archive,
        IArchivedGroup group,
        IndexRange gap,
        CancellationToken cancellation
    )
    {
        bool hasSent = false;
        LogIndex first = LogIndex.Max(gap.First, (await group.FindStartAsync(cancellation)).Next);
        EntryMark before =
            first <= gap.Last ? await ArchiveLogComparer.MarkAsync(group, first.Previous, cancellation) : default;
        while (first <= gap.Last)
        {
            EntryPage page = await group.ReadAsync(first, GroupProgress.SealBytes, cancellation);
            StoredEntry[] entries = [.. page.Entries.TakeWhile(entry => entry.Id.Index <= gap.Last)];
            if (entries.Length == 0)
            {
                break;
            }

            await WriteSkipsAsync(archive, group.Id, group.Epoch, entries, cancellation);
            hasSent |= await SendAsync(archive, new LogPart(group.Id, group.Epoch, before, entries), cancellation);
            (first, before) = (entries[^1].Id.Index.Next, EntryMark.Of(entries[^1]));
        }

        return hasSent;
    }

    /// <summary>
    /// Writes both skip markers for each skip instruction among these entries. Must be called before the entries are
    /// uploaded, so that a reader that finds the entries also finds the markers.
    /// </summary>
    internal static async Task WriteSkipsAsync(
        ArchiveLocation archive,
        GroupId group,
        Epoch epoch,
        IReadOnlyList<StoredEntry> entries,
        CancellationToken cancellation
    )
    {
        foreach (StoredEntry entry in entries)
        {
            if (LogReplay.SkippedBy(entry) is { } skipped)
            {
                var name = new SkipName(archive.Cluster, group, epoch, skipped);
                await SkipMark.WriteAsync(archive.Store, name, archive.Keys, cancellation);
                await SkipMark.WriteAsync(
                    archive.Store,
                    name with
                    {
                        Command = entry.Id.Index,
                    },
                    archive.Keys,
                    cancellation
                );
            }
        }
    }

    // Returns false if a corrupt or unreadable object has the name.
    private static async Task<bool> TryPutAsync(
        ArchiveLocation archive,
        string name,
        ReadOnlyMemory<byte> content,
        LogRun run,
        CancellationToken cancellation
    )
    {
        archive.OwnSegments[name] = true;
        try
        {
            if (await archive.Store.PutAsync(name, content, cancellation) != PutOutcome.Other)
            {
                return true;
            }
        }
        catch (ArchiveException exception) when (exception.Error is not (ArchiveError.Slow or ArchiveError.Full))
        {
            // A store reads an existing object to compare the contents, so an unreadable object fails every put.
            if (!(await archive.Store.ListAllAsync(name, cancellation)).Exists(each => each.Name == name))
            {
                throw;
            }

            // The put may instead have stored the object, and lost the response.
            return await IsIntactAsync(archive, name, run, cancellation);
        }

        archive.OwnSegments.TryRemove(name, out _);
        return await IsIntactAsync(archive, name, run, cancellation);
    }

    private static async Task<bool> IsIntactAsync(
        ArchiveLocation archive,
        string name,
        LogRun run,
        CancellationToken cancellation
    )
    {
        try
        {
            // Every object has its own salt, so different bytes don't imply different entries. Compare the digests.
            using LogObject existing = await LogObject.OpenAsync(archive.Store, name, archive.Keys, cancellation);
            if (existing.Runs[0].Digest != run.Digest)
            {
                throw new ArchiveConflictException(name);
            }

            while (await existing.ReadAsync(cancellation) is not null) { }

            return true;
        }
        catch (ArchiveException exception) when (exception.Error is ArchiveError.Damaged or ArchiveError.Unreadable)
        {
            return false;
        }
    }
}
