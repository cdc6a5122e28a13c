using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Uploads one group's log for as long as this node leads the group.</summary>
/// <remarks>
/// The sender first compares the newest archived entries with this node's log, so a diverged copy of the cluster never
/// uploads anything.
/// </remarks>
internal sealed class GroupSender
{
    // Limits the duration of one SealBacklogAsync call, so that the caller can observe progress.
    private static readonly TimeSpan RoundLength = TimeSpan.FromSeconds(10);

    private readonly ArchiveLocation _archive;
    private readonly IArchivedGroup _group;
    private readonly TimeProvider _time;

    private GroupSender(ArchiveLocation archive, IArchivedGroup group, TimeProvider time, GroupProgress progress) =>
        (_archive, _group, _time, Epoch, Progress) = (archive, group, time, group.Epoch, progress);

    /// <summary>The cluster's epoch when this sender was created.</summary>
    internal Epoch Epoch { get; }

    internal GroupProgress Progress { get; }

    /// <summary>Orders the groups by when the <see cref="TailSender"/> last read their entries.</summary>
    internal long LastTurn { get; set; }

    /// <summary>
    /// Whether the next upload needs no command. After a key change, restores need a newest tail with the new key.
    /// </summary>
    internal bool SendsAnyEntry { get; set; }

    /// <summary>Creates a sender that resumes where the intact sealed segments end.</summary>
    /// <exception cref="ArchiveConflictException">The archive has entries that this cluster doesn't.</exception>
    /// <exception cref="ArchiveException">The archive doesn't respond.</exception>
    internal static async Task<GroupSender> BeginAsync(
        ArchiveLocation archive,
        IArchivedGroup group,
        GroupVerifier verifier,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        GroupHistory? history = await CopyCheck.RunAsync(
            archive,
            group,
            await archive.ListAsync(group.Id, cancellation),
            verifier.TailsAfter,
            static _ => false,
            cancellation
        );
        LogIndex start = await group.FindStartAsync(cancellation);
        LogIndex done = history is null ? default : verifier.WithoutDamaged(history).LastLogged;
        LogIndex begin = LogIndex.Max(start, done);
        EntryMark mark = begin > start ? await ArchiveLogComparer.MarkAsync(group, begin, cancellation) : default;
        return new(archive, group, time, new GroupProgress(begin, mark, isUrgent: start > done));
    }

    /// <summary>Reads the next entries to upload.</summary>
    /// <returns>Null if there is no new command. Entries of other kinds are uploaded with the next command.</returns>
    internal async Task<LogPart?> ReadNewAsync(int bytesMax, CancellationToken cancellation)
    {
        (LogIndex first, EntryMark before) = Progress.Unsent;
        EntryPage page = await _group.ReadAsync(first, bytesMax, cancellation);
        if (page.IsCut)
        {
            await SkipCompactedAsync(cancellation);
            (first, before) = Progress.Unsent;
            page = await _group.ReadAsync(first, bytesMax, cancellation);
        }

        return await TakeAsync(before, page, cancellation);
    }

    /// <summary>Seals one segment of the uploaded entries.</summary>
    internal async Task SealAsync(CancellationToken cancellation)
    {
        (LogIndex first, EntryMark before, LogIndex last) = Progress.Unsealed;
        EntryPage page = await _group.ReadAsync(first, GroupProgress.SealBytes, cancellation);
        if (page.IsCut)
        {
            await SkipCompactedAsync(cancellation);
            return;
        }

        StoredEntry[] entries = [.. page.Entries.TakeWhile(entry => entry.Id.Index <= last)];
        if (entries.Length > 0)
        {
            await SealAsync(new LogPart(_group.Id, Epoch, before, entries), cancellation);
        }
    }

    /// <summary>
    /// Uploads a backlog directly as sealed segments, several at a time. With so many entries waiting, uploading them
    /// in tails first is unnecessary.
    /// </summary>
    /// <param name="first">The first segment.</param>
    /// <param name="bytesMin">When fewer bytes than this remain, they are left for the next tail.</param>
    /// <param name="cancellation">Cancels the upload.</param>
    internal async Task SealBacklogAsync(LogPart first, int bytesMin, CancellationToken cancellation)
    {
        var sending = new Queue<(LogPart Part, Task Sent)>();
        LogPart? next = first;
        DateTimeOffset end = _time.GetUtcNow() + RoundLength;
        try
        {
            while (next is not null || sending.Count > 0)
            {
                if (next is not null)
                {
                    sending.Enqueue((next, SealedSegmentStore.SendAsync(_archive, next, cancellation)));
                }

                // Other members detect and fill only gaps between two segments, so the first segment must be stored
                // before uploading in parallel.
                if (next is null || sending.Count == (Progress.HasSealed ? GroupListing.UploadsAtOnce : 1))
                {
                    (LogPart part, Task sent) = sending.Peek();
                    await sent;
                    sending.Dequeue();
                    Progress.RecordSealed(part, _time.GetUtcNow());
                }

                next =
                    next is null || _time.GetUtcNow() >= end ? null
                    : await ReadAfterAsync(next.Entries[^1], cancellation) is { } more && more.Bytes > bytesMin ? more
                    : null;
            }
        }
        finally
        {
            foreach ((_, Task sent) in sending)
            {
                await WaitAsync(sent);
            }
        }
    }

    // Waits for an upload and ignores any error, because only the first failed upload is reported.
    private static async Task WaitAsync(Task sent)
    {
        try
        {
            await sent;
        }
        catch (Exception failed)
            when (failed is ArchiveException or ArchiveConflictException or OperationCanceledException)
        {
            // The entries will be uploaded again.
        }
    }

    private async Task SealAsync(LogPart part, CancellationToken cancellation)
    {
        await SealedSegmentStore.SendAsync(_archive, part, cancellation);
        Progress.RecordSealed(part, _time.GetUtcNow());
    }

    private async Task<LogPart?> ReadAfterAsync(StoredEntry last, CancellationToken cancellation) =>
        await TakeAsync(
            EntryMark.Of(last),
            await _group.ReadAsync(last.Id.Index.Next, GroupProgress.SealBytes, cancellation),
            cancellation
        );

    private async Task<LogPart?> TakeAsync(EntryMark before, EntryPage page, CancellationToken cancellation)
    {
        if (page.IsCut || !page.Entries.Any(entry => SendsAnyEntry || entry.Kind == EntryKind.Command))
        {
            return null;
        }

        SendsAnyEntry = false;
        await SealedSegmentStore.WriteSkipsAsync(_archive, _group.Id, Epoch, page.Entries, cancellation);
        return new(_group.Id, Epoch, before, page.Entries);
    }

    private async Task SkipCompactedAsync(CancellationToken cancellation) =>
        Progress.ResumeAfter(await _group.FindStartAsync(cancellation));
}
