using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Uploads the newest entries of all groups that this node leads as tails (temporary objects), and deletes each tail
/// once sealed segments contain the same entries.
/// </summary>
/// <remarks>
/// A tail whose upload failed may or may not exist. The same entries are uploaded again in the next tail, under a new
/// name and together with any newer entries.
/// </remarks>
internal sealed class TailSender(ArchiveLocation archive, NodeId node, TimeProvider time)
{
    // The target size of one upload.
    private const int TailBytes = 8 << 20;

    // A tail this large suggests that more entries are waiting.
    private const int FullBytes = TailBytes / 2;

    /// <summary>The allowance for clock skew between nodes.</summary>
    internal static readonly TimeSpan ClockSkewMax = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, IReadOnlyList<LogRun>> _own = new(StringComparer.Ordinal);
    private HashSet<string> _compared = new(StringComparer.Ordinal);

    // The last tail number. Starts from the current time, to exceed the numbers that this node used before a restart.
    private ulong _number = (ulong)time.GetUtcNow().UtcTicks;
    private bool _hasSent;
    private bool _wasFull;
    private long _turn;

    /// <summary>Uploads the entries added since the last call, or as many as fit.</summary>
    /// <param name="senders">The groups that this node leads.</param>
    /// <param name="waiting">Called before uploading, if there is anything to upload.</param>
    /// <param name="cancellation">Cancels the upload.</param>
    /// <returns>Whether more entries may be waiting.</returns>
    internal async Task<bool> SendAsync(
        IReadOnlyCollection<GroupSender> senders,
        Action waiting,
        CancellationToken cancellation
    )
    {
        var parts = new List<(GroupSender Sender, LogPart Part)>();
        long bytes = 0;
        bool hasMore = false;

        // Take turns, so that a group that fills every tail doesn't starve the others.
        foreach (GroupSender sender in senders.OrderBy(static each => each.LastTurn))
        {
            if (bytes >= TailBytes)
            {
                hasMore = true;
                break;
            }

            sender.LastTurn = ++_turn;
            bool isAllSealed = sender.Progress.IsAllSealed;
            int bytesMax = isAllSealed ? GroupProgress.SealBytes : TailBytes;
            if (await TryReadAsync(sender, bytesMax, cancellation) is not { } part)
            {
                continue;
            }

            waiting();
            if (isAllSealed && part.Bytes > TailBytes)
            {
                await sender.SealBacklogAsync(part, TailBytes, cancellation);
                hasMore = true;
            }
            else if (!isAllSealed && _wasFull && part.Bytes >= FullBytes)
            {
                // There is a backlog. Seal the entries already in tails, so that the rest can be uploaded directly as
                // segments.
                await sender.SealAsync(cancellation);
                hasMore = true;
            }
            else
            {
                parts.Add((sender, part));
                bytes += part.Bytes;
            }
        }

        if (parts.Count > 0)
        {
            await SendAsync(parts, cancellation);
        }

        _wasFull = hasMore || bytes >= FullBytes;
        return _wasFull;
    }

    /// <summary>Deletes the tails whose entries are all in sealed segments.</summary>
    internal async Task DeleteSealedAsync(
        IReadOnlyDictionary<GroupId, GroupSender> senders,
        CancellationToken cancellation
    )
    {
        string[] done;
        lock (_gate)
        {
            done =
            [
                .. _own.Where(tail =>
                        tail.Value.All(run =>
                            senders.TryGetValue(run.Group, out GroupSender? sender) && sender.Progress.Covers(run)
                        )
                    )
                    .Select(static tail => tail.Key),
            ];
        }

        foreach (string name in done)
        {
            await archive.DeleteAsync(name, cancellation);
            lock (_gate)
            {
                _own.Remove(name);
            }
        }
    }

    /// <summary>
    /// Leaves old tails of named databases to the <see cref="TailCleaner"/>. This node never seals the entries of a
    /// database that was dropped or has another leader.
    /// </summary>
    internal void AbandonOld()
    {
        string limit = TailName.StartOf(archive.Cluster, time.GetUtcNow() - TailCleaner.TailAge);
        lock (_gate)
        {
            foreach ((string name, IReadOnlyList<LogRun> runs) in _own)
            {
                if (string.CompareOrdinal(name, limit) < 0 && runs.Any(static run => GroupNames.IsAssigned(run.Group)))
                {
                    _own.Remove(name);
                }
            }
        }
    }

    /// <summary>Checks whether another writer has uploaded entries that aren't in this node's log.</summary>
    /// <param name="leading">The groups that this node leads.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <exception cref="ArchiveConflictException">Such entries were found.</exception>
    internal async Task CompareOthersAsync(IReadOnlyList<IArchivedGroup> leading, CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (!_hasSent)
            {
                return;
            }

            _hasSent = false;
        }

        List<StoredObject> tails = await archive.Store.ListAllAsync(
            ObjectName.OfTails(archive.Cluster),
            cancellation,
            after: TailName.StartOf(archive.Cluster, time.GetUtcNow() - ClockSkewMax)
        );
        HashSet<string> listed = tails.Select(static tail => tail.Name).ToHashSet(StringComparer.Ordinal);
        string[] others;
        lock (_gate)
        {
            others = [.. listed.Where(name => !_own.ContainsKey(name) && !_compared.Contains(name))];
        }

        await CopyCheck.CompareAsync(archive, leading, others, cancellation);
        _compared = listed;
    }

    /// <summary>Whether a tail was uploaded by this process and hasn't been deleted yet.</summary>
    internal bool IsOwn(string name)
    {
        lock (_gate)
        {
            return _own.ContainsKey(name);
        }
    }

    private static async Task<LogPart?> TryReadAsync(GroupSender sender, int bytesMax, CancellationToken cancellation)
    {
        try
        {
            return await sender.ReadNewAsync(bytesMax, cancellation);
        }
        catch (GraftException)
        {
            // The group was dropped or has stopped, which must not hold up the others.
            return null;
        }
    }

    private async Task SendAsync(List<(GroupSender Sender, LogPart Part)> parts, CancellationToken cancellation)
    {
        DateTimeOffset now = time.GetUtcNow();
        var name = new TailName(archive.Cluster, now, node, ++_number);
        LogPart[] content = [.. parts.Select(static each => each.Part)];

        // Record the tail before uploading, because the object may exist even if the upload fails.
        lock (_gate)
        {
            _own.Add(name.ToString(), [.. content.Select(static part => part.Run)]);
            _hasSent = true;
        }

        ReadOnlyMemory<byte> bytes = LogObjectWriter.WriteTail(name, archive.Keys, content);
        if (await archive.Store.PutAsync(name.ToString(), bytes, cancellation) == PutOutcome.Other)
        {
            throw new ArchiveConflictException(name.ToString());
        }

        foreach ((GroupSender sender, LogPart part) in parts)
        {
            sender.Progress.RecordSent(part, now);
        }
    }
}
