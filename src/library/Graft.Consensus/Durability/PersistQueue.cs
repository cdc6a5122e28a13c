namespace Graft.Consensus;

/// <summary>Tracks outstanding persist requests, and determines which entries count as durable.</summary>
/// <remarks>
/// <para>
/// Receipts arrive out of order, so only the longest contiguous prefix of completed requests counts. A receipt for
/// request 8 proves nothing while 7 is outstanding, because a crash may keep one and lose the other.
/// </para>
/// <para>
/// A truncating request caps every earlier receipt. If receipt 7 (entries up to 12) counted while request 8 (truncate
/// after 9) was in progress, a crash at that point could lose acknowledged entries, even if identical entries had since
/// been appended again.
/// </para>
/// <para>
/// When the disk is full, all outstanding requests are withdrawn together, and a later request repeats the changes that
/// are still needed. Sequence numbers may therefore be skipped, and anything that waits for a withdrawn request waits
/// for the later one.
/// </para>
/// </remarks>
internal sealed class PersistQueue
{
    // Without a backlog, a request waits for at most three fsyncs.
    private const int BacklogFsyncsMin = 4;

    private Order[] _ring = new Order[8];
    private int _head;
    private int _count;
    private Instant _advancedAt = Instant.DistantPast;

    /// <summary>The sequence number of the next request, starting at 1.</summary>
    internal ulong NextSequence { get; private set; } = 1;

    /// <summary>The last request of the contiguous completed prefix.</summary>
    internal ulong CompletedThrough { get; private set; }

    internal int Outstanding => _count;

    /// <summary>Gets an outstanding request by position, oldest first.</summary>
    internal PersistOrder this[int position] => _ring[(_head + position) & (_ring.Length - 1)].Given;

    private ulong FirstOutstanding => NextSequence - (ulong)_count;

    /// <summary>
    /// Since when requests have been outstanding without any progress, or <see cref="Instant.Never"/> if there is no
    /// request. A backlog that is being worked off is not a stall.
    /// </summary>
    internal Instant WaitingSince => _count == 0 ? Instant.Never : Instant.Later(_ring[_head].At, _advancedAt);

    /// <summary>How long the last completed request was outstanding.</summary>
    internal TimeSpan Latency { get; private set; }

    /// <summary>Whether the last completed requests spent most of their time queued behind other writes.</summary>
    internal bool WasBacklogged { get; private set; }

    internal void Add(in PersistOrder order, LogIndex ceiling, Instant now)
    {
        Invariant.Check(order.Sequence == NextSequence, order.Sequence, NextSequence);
        if (_count == _ring.Length)
        {
            Grow();
        }

        _ring[(_head + _count) & (_ring.Length - 1)] = new Order(order, ceiling, now, IsComplete: false);
        _count++;
        NextSequence++;
    }

    /// <summary>Marks a request as complete.</summary>
    /// <returns>
    /// False if no such request is outstanding, as for a duplicate receipt or one from another incarnation.
    /// </returns>
    internal bool Complete(PersistReceipt receipt)
    {
        if (receipt.Sequence < FirstOutstanding || receipt.Sequence >= NextSequence)
        {
            return false;
        }

        ref Order order = ref _ring[(_head + (int)(receipt.Sequence - FirstOutstanding)) & (_ring.Length - 1)];
        if (order.Given.Last != receipt.Last || order.IsComplete)
        {
            return false;
        }

        order = order with { IsComplete = true };
        return true;
    }

    /// <summary>Dequeues the oldest request if it is complete.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="last">The request's last entry.</param>
    /// <param name="ceiling">The lowest truncation point among the requests still outstanding.</param>
    internal bool TryAdvance(Instant now, out EntryId last, out LogIndex ceiling)
    {
        (last, ceiling) = (default, new LogIndex(ulong.MaxValue));
        if (_count == 0 || !(_ring[_head].IsComplete || Planted.ReceiptsCountOutOfOrder))
        {
            return false;
        }

        last = _ring[_head].Given.Last;
        if (now > _advancedAt)
        {
            WasBacklogged = now - _ring[_head].At > (now - WaitingSince) * BacklogFsyncsMin;
        }

        (_advancedAt, Latency) = (now, now - _ring[_head].At);
        CompletedThrough = FirstOutstanding;
        _head = (_head + 1) & (_ring.Length - 1);
        _count--;
        for (int i = 0; i < _count; i++)
        {
            ceiling = LogIndex.Min(ceiling, _ring[(_head + i) & (_ring.Length - 1)].Ceiling);
        }

        return true;
    }

    /// <summary>Discards the outstanding requests, which will get no receipt because the disk is full.</summary>
    /// <param name="isRepeated">
    /// Whether the next request repeats their changes other than entries. If false, they count as completed.
    /// </param>
    internal void Withdraw(bool isRepeated)
    {
        _count = 0;
        CompletedThrough = isRepeated ? CompletedThrough : NextSequence - 1;
    }

    private void Grow()
    {
        var larger = new Order[_ring.Length * 2];
        for (int i = 0; i < _count; i++)
        {
            larger[i] = _ring[(_head + i) & (_ring.Length - 1)];
        }

        _ring = larger;
        _head = 0;
    }

    private readonly record struct Order(PersistOrder Given, LogIndex Ceiling, Instant At, bool IsComplete);
}
