using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <summary>Downloads a snapshot into the store from any node that has a copy, resuming after interruptions.</summary>
internal sealed class SnapshotDownload : ISnapshotSink, IDisposable
{
    // Attempts per holder.
    private const int AttemptsMax = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan OfferTimeout = TimeSpan.FromSeconds(2);

    private readonly GroupActor _group;
    private readonly Snapshot _snapshot;
    private readonly SnapshotStore _store;
    private readonly CancellationTokenSource _abandoned = new();
    private readonly Lock _gate = new();
    private SnapshotReceiver? _receiver;
    private bool _isEnded;
    private bool _isReported;

    internal SnapshotDownload(GroupActor group, Snapshot snapshot, SnapshotStore store) =>
        (_group, _snapshot, _store) = (group, snapshot, store);

    internal EntryId Last => _snapshot.Last;

    internal long Bytes => _snapshot.Bytes;

    /// <summary>The number of bytes of the file received so far.</summary>
    public long ResumeOffset => _receiver?.ResumeOffset ?? 0;

    public bool Begin(long totalBytes, uint checksum)
    {
        if (_receiver is { } begun && begun.TotalBytes == totalBytes)
        {
            return true;
        }

        _receiver?.Abandon();
        _receiver = _store.OpenReceive(_group.Id, _snapshot with { Bytes = totalBytes });

        // If part of the file is already here, abort: the next attempt resumes from that offset.
        return _receiver.ResumeOffset == 0;
    }

    public bool Write(long offset, ReadOnlySpan<byte> bytes)
    {
        SnapshotReceipt receipt = _receiver!.Write(offset, bytes);
        _group.SnapshotProgress(Last, receipt.ResumeOffset);
        return receipt.IsAccepted;
    }

    /// <summary>Fetches the snapshot until the file is complete or all attempts have failed.</summary>
    /// <param name="slots">Limits the node's concurrent downloads.</param>
    /// <param name="fetcher">Transfers the bytes.</param>
    /// <param name="search">Finds other nodes that hold the snapshot, or null to use only the offering node.</param>
    /// <param name="leader">The node that offers the snapshot.</param>
    /// <param name="address">Returns a node's address, if known.</param>
    /// <param name="time">The clock.</param>
    internal async Task RunAsync(
        DownloadSlots slots,
        SnapshotFetcher fetcher,
        SnapshotSearch? search,
        NodeId leader,
        Func<NodeId, NodeAddress?> address,
        TimeProvider time
    )
    {
        try
        {
            using IDisposable? slot = _group.IsEssential ? null : await slots.AcquireAsync(_abandoned.Token);
            IReadOnlyList<NodeId> holders = search is null
                ? [leader]
                : await search.FindAsync(_group.Id, _snapshot, leader, _abandoned.Token);
            if (holders.Count == 0)
            {
                // The leader is about to offer another snapshot, which cancels this download. If that offer is lost,
                // the leader sends the offer again and finds that nothing is being fetched.
                await Task.Delay(OfferTimeout, time, _abandoned.Token);
            }

            if (_snapshot.Bytes > 0)
            {
                // Reuse the data left by an earlier attempt, whichever node sent the data.
                _receiver = _store.OpenReceive(_group.Id, _snapshot);
                if (ResumeOffset > 0)
                {
                    _group.SnapshotProgress(Last, ResumeOffset);
                }

                await _group.ReclaimForDownloadAsync(_abandoned.Token);
            }

            if (await IsFetchedAsync(fetcher, holders, address, time))
            {
                _receiver!.Complete();
                _group.SnapshotFetched(Last);
            }
            else
            {
                search?.RecordFailed(_group.Id, holders);
                _group.SnapshotFetchFailed(Last);
            }
        }
        catch (OperationCanceledException)
        {
            if (_isReported)
            {
                _group.SnapshotFetchFailed(Last);
            }
        }
        catch (SnapshotException exception)
        {
            _group.SnapshotFetchFailed(Last);
            _group.ReportNotice($"Failed to receive snapshot {Last}: {exception.Message}");
        }
        catch (StorageFailedException failure)
        {
            _group.StorageFailed(failure);
        }
#pragma warning disable CA1031 // Only the next download and shutdown await this task, so report failures to the core.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            _group.SnapshotFetchFailed(Last);
            _group.ReportNotice($"Failed to fetch snapshot {Last}: {exception.Message}");
        }
    }

    // The transfer can resume from the same offset with any holder. If a holder delivers nothing, move on to the next.
    private async Task<bool> IsFetchedAsync(
        SnapshotFetcher fetcher,
        IReadOnlyList<NodeId> holders,
        Func<NodeId, NodeAddress?> address,
        TimeProvider time
    )
    {
        int failures = 0;
        while (failures < holders.Count * AttemptsMax)
        {
            NodeId holder = holders[failures % holders.Count];
            if (address(holder) is { } known)
            {
                SnapshotFetch fetch = await fetcher.FetchAsync(known, holder, _group.Id, Last, this, _abandoned.Token);
                if (fetch.Outcome == SnapshotFetchOutcome.Complete)
                {
                    return true;
                }

                // Count a file that is rejected after a complete transfer as a failure. Otherwise the download would
                // repeat endlessly.
                bool hasProgressed =
                    fetch is { Outcome: SnapshotFetchOutcome.Lost or SnapshotFetchOutcome.Stalled, ReceivedBytes: > 0 };
                failures += hasProgressed ? 0 : 1;
            }
            else
            {
                failures++;
            }

            await Task.Delay(Pause, time, _abandoned.Token);
        }

        return false;
    }

    /// <summary>
    /// Cancels the download. Does nothing if the download has already finished, which the caller cannot know.
    /// </summary>
    /// <param name="isReported">
    /// Whether to report the failure to the group. A core that abandoned the download itself expects no report.
    /// </param>
    internal void Abandon(bool isReported = false)
    {
        lock (_gate)
        {
            if (!_isEnded)
            {
                _isReported = isReported;
                _abandoned.Cancel();
            }
        }
    }

    public void Dispose()
    {
        _receiver?.Dispose();
        lock (_gate)
        {
            _isEnded = true;
            _abandoned.Dispose();
        }
    }
}
