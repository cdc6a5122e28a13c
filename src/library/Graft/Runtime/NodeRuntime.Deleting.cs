using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// <content>Stops the groups that the cluster has deleted, and removes their log entries and snapshots.</content>
/// </summary>
internal sealed partial class NodeRuntime
{
    // For this many election timeouts, a restored group that has a leader waits for the default group to get one.
    private const int OutageElections = 10;

    private static readonly TimeSpan ConfirmPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ConfirmTimeoutMax = TimeSpan.FromSeconds(16);

    private readonly List<Task> _deleting = [];

    /// <summary>Whether this node knows that the cluster has deleted a group.</summary>
    internal bool IsDeleted(GroupId id) => _catalog.IsDeleted(id);

    /// <summary>
    /// Makes the groups that were restored from the log hold their commands, because the cluster may have deleted them
    /// while this node was down. Call before the node accepts writes.
    /// </summary>
    /// <returns>The groups to pass to <see cref="ConfirmGroupsAsync"/>.</returns>
    internal GroupActor[] HoldRestoredGroups()
    {
        GroupActor[] restored = Array.FindAll(AllGroups(), static group => group.Id != GroupRegistry.First);
        Array.ForEach(restored, static group => group.HoldCommands());
        return restored;
    }

    /// <summary>
    /// Waits until this node has applied every deletion that preceded its start, and then releases the commands of the
    /// groups that remain. An outage of the default group delays the others only briefly (docs/internals/node.md, G8).
    /// </summary>
    internal async Task ConfirmGroupsAsync(GroupActor[] restored, CancellationToken stopping)
    {
        List<GroupActor> held = [.. restored];
        SortedDictionary<GroupId, Instant> ledSince = [];
        TimeSpan timeout = SettlePause;

        // A node that can't apply the default group's log would wait forever, so it serves its groups unconfirmed.
        while (
            held.Count > 0
            && Find(GroupRegistry.First)
                is { IsStopped: false, View: { IsWitness: false, Halted: null, Removed: null } } first
        )
        {
            try
            {
                await ReadGroupsAsync(first, timeout, stopping);
                break;
            }
            catch (GraftException)
            {
                await Task.Delay(ConfirmPause, Clock.Time, stopping);
            }

            if (first.View.Leader is null)
            {
                timeout = SettlePause;
                held.RemoveAll(group => TryReleaseUnconfirmed(group, ledSince));
            }
            else
            {
                // Each read has a later index to wait for, so the timeout must come to exceed this node's apply lag.
                timeout = timeout < ConfirmTimeoutMax ? timeout * 2 : timeout;
                ledSince.Clear();
            }
        }

        held.ForEach(ReleaseUnlessDeleted);
    }

    // Time without a leader doesn't count: when a whole cluster starts, all groups elect one at about the same time.
    private bool TryReleaseUnconfirmed(GroupActor group, SortedDictionary<GroupId, Instant> ledSince)
    {
        if (group.View.Leader is null)
        {
            ledSince.Remove(group.Id);
            return false;
        }

        ledSince.TryAdd(group.Id, Clock.Now);
        if (Clock.Now - ledSince[group.Id] < group.ElectionTimeout * OutageElections)
        {
            return false;
        }

        Events?.Noted(
            group.Id,
            $"The node can't confirm that the group still exists, because {GroupRegistry.First} has no leader. "
                + "Writes are accepted again, and are discarded if the group was deleted while this node was down."
        );
        ReleaseUnlessDeleted(group);
        return true;
    }

    // A deleted group rejects its commands when it stops.
    private void ReleaseUnlessDeleted(GroupActor group)
    {
        if (!_catalog.IsDeletionLogged(group.Id))
        {
            group.ReleaseCommands();
        }
    }

    /// <summary>Handles a member's report that the cluster has deleted a group.</summary>
    /// <remarks>
    /// A node that has the group's state learns of the deletion from the default group's log, and trusts no other
    /// source. A witness has neither group's state, so must rely on such reports.
    /// </remarks>
    internal void OnDeletionReported(GroupId id)
    {
        if (Find(id)?.View is { IsWitness: true } or { Membership.Members.IsEmpty: true })
        {
            Delete(id);
        }
    }

    /// <summary>Whether a deleted named group has durably left this node's log.</summary>
    internal bool IsErased(GroupId id) => _catalog.IsErased(id);

    /// <summary>Stops and erases the deleted named groups, including those for which the disk was too full.</summary>
    internal void EraseDeleted()
    {
        // Wait for any creation that began before the deletion was known.
        lock (_creationGate)
        {
            Array.ForEach(_catalog.ListUnerased(), Delete);
        }
    }

    private void OnNamesChanged(GroupNameTable names)
    {
        bool isFirst = Registry.Revision == 0;
        _catalog.RecordNames(names);
        _catalog.Signal();
        Scheduler.Post(new Ending(EraseDeleted));
        if (isFirst)
        {
            Lane.Post(FindLeftovers);
        }
    }

    // An earlier process may have stopped after it had removed a group from the log.
    private void FindLeftovers()
    {
        try
        {
            _catalog.RecordStored([.. Snapshots.ListGroups(), .. _seams.ListStoredGroups?.Invoke() ?? []]);
            Scheduler.Post(new Ending(EraseDeleted));
        }
        catch (Exception failure) when (failure is DiskException or IOException or UnauthorizedAccessException)
        {
            Events?.Noted(GroupRegistry.First, $"The files of deleted groups could not be listed. {failure.Message}");
        }
    }

    private void Delete(GroupId id)
    {
        GroupActor? group;

        // Wait for any creation of the group that is in progress.
        lock (_creationGate)
        {
            if (!_catalog.BeginErasing(id))
            {
                return;
            }

            lock (_gate)
            {
                _groups.Remove(id, out group);
            }
        }

        Scheduler.Start(() =>
        {
            Task deleting = DeleteAsync(id, group);
            lock (_gate)
            {
                _deleting.RemoveAll(static each => each.IsCompleted);
                _deleting.Add(deleting);
            }
        });
    }

    private async Task DeleteAsync(GroupId id, GroupActor? group)
    {
        try
        {
            if (group is not null)
            {
                group.Abandon($"{id} was deleted.");
                await group.StopAsync();
            }

            if (group is not null || _log.LastOf(id) != EntryId.Zero)
            {
                var removal = new LogWrite();
                removal.Begin(id);
                removal.IsRemoval = true;
                removal.ReplacesRefused = true;
                var removed = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
                _services!.Queue.Submit(removal, new RemovalCompletion(removed));
                if (!await removed.Task)
                {
                    // The disk is full or has failed. The deletion is retried, at the latest at the next start.
                    _catalog.EndErasing(id, isErased: false);
                    return;
                }
            }

            _services!.Lane.Post(() => RemoveFiles(id));
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped meanwhile. The deletion is retried at the next start.
        }
#pragma warning disable CA1031 // This task is awaited only at shutdown.
        catch (Exception bug)
#pragma warning restore CA1031
        {
            Fail(bug);
        }
    }

    private void RemoveFiles(GroupId id)
    {
        TryRemove(id, () =>
        {
            _seams.Disk.DeleteIfExists(ExecutionCrashMarker.PathOf(id));
            _seams.Disk.DeleteIfExists(ApplyCrashMarker.PathOf(id));
            _seams.Disk.DeleteIfExists(DivergenceMarker.PathOf(id));
            Snapshots.Remove(id);
        });

        // Nothing repeats these calls before the next start, so the host must get them even after a failure.
        TryRemove(id, () => Callbacks.OnGroupDeleted(id));
        TryRemove(id, () => _seams.GroupDeleted?.Invoke(id));
        _catalog.EndErasing(id, isErased: true);
        _catalog.Signal();
    }

    private void TryRemove(GroupId id, Action remove)
    {
        try
        {
            remove();
        }
        catch (Exception failure) when (failure is DiskException or IOException or UnauthorizedAccessException)
        {
            Events?.Noted(
                id,
                "The group was deleted, but its files could not be removed. "
                    + $"The node will retry at the next start. {failure.Message}"
            );
        }
    }

    private sealed class RemovalCompletion(TaskCompletionSource<bool> removed) : ILogCompletion
    {
        public void Durable(LogWrite write, FlushToken token) => removed.TrySetResult(true);

        public void NoSpace(LogWrite write) => removed.TrySetResult(false);

        public void Failed(LogWrite write, Exception why) => removed.TrySetResult(false);
    }
}
