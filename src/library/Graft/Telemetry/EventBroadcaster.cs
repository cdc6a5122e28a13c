using System.Runtime.CompilerServices;
using Graft.Consensus;

namespace Graft;

/// <summary>Delivers a node's events to the readers of <see cref="GraftNode.WatchAsync"/>. Thread-safe.</summary>
/// <remarks>Publishing never waits for a reader, and never runs a reader's code.</remarks>
internal sealed class EventBroadcaster
{
    /// <summary>The number of unread events per reader, in addition to those that describe the initial state.</summary>
    internal const int Capacity = 1024;

    private readonly Lock _gate = new();
    private readonly List<Reader> _readers = [];

    // The events that are still true. A new reader receives these first.
    private readonly SortedDictionary<GroupId, LeaderChangedEvent> _leaders = [];
    private readonly SortedDictionary<GroupId, VersionActivatedEvent> _versions = [];
    private readonly SortedDictionary<NodeId, PeerUnreachableEvent> _unreachable = [];
    private bool _isCompleted;

    /// <summary>Queues an event for all readers, unless the event repeats a peer's known reachability.</summary>
    internal void Publish(NodeEvent change)
    {
        lock (_gate)
        {
            if (!_isCompleted && Record(change))
            {
                _readers.ForEach(reader => reader.Add(change));
            }
        }
    }

    /// <summary>Removes a stopped group from the initial state of later readers.</summary>
    internal void Forget(GroupId group)
    {
        lock (_gate)
        {
            _leaders.Remove(group);
            _versions.Remove(group);
        }
    }

    /// <summary>Removes former members from the initial state of later readers.</summary>
    internal void RetainPeers(Func<NodeId, bool> isMember)
    {
        NodeId[] peers;
        lock (_gate)
        {
            peers = [.. _unreachable.Keys];
        }

        foreach (NodeId peer in peers.Where(peer => !isMember(peer)))
        {
            lock (_gate)
            {
                _unreachable.Remove(peer);
            }
        }
    }

    /// <summary>Ends all streams after their queued events.</summary>
    internal void Complete()
    {
        lock (_gate)
        {
            _isCompleted = true;
            _readers.ForEach(static reader => reader.Wake());
        }
    }

    /// <inheritdoc cref="GraftNode.WatchAsync"/>
    internal async IAsyncEnumerable<NodeEvent> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        Reader reader;
        lock (_gate)
        {
            reader = new Reader(_isCompleted ? [] : [.. _leaders.Values, .. _versions.Values, .. _unreachable.Values]);
            _readers.Add(reader);
        }

        try
        {
            using CancellationTokenRegistration registration = cancellation.Register(reader.Wake);
            while (true)
            {
                // Get the signal first, so that an event or a cancellation after the checks is not missed.
                Task signal = reader.NextSignalAsync();
                cancellation.ThrowIfCancellationRequested();
                if (Take(reader, out bool isCompleted) is { } next)
                {
                    yield return next;
                }
                else if (isCompleted)
                {
                    yield break;
                }
                else
                {
                    await signal;
                }
            }
        }
        finally
        {
            lock (_gate)
            {
                _readers.Remove(reader);
            }
        }
    }

    private NodeEvent? Take(Reader reader, out bool isCompleted)
    {
        lock (_gate)
        {
            isCompleted = _isCompleted;
            return reader.Take();
        }
    }

    private bool Record(NodeEvent change)
    {
        switch (change)
        {
            case LeaderChangedEvent leader:
                _leaders[leader.Group] = leader;
                return true;
            case VersionActivatedEvent version:
                _versions[version.Group] = version;
                return true;
            case PeerUnreachableEvent lost:
                return _unreachable.TryAdd(lost.Peer, lost);
            case PeerReachableEvent back:
                return _unreachable.Remove(back.Peer);
            default:
                return true;
        }
    }

    // The queue is guarded by the broadcaster's lock.
    private sealed class Reader(NodeEvent[] initial)
    {
        private readonly Queue<NodeEvent> _queue = new(initial);
        private readonly int _capacity = Capacity + initial.Length;
        private TaskCompletionSource? _signal;
        private long _dropped;

        internal void Add(NodeEvent change)
        {
            if (_queue.Count == _capacity)
            {
                _queue.Dequeue();
                _dropped++;
            }

            _queue.Enqueue(change);
            Wake();
        }

        internal NodeEvent? Take()
        {
            (long dropped, _dropped) = (_dropped, 0);
            return dropped > 0 ? new EventsDroppedEvent(dropped)
                : _queue.TryDequeue(out NodeEvent? next) ? next
                : null;
        }

        internal Task NextSignalAsync()
        {
            var signal = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _signal, signal);
            return signal.Task;
        }

        internal void Wake() => Interlocked.Exchange(ref _signal, null)?.TrySetResult();
    }
}
