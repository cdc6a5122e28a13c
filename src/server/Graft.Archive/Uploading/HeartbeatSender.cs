using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Uploads the leader's heartbeats, which distinguish an idle cluster from one that stopped archiving.
/// </summary>
/// <remarks>
/// After a recovery from quorum loss, the first heartbeat is sent at once and never deleted, because it records when
/// the epoch began (<see cref="EpochTimeline"/>). Not thread-safe.
/// </remarks>
internal sealed class HeartbeatSender(ArchiveLocation archive, IArchivedGroup group, TimeProvider time, Uptime clock)
{
    // Heartbeats accumulate in a store that forbids deletion.
    private const int DeletionsMax = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(5);

    private TimeSpan _next = clock.Now + (group.Epoch.Number > 1 ? TimeSpan.Zero : Interval);
    private (DateTimeOffset Time, LogIndex Committed)? _pending;

    /// <summary>Uploads a heartbeat if one is due, once all earlier writes are uploaded.</summary>
    /// <exception cref="ArchiveException">The upload failed.</exception>
    internal async Task PollAsync(GroupSender sender, CancellationToken cancellation)
    {
        if (clock.Now < _next)
        {
            return;
        }

        // Read the clock first. The quorum then confirms an index that covers every write before that time.
        _pending ??= (time.GetUtcNow(), await group.ConfirmAsync(cancellation));
        (DateTimeOffset asOf, LogIndex committed) = _pending.Value;
        LogIndex sent = sender.Progress.Unsent.First.Previous;
        var commits = new CommitTimes(group, clock);
        await commits.SampleAsync(cancellation);
        if (await commits.FindWriteAfterAsync(sent, cancellation) <= committed)
        {
            return;
        }

        _pending = null;
        if (sent > default(LogIndex))
        {
            await SendAsync(new(archive.Cluster, group.Id, sender.Epoch, asOf, sent), cancellation);
        }

        _next = clock.Now + Interval;
    }

    private async Task SendAsync(HeartbeatName name, CancellationToken cancellation)
    {
        List<StoredObject> earlier = await archive.Store.ListAllAsync(name.Prefix, cancellation);
        using var writer = new ObjectWriter(name, archive.Keys);
        await archive.Store.PutAsync(name.ToString(), writer.Complete(), cancellation);
        foreach (StoredObject each in earlier.Skip(name.Epoch.Number > 1 ? 1 : 0).TakeLast(DeletionsMax))
        {
            if (ObjectName.Parse(each.Name) is HeartbeatName other && other != name && other.Index <= name.Index)
            {
                await archive.DeleteAsync(each.Name, cancellation);
            }
        }
    }
}
