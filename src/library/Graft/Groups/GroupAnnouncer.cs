using Graft.Consensus;

namespace Graft;

/// <summary>Notifies the node of the other groups that this group's log creates and deletes.</summary>
/// <remarks>
/// The log records a deleted group's creation before the deletion, and this node may have removed that group from local
/// storage before restarting. If notified immediately, the node would bootstrap and serve an empty copy of the group
/// until the replay reached the deletion. Notifications are therefore held until all entries that were in the log at
/// startup are applied.
/// </remarks>
internal sealed class GroupAnnouncer(
    GroupServices services,
    GroupId id,
    RaftCore core,
    ApplyPipeline apply,
    GroupReads reads,
    PublishedView view,
    GroupInbox inbox
)
{
    private readonly SortedDictionary<GroupId, (Membership Members, LogIndex At)> _pending = [];
    private readonly List<TaskCompletionSource<LogIndex>> _listeners = [];
    private readonly LogIndex _endAtStart = core.Log.Last.Index;
    private bool _hasReplayed = core.Log.Last.Index == LogIndex.Zero;

    /// <summary>
    /// Whether all entries that were in the log at startup are applied, so that the other groups are known. Always true
    /// on a removed node, and on a witness, which never learns of other groups from the log.
    /// </summary>
    internal bool HasReplayed =>
        Volatile.Read(ref _hasReplayed) || view.Now is { IsWitness: true } or { Removed: not null };

    /// <summary>
    /// Call after a linearizable read has been served here. Completes once all group notifications up to that read are
    /// delivered, and returns an upper bound on the index that was committed before this process started.
    /// </summary>
    /// <exception cref="ReadFailedException">Some notifications have not been delivered yet. Retry.</exception>
    /// <exception cref="RejectedException">The group has stopped.</exception>
    internal Task<LogIndex> WaitAsync() => inbox.InvokeAsync<LogIndex>((done, _) => _listeners.Add(done));

    /// <summary>
    /// Records a group's initial members from the log. An empty membership means that the group was deleted.
    /// </summary>
    internal void Record(GroupId group, Membership members, LogIndex at)
    {
        // If the log creates the same group twice, keep the index of the first entry.
        bool isKnown = _pending.TryGetValue(group, out (Membership, LogIndex At) known);
        _pending[group] = (members, isKnown ? LogIndex.Min(known.At, at) : at);
    }

    /// <summary>Delivers names at once: they start no group, and stale reads need them without a quorum.</summary>
    internal void Publish(GroupNameTable names) => services.NamesChanged?.Invoke(names);

    /// <summary>
    /// Delivers the pending notifications. Runs at the end of a turn, so that the applied index is updated first.
    /// </summary>
    internal void Announce()
    {
        if (!_hasReplayed)
        {
            // Another leader may have replaced the log's suffix with a shorter one.
            Volatile.Write(ref _hasReplayed, apply.Applied >= LogIndex.Min(_endAtStart, core.Log.Last.Index));
        }

        if (_hasReplayed && _pending.Count > 0)
        {
            foreach ((GroupId group, (Membership members, LogIndex at)) in _pending)
            {
                services.GroupCreated?.Invoke(group, members, at, core.Role == Role.Leader);
            }

            _pending.Clear();
        }

        // Respond in the turn of the request, because node shutdown waits for these callers before stopping the groups.
        foreach (TaskCompletionSource<LogIndex> listener in _listeners)
        {
            _ =
                _hasReplayed && reads.FirstConfirmed is { } through && apply.Applied >= through
                    ? listener.TrySetResult(through)
                    : listener.TrySetException(
                        new ReadFailedException(
                            RejectReason.TimedOut,
                            $"This node has not finished applying the log of {id} yet."
                        )
                    );
        }

        _listeners.Clear();
    }

    /// <summary>Fails the waiting callers when the group stops on this node.</summary>
    internal void Stop(string reason)
    {
        _listeners.ForEach(listener => listener.TrySetException(new RejectedException(RejectReason.Stopping, reason)));
        _listeners.Clear();
    }
}
