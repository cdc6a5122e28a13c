using Graft.Simulation.Core;

namespace Graft.Consensus.Tests;

// The simulated network: in-flight messages, cut links, and held, dropped or duplicated messages.
internal sealed partial class ScriptedCluster
{
    private const int DeliveriesMax = 100_000;

    private readonly List<InFlightMessage> _flights = [];
    private readonly List<NetworkFaultRule> _rules = [];
    private readonly HashSet<(NodeId From, NodeId To)> _cuts = [];
    private readonly List<StepOutcome> _outcomes = [];

    /// <summary>Every message that a core sent, in order, whether or not it was delivered.</summary>
    internal List<Message> Log { get; } = [];

    /// <summary>Messages in flight, including held ones.</summary>
    internal IEnumerable<Message> InFlight => _flights.Select(flight => flight.Envelope.Message);

    /// <summary>The outcome of each delivered message, in order.</summary>
    internal IReadOnlyList<StepOutcome> Outcomes => _outcomes;

    /// <summary>Offered snapshots aren't fetched while set.</summary>
    internal bool HoldSnapshots { get; set; }

    internal static Func<Message, bool> Of(MessageKind kind) => message => message.Kind == kind;

    internal static Func<Message, bool> Of(MessageKind kind, ulong from, ulong to) =>
        message => message.Kind == kind && message.From.Value == from && message.To.Value == to;

    internal static Func<Message, bool> To(ulong to) => message => message.To.Value == to;

    internal static Func<Message, bool> From(ulong from) => message => message.From.Value == from;

    /// <summary>The newest message of <paramref name="kind"/> that <paramref name="from"/> has sent.</summary>
    internal Message LastSent(MessageKind kind, ulong from) =>
        Log.Last(message => message.Kind == kind && message.From.Value == from);

    internal int CountSent(MessageKind kind, ulong from) =>
        Log.Count(message => message.Kind == kind && message.From.Value == from);

    /// <summary>Drops all future messages from <paramref name="from"/> to <paramref name="to"/>.</summary>
    internal void Cut(ulong from, ulong to) => _cuts.Add((new NodeId(from), new NodeId(to)));

    internal void CutBoth(ulong a, ulong b)
    {
        Cut(a, b);
        Cut(b, a);
    }

    internal void Isolate(ulong id)
    {
        foreach (ulong other in _nodes.Keys.Where(other => other != id))
        {
            CutBoth(id, other);
        }
    }

    /// <summary>Cuts all links between the two sides. Messages already in flight still arrive.</summary>
    internal void Partition(ulong[] left, ulong[] right)
    {
        foreach (ulong a in left)
        {
            foreach (ulong b in right)
            {
                CutBoth(a, b);
            }
        }
    }

    /// <summary>Restores all cut links and removes all drop and duplicate rules. Held messages stay held.</summary>
    internal void Heal()
    {
        _cuts.Clear();
        _rules.RemoveAll(rule => !rule.Holds);
    }

    /// <summary>Holds matching messages, including those in flight, until <see cref="Release()"/>.</summary>
    internal void Hold(Func<Message, bool> matches)
    {
        _rules.Add(new NetworkFaultRule(matches, copies: 1, holds: true, times: -1));
        foreach (InFlightMessage flight in _flights)
        {
            flight.IsHeld |= matches(flight.Envelope.Message);
        }
    }

    /// <summary>Releases all held messages and removes all hold rules.</summary>
    internal void Release()
    {
        _rules.RemoveAll(rule => rule.Holds);
        Release(_ => true);
    }

    /// <summary>Releases matching held messages. The hold rules still apply to later messages.</summary>
    internal void Release(Func<Message, bool> matches)
    {
        foreach (InFlightMessage flight in _flights.Where(flight => matches(flight.Envelope.Message)))
        {
            flight.IsHeld = false;
        }
    }

    /// <summary>
    /// Drops the next <paramref name="times"/> matching messages, or by default all of them until <see cref="Heal"/>.
    /// </summary>
    internal void Drop(Func<Message, bool> matches, int times = -1) =>
        _rules.Add(new NetworkFaultRule(matches, copies: 0, holds: false, times));

    /// <summary>Drops matching messages that are currently in flight.</summary>
    internal int DropInFlight(Func<Message, bool> matches) =>
        _flights.RemoveAll(flight => matches(flight.Envelope.Message));

    internal void Duplicate(Func<Message, bool> matches, int copies = 2) =>
        _rules.Add(new NetworkFaultRule(matches, copies, holds: false, times: -1));

    /// <summary>
    /// Delivers all messages, and the replies they cause, until none is deliverable. Time does not advance.
    /// </summary>
    internal void Deliver() => Deliver(_ => true);

    /// <summary>Delivers only matching messages, including matching replies. Others stay in flight.</summary>
    internal void Deliver(Func<Message, bool> matches)
    {
        for (int delivered = 0; DeliverOne(matches) is not null; delivered++)
        {
            Assert.True(delivered < DeliveriesMax, "The cluster talks without end while no time passes.");
        }
    }

    /// <summary>Delivers the oldest matching message.</summary>
    /// <returns>The receiver's outcome, or null if no message matched.</returns>
    internal StepOutcome? DeliverOne(Func<Message, bool> matches)
    {
        int position = _flights.FindIndex(flight => IsDeliverable(flight) && matches(flight.Envelope.Message));
        if (position < 0)
        {
            return null;
        }

        InFlightMessage flight = _flights[position];
        _flights.RemoveAt(position);
        return Inject(flight.Envelope);
    }

    /// <summary>Delivers an arbitrary message, such as a forged, misrouted or stale one.</summary>
    internal StepOutcome Inject(Message message, ulong? at = null) => Inject(new Envelope(message, []), at);

    internal StepOutcome Inject(Envelope envelope, ulong? at = null)
    {
        if (!_nodes.TryGetValue(at ?? envelope.Message.To.Value, out ScriptedNode? node) || !node.IsUp)
        {
            return StepOutcome.NotForUs;
        }

        StepOutcome outcome = node.Host!.Receive(envelope, node.Clock.Read(Now));
        _outcomes.Add(outcome);
        Narrator?.Arrived(envelope.Message, outcome);
        Settle(node);
        return outcome;
    }

    /// <summary>Creates a message with the header that <paramref name="from"/> would use now.</summary>
    internal Message Draft(MessageKind kind, ulong from, ulong to, ulong term) =>
        new()
        {
            Kind = kind,
            Cluster = Cluster,
            From = new NodeId(from),
            FromIncarnation = _nodes[from].Disk.Incarnation,
            To = new NodeId(to),
            ToIncarnation = _nodes[to].Disk.Incarnation,
            Term = new Term(term),
        };

    /// <summary>Creates a vote request with the last log entry of <paramref name="from"/>.</summary>
    internal Message VoteRequest(ulong from, ulong to, ulong term) =>
        Draft(MessageKind.RequestVote, from, to, term) with
        {
            Entry = _nodes[from].Last,
            Sequence = 1,
        };

    private bool IsDeliverable(InFlightMessage flight) =>
        !flight.IsHeld && !(_nodes.TryGetValue(flight.To.Value, out ScriptedNode? node) && node.IsPaused);

    private void Post(Envelope envelope)
    {
        Message message = envelope.Message;
        Log.Add(message);
        if (_cuts.Contains((message.From, message.To)))
        {
            return;
        }

        int copies = 1;
        bool isHeld = false;
        foreach (NetworkFaultRule rule in _rules)
        {
            if (rule.Takes(message))
            {
                copies = rule.Holds ? copies : rule.Copies;
                isHeld |= rule.Holds;
            }
        }

        for (int copy = 0; copy < copies; copy++)
        {
            _flights.Add(new InFlightMessage(envelope, Now + Latency, isHeld));
        }
    }

    private bool TryFetchSnapshot(CoreNode host, Instant now)
    {
        if (HoldSnapshots || host.Wanted is not { } wanted || _cuts.Contains((wanted.From, host.Id)))
        {
            return false;
        }

        ScriptedNode source = _nodes[wanted.From.Value];
        if (!source.IsUp)
        {
            return false;
        }

        if (source.Disk.Snapshot is { } image && image.Snapshot.Last == wanted.Snapshot.Last)
        {
            host.ReceiveSnapshot(image, now);
        }
        else
        {
            host.FailSnapshot(now);
        }

        return true;
    }
}
