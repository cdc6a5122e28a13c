namespace Graft;

/// <summary>
/// Limits how many of a node's groups campaign at once (docs/internals/node.md, "Many groups"). Thread-safe.
/// </summary>
/// <remarks>
/// Unpaced campaigns delay each other's votes until they time out and start again, so a large wave may never finish.
/// Delaying a campaign is always safe.
/// </remarks>
internal sealed class ElectionPacer(int campaignsMax = ElectionPacer.CampaignsMax)
{
    internal const int CampaignsMax = 32;

    // One in this many permits goes to the longest waiter, so that no priority starves another.
    private const int FairInterval = 4;

    private readonly Lock _gate = new();

    // In order of priority: see QueueOf.
    private readonly LinkedList<Ticket>[] _queues = [new(), new(), new(), new()];
    private int _permits;
    private long _arrivals;
    private long _handovers;

    /// <summary>Takes a permit, or queues for one. A repeated call updates the priority.</summary>
    /// <param name="ticket">The group's ticket.</param>
    /// <param name="isAwaited">Whether requests are waiting for the group's leader.</param>
    /// <param name="hasFailed">Whether the group has had no leader since an earlier campaign.</param>
    /// <returns>Whether the group has a permit.</returns>
    internal bool TryAcquire(Ticket ticket, bool isAwaited, bool hasFailed)
    {
        lock (_gate)
        {
            // A released permit goes straight to a waiter, so a free permit implies empty queues.
            if (!ticket.HasPermit && _permits < campaignsMax)
            {
                _permits++;
                ticket.HasPermit = true;
            }

            LinkedList<Ticket> queue = QueueOf(isAwaited, hasFailed);
            if (!ticket.HasPermit && ticket.Node.List != queue)
            {
                ticket.Arrival = ticket.Node.List is null ? _arrivals++ : ticket.Arrival;
                ticket.Node.List?.Remove(ticket.Node);
                queue.AddLast(ticket.Node);
            }

            return ticket.HasPermit;
        }
    }

    /// <summary>Gives up a group's permit, or its place in the queue.</summary>
    internal void Release(Ticket ticket)
    {
        Ticket? next = null;
        lock (_gate)
        {
            ticket.Node.List?.Remove(ticket.Node);
            if (ticket.HasPermit)
            {
                ticket.HasPermit = false;
                next = Dequeue();
                _permits -= next is null ? 1 : 0;
                next?.HasPermit = true;
            }
        }

        next?.OnGranted();
    }

    private LinkedList<Ticket> QueueOf(bool isAwaited, bool hasFailed) =>
        _queues[(isAwaited ? 0 : 2) + (hasFailed ? 1 : 0)];

    private Ticket? Dequeue()
    {
        IEnumerable<Ticket> heads = _queues.Select(static queue => queue.First?.Value).OfType<Ticket>();
        Ticket? next =
            ++_handovers % FairInterval == 0 ? heads.MinBy(static head => head.Arrival) : heads.FirstOrDefault();
        next?.Node.List!.Remove(next.Node);
        return next;
    }

    /// <summary>A group's permit, or its place in a queue. Only the pacer accesses the properties.</summary>
    internal sealed class Ticket
    {
        /// <param name="onGranted">Called on any thread when a queued group gets its permit.</param>
        internal Ticket(Action onGranted) => (OnGranted, Node) = (onGranted, new LinkedListNode<Ticket>(this));

        internal Action OnGranted { get; }

        internal LinkedListNode<Ticket> Node { get; }

        internal long Arrival { get; set; }

        internal bool HasPermit { get; set; }
    }
}
