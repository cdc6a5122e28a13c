using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Manages this node's snapshot downloads, at most one per group.</summary>
/// <remarks>
/// There are two kinds. A leader offers a snapshot to a node whose log is behind, and a node whose state has diverged
/// or is stuck at an entry fetches another member's state. An offered snapshot ends after everything that the node has,
/// and so also repairs the state and takes priority. A state fetch that is displaced by another download is reported to
/// the group as failed, and the group retries. The cancellation of an offered download is not reported, because the
/// core has abandoned the download (<see cref="Abandon"/>) and expects no response.
/// </remarks>
/// <param name="runtime">The node.</param>
/// <param name="fetcher">Transfers the bytes.</param>
/// <param name="search">Finds the nodes that hold a snapshot.</param>
/// <param name="address">Returns a node's address, if known.</param>
internal sealed class SnapshotDownloads(
    NodeRuntime runtime,
    SnapshotFetcher fetcher,
    SnapshotSearch search,
    Func<NodeId, NodeAddress?> address
)
{
    // Snapshots up to this size never wait for larger ones.
    private const long SmallBytesMax = 16 << 20;

    // The pause between attempts to fetch a state, which gives the holder time to take a snapshot.
    private static readonly TimeSpan StatePause = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly DownloadSlots _smallSlots = new();
    private readonly DownloadSlots _largeSlots = new();
    private readonly SortedDictionary<GroupId, (SnapshotDownload Download, bool IsOffered, Task Running)> _running = [];

    /// <summary>
    /// Fetches a snapshot that a leader offers. The core requests one at a time, and has abandoned any earlier one.
    /// </summary>
    internal void FetchOffered(GroupActor group, Snapshot snapshot, NodeId from) =>
        _ = TryBegin(group, snapshot, from, isOffered: true, out _);

    /// <summary>Fetches another member's state, retrying until the group has a correct one.</summary>
    internal async Task FetchStateAsync(GroupActor group, IReadOnlyList<NodeId> holders, LogIndex beyond)
    {
        try
        {
            // Query one holder at a time, and keep polling that holder until the snapshot is ready. Otherwise every
            // holder would take a snapshot.
            for (int failures = 0; await group.LacksStateAsync(); )
            {
                NodeId holder = holders[failures % holders.Count];
                if (await search.RenewAsync(group.Id, holder, beyond) is not { } place)
                {
                    failures++;
                }
                else if (place.Last.Index > beyond && await group.ExpectStateAsync(place) is { } snapshot)
                {
                    if (TryBegin(group, snapshot, holder, isOffered: false, out Task running))
                    {
                        await running;
                        failures++;
                    }
                    else
                    {
                        group.SnapshotFetchFailed(snapshot.Last);
                    }
                }

                await Task.Delay(StatePause, runtime.Clock.Time, CancellationToken.None);
            }
        }
        catch (GraftException)
        {
            // The group has stopped.
        }
    }

    /// <summary>Cancels the download of an offered snapshot that the core no longer wants.</summary>
    internal void Abandon(GroupId group, EntryId last)
    {
        lock (_gate)
        {
            if (
                _running.TryGetValue(group, out (SnapshotDownload Download, bool IsOffered, Task Running) running)
                && running.IsOffered
                && running.Download.Last == last
            )
            {
                running.Download.Abandon();
            }
        }
    }

    /// <summary>Cancels all downloads and waits for them to finish.</summary>
    internal async Task EndAsync()
    {
        Task[] ending;
        lock (_gate)
        {
            ending = [.. _running.Values.Select(static each => each.Running)];
            foreach ((SnapshotDownload download, bool _, Task _) in _running.Values)
            {
                download.Abandon();
            }
        }

        foreach (Task each in ending)
        {
            await each;
        }
    }

    // Returns false for a state fetch while an offered snapshot is being downloaded, because the offered snapshot has
    // priority.
    private bool TryBegin(GroupActor group, Snapshot snapshot, NodeId from, bool isOffered, out Task running)
    {
        lock (_gate)
        {
            bool isBusy =
                _running.TryGetValue(group.Id, out (SnapshotDownload Download, bool IsOffered, Task Running) earlier)
                && !earlier.Running.IsCompleted;
            if (isBusy && !isOffered && earlier.IsOffered && !Planted.OfferedDownloadDisplaced)
            {
                running = earlier.Running;
                return false;
            }

            // The earlier download may still have to close its file, and a group receives only one snapshot at a time.
            Task before = isBusy ? earlier.Running : Task.CompletedTask;
            if (isBusy)
            {
                earlier.Download.Abandon(isReported: !earlier.IsOffered);
            }

            var download = new SnapshotDownload(group, snapshot, runtime.Snapshots);
            runtime.Scheduler.Start(() =>
                _running[group.Id] = (download, isOffered, FetchAsync(before, download, from, isOffered))
            );
            running = _running[group.Id].Running;
            return true;
        }
    }

    private async Task FetchAsync(Task before, SnapshotDownload download, NodeId from, bool isOffered)
    {
        await before;
        using (download)
        {
            DownloadSlots slots = download.Bytes <= SmallBytesMax ? _smallSlots : _largeSlots;
            await download.RunAsync(slots, fetcher, isOffered ? search : null, from, address, runtime.Clock.Time);
        }
    }
}
