using Graft.Consensus;

namespace Graft;

/// <summary>
/// Holds back this node's outgoing messages after startup, until the other reachable voters have responded to the first
/// handshake.
/// </summary>
/// <remarks>
/// A voter may know that this node's data directory is a stale copy, meaning that the node has forgotten votes or
/// acknowledgements. In that case none of the held messages are sent. A voter that is known to be unreachable counts as
/// having responded, and the wait is limited to one election timeout. The limit doesn't apply while a peer reports that
/// another process has this node's ID.
/// </remarks>
/// <param name="send">Sends a held message.</param>
internal sealed class StartupHandshakeGate(Action<GroupId, Message> send)
{
    // Messages beyond this limit are dropped, as if lost by the network.
    private const int HeldMax = 4096;

    private readonly Lock _gate = new();
    private readonly SortedSet<NodeId> _awaited = [];
    private readonly SortedSet<NodeId> _contesting = [];
    private readonly List<(GroupId Group, Message Message)> _held = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isOpen;
    private volatile bool _hasPassed;
    private bool _isClosed;

    /// <summary>
    /// Completes when all voters have responded, the wait has timed out, or this node has stopped. A voter may have
    /// rejected the node's directory.
    /// </summary>
    internal Task Ended => _ended.Task;

    /// <summary>Whether the wait has ended without a refusal. Set before the first message is sent.</summary>
    internal bool HasPassed => _hasPassed;

    /// <summary>Whether the gate stays shut because another process may have this node's ID.</summary>
    internal bool IsContested
    {
        get
        {
            lock (_gate)
            {
                return !_isOpen && _contesting.Count > 0;
            }
        }
    }

    /// <summary>Holds a message while the gate is not open.</summary>
    /// <returns>False if the message may be sent now.</returns>
    internal bool TryHold(GroupId group, in Message message)
    {
        if (_isOpen)
        {
            return false;
        }

        lock (_gate)
        {
            // Drop appends with entries, because this class cannot retain the entries. The leader resends them.
            if (!_isOpen && _held.Count < HeldMax && message.EntryCount == 0)
            {
                _held.Add((group, message));
            }

            return !_isOpen;
        }
    }

    /// <summary>Sets the voters to wait for. Call once, before any response can have arrived.</summary>
    internal void Await(IEnumerable<NodeId> voters)
    {
        lock (_gate)
        {
            _awaited.UnionWith(voters);
            OpenIfAllResponded_NeedsLock();
        }
    }

    /// <summary>Records that a node has responded to the handshake or is unreachable.</summary>
    internal void OnResponded(NodeId node, bool isIdInUse = false)
    {
        if (_isOpen)
        {
            return;
        }

        lock (_gate)
        {
            bool wasAwaited = _awaited.Remove(node);
            if (isIdInUse)
            {
                _contesting.Add(node);
            }
            else if (_contesting.Remove(node) || wasAwaited)
            {
                OpenIfAllResponded_NeedsLock();
            }
        }
    }

    /// <summary>Drops the objections of peers that are no longer dialed, and so could never withdraw them.</summary>
    internal void OnLinksClosed(Predicate<NodeId> isClosed)
    {
        lock (_gate)
        {
            if (_contesting.RemoveWhere(isClosed) > 0)
            {
                OpenIfAllResponded_NeedsLock();
            }
        }
    }

    /// <summary>Stops waiting because the timeout has expired.</summary>
    internal void OnTimeout()
    {
        lock (_gate)
        {
            _awaited.Clear();
            OpenIfAllResponded_NeedsLock();
        }
    }

    /// <summary>
    /// Stops all messages, even if the gate was open, because a peer has refused this node's directory. The start keeps
    /// waiting until the node has failed.
    /// </summary>
    internal void Refuse()
    {
        lock (_gate)
        {
            (_isClosed, _isOpen, _hasPassed) = (true, false, false);
        }
    }

    /// <summary>
    /// Discards the held messages and prevents the gate from opening, because this node has failed or is stopping. A
    /// gate that is already open stays open.
    /// </summary>
    internal void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            _held.Clear();
        }

        _ended.TrySetResult();
    }

    private void OpenIfAllResponded_NeedsLock()
    {
        if (_awaited.Count > 0 || _contesting.Count > 0 || _isClosed || _isOpen)
        {
            return;
        }

        _hasPassed = true;
        foreach ((GroupId group, Message message) in _held)
        {
            send(group, message);
        }

        _held.Clear();
        _isOpen = true;
        _ended.TrySetResult();
    }
}
