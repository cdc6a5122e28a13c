namespace Graft.Coordination;

/// <summary>The deterministic table of lock holders and waiters.</summary>
/// <remarks>
/// <para>
/// The table has no clock. A session expires only through a command that specifies the session's last known log index
/// (<see cref="Expire"/>), and the sender of that command measures the lease.
/// </para>
/// <para>
/// Each command carries the log index of the owner's last acknowledged command. If the table has recorded only an
/// earlier index, the cluster was recovered from a replica that lacked the later entries. The owner's locks may have
/// been granted to others, so the session is ended.
/// </para>
/// </remarks>
internal sealed class LockTable
{
    private readonly Dictionary<ulong, LockOwner> _owners = [];
    private readonly Dictionary<LockKey, LockWaitQueue> _lines = [];

    internal int Requests { get; private set; }

    internal IReadOnlyDictionary<ulong, LockOwner> Owners => _owners;

    /// <summary>Returns the holders and waiters of a lock, or null if it has neither.</summary>
    internal LockWaitQueue? Line(in LockKey key) => _lines.GetValueOrDefault(key);

    /// <summary>Returns the keys that have holders or waiters, sorted, starting after a given key.</summary>
    internal IEnumerable<LockKey> KeysAfter(string prefix, LockKey? after) =>
        _lines
            .Keys.Where(key =>
                key.Name.StartsWith(prefix, StringComparison.Ordinal)
                && (after is not { } last || LockKey.Order.Compare(key, last) > 0)
            )
            .Order(LockKey.Order);

    /// <summary>Opens a session, which holds nothing yet.</summary>
    /// <param name="name">The display name.</param>
    /// <param name="lease">The lease duration.</param>
    /// <param name="seed">
    /// A random value that is the same on every node. Used as the owner ID, so that IDs from before a recovery are not
    /// reused.
    /// </param>
    /// <param name="at">The command's context.</param>
    /// <returns>The owner, or null if the session limit is reached.</returns>
    internal LockOwner? Open(string name, TimeSpan lease, ulong seed, in LockApplyContext at)
    {
        if (_owners.Count >= LockLimits.OwnersMax)
        {
            return null;
        }

        while (seed == 0 || _owners.ContainsKey(seed))
        {
            seed = unchecked(seed + 1);
        }

        var owner = new LockOwner(seed, name, lease) { HeardAt = at.Index };
        _owners.Add(seed, owner);
        return owner;
    }

    /// <summary>Records a command from an owner, which renews the lease.</summary>
    /// <param name="id">The owner ID.</param>
    /// <param name="acknowledgedIndex">The log index of the owner's last acknowledged command.</param>
    /// <param name="at">The command's context.</param>
    /// <returns>The owner, or null if the session has ended.</returns>
    internal LockOwner? Touch(ulong id, ulong acknowledgedIndex, in LockApplyContext at)
    {
        if (!_owners.TryGetValue(id, out LockOwner? owner))
        {
            return null;
        }

        if (owner.HeardAt < acknowledgedIndex)
        {
            End(owner, at);
            return null;
        }

        owner.HeardAt = at.Index;
        return owner;
    }

    /// <summary>Requests a lock. Repeating a request returns its current state.</summary>
    internal LockOutcome Acquire(
        LockOwner owner,
        ulong ticket,
        in LockKey key,
        int places,
        bool waits,
        in LockApplyContext at
    )
    {
        if (owner.Requests.TryGetValue(ticket, out LockRequest? known))
        {
            return known.IsHeld ? LockOutcome.Held : LockOutcome.Waits;
        }

        if (ticket < owner.TicketFloor)
        {
            return LockOutcome.TicketPassed;
        }

        LockWaitQueue? line = Line(key);
        if (!waits && line?.IsFree(places) == false)
        {
            return LockOutcome.Taken;
        }

        if (line?.Waiting >= LockLimits.WaitersMax)
        {
            return LockOutcome.LineFull;
        }

        if (Requests >= LockLimits.RequestsMax)
        {
            return LockOutcome.GroupFull;
        }

        Add(owner, new LockRequest(owner.Id, ticket, key, places, at.Fence, Fence: 0, Place: 0, at.Time));
        Grant(key, at);
        return owner.Requests[ticket].IsHeld ? LockOutcome.Held : LockOutcome.Waits;
    }

    /// <summary>Releases a held request, or cancels a waiting one.</summary>
    /// <param name="owner">The owner.</param>
    /// <param name="ticket">The request.</param>
    /// <param name="isUnsettled">
    /// Whether the outcome of an earlier command for this request is unknown. If that command arrives later, it is
    /// ignored.
    /// </param>
    /// <param name="keepsHeld">Whether to cancel only a wait, and keep a lock that has already been granted.</param>
    /// <param name="at">The command's context.</param>
    internal LockOutcome Release(
        LockOwner owner,
        ulong ticket,
        bool isUnsettled,
        bool keepsHeld,
        in LockApplyContext at
    )
    {
        bool isKnown = owner.Requests.TryGetValue(ticket, out LockRequest? request);
        if (isKnown && request!.IsHeld && keepsHeld)
        {
            return LockOutcome.Held;
        }

        if (isUnsettled)
        {
            owner.TicketFloor = Math.Max(owner.TicketFloor, checked(ticket + 1));
        }

        if (isKnown)
        {
            Remove(owner, request!);
            Grant(request!.Key, at);
        }

        return LockOutcome.Done;
    }

    /// <summary>Closes a session and releases all its locks.</summary>
    internal void Close(LockOwner owner, in LockApplyContext at) => End(owner, at);

    /// <summary>Expires a session, unless the owner has sent a command after the given log index.</summary>
    internal void Expire(ulong id, ulong heardAt, in LockApplyContext at)
    {
        if (_owners.TryGetValue(id, out LockOwner? owner) && owner.HeardAt == heardAt)
        {
            End(owner, at);
        }
    }

    /// <summary>Adds an item restored from a snapshot.</summary>
    internal void Restore(LockOwner owner) => _owners.Add(owner.Id, owner);

    /// <inheritdoc cref="Restore(LockOwner)"/>
    internal void Restore(LockRequest request) => Add(_owners[request.Owner], request);

    private void End(LockOwner owner, in LockApplyContext at)
    {
        // Remove all of the owner's requests before granting, waiting ones first, so that the owner can't be granted a
        // lock that it is releasing.
        _owners.Remove(owner.Id);
        LockRequest[] requests = [.. owner.Requests.Values.OrderBy(static request => request.IsHeld)];
        foreach (LockRequest request in requests)
        {
            Remove(owner, request);
        }

        // Grant in a deterministic order, so that all nodes return the same results.
        foreach (LockRequest request in requests.OrderBy(static request => request.Asked))
        {
            Grant(request.Key, at);
        }
    }

    private void Grant(in LockKey key, in LockApplyContext at)
    {
        while (Line(key)?.Grant(at.Fence, at.Time) is { } granted)
        {
            LockOwner owner = _owners[granted.Owner];
            owner.Requests[granted.Ticket] = granted;
            owner.LastGrant = granted.Fence;
        }
    }

    private void Add(LockOwner owner, LockRequest request)
    {
        if (!_lines.TryGetValue(request.Key, out LockWaitQueue? line))
        {
            _lines.Add(request.Key, line = new LockWaitQueue());
        }

        line.Add(request);
        owner.Requests.Add(request.Ticket, request);
        Requests++;
    }

    private void Remove(LockOwner owner, LockRequest request)
    {
        LockWaitQueue line = _lines[request.Key];
        line.Remove(request);
        owner.Requests.Remove(request.Ticket);
        Requests--;
        if (line.IsEmpty)
        {
            _lines.Remove(request.Key);
        }
    }
}
