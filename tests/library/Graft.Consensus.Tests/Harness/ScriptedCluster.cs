using Graft.Simulation.Core;

namespace Graft.Consensus.Tests;

/// <summary>
/// A scripted cluster of Raft cores, used by the regression tests of known Raft bugs. Nothing happens unless the test
/// requests it.
/// </summary>
/// <remarks>
/// <para>
/// The cores' seeds are the only source of randomness. Messages wait until they are delivered (<see cref="Deliver()"/>,
/// which takes no time) or until time advances (<see cref="Run"/>). Disk writes complete immediately unless the disk is
/// stalled.
/// </para>
/// <para>After every event, <see cref="HistoryChecks"/> checks each affected core and the whole history.</para>
/// </remarks>
internal sealed partial class ScriptedCluster
{
    /// <summary>The election timeout of every core.</summary>
    internal static readonly TimeSpan T = TimeSpan.FromMilliseconds(500);

    internal static readonly ClusterId Cluster = new(1);

    private readonly SortedDictionary<ulong, ScriptedNode> _nodes = [];
    private readonly Func<ulong, Incarnation, RaftOptions> _options;
    private readonly HistoryChecks _checks = new();
    private readonly SortedDictionary<ulong, ReadResult> _reads = [];
    private ulong _lastRead;

    internal ScriptedCluster(params ulong[] voters)
        : this(Membership.Of(voters)) { }

    internal ScriptedCluster(Membership founding, Func<ulong, Incarnation, RaftOptions>? options = null)
    {
        _options = options ?? Options;
        foreach (Member member in founding.Members)
        {
            AddNode(member.Id.Value, new CoreDisk(founding));
        }
    }

    internal ScriptedNode this[ulong id] => _nodes[id];

    internal IEnumerable<ScriptedNode> Nodes => _nodes.Values;

    internal IEnumerable<ScriptedNode> Up => _nodes.Values.Where(node => node.IsUp);

    /// <summary>The leader of the highest term, or null.</summary>
    internal ScriptedNode? Leader => Up.Where(node => node.Role == Role.Leader).MaxBy(node => node.Term.Value);

    /// <summary>The results of all finished leadership transfers, in order.</summary>
    internal List<TransferResult> Transfers { get; } = [];

    internal static TimeSpan Ms(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    internal static RaftOptions Options(ulong id, Incarnation incarnation) =>
        new()
        {
            Cluster = Cluster,
            Node = new NodeId(id),
            Incarnation = incarnation,
            Seed = id ^ ((ulong)incarnation.Value << 32),
        };

    /// <summary>Starts a single node, bootstrapped with the given initial membership.</summary>
    internal ScriptedNode Found(ulong id, Membership founding) => AddNode(id, new CoreDisk(founding));

    /// <summary>Starts a node with an empty disk and no knowledge of the cluster.</summary>
    internal ScriptedNode Join(ulong id) => AddNode(id, new CoreDisk());

    /// <summary>
    /// Simulates the permanent loss of the disk of <paramref name="id"/>. Its machine comes back as a new node.
    /// </summary>
    internal ScriptedNode Wipe(ulong id, ulong newId)
    {
        _nodes[id].Host = null;
        return Join(newId);
    }

    /// <summary>Simulates a power failure. The first <paramref name="kept"/> pending writes survive.</summary>
    internal void Crash(ulong id, int kept = 0)
    {
        ScriptedNode node = _nodes[id];
        node.Disk.Crash(kept);
        node.Host = null;
        node.IsPaused = false;
        node.IsDiskStalled = false;
    }

    /// <summary>Crashes a node and destroys its log, term and vote. The next start detects the loss.</summary>
    internal void LoseLog(ulong id)
    {
        Crash(id);
        _nodes[id].Disk.LoseLog();
        _checks.LostTerm(_nodes[id]);
    }

    internal void Restart(ulong id)
    {
        ScriptedNode node = _nodes[id];
        Invariant.Check(!node.IsUp);
        node.Host = new CoreNode(node.Disk, incarnation => _options(id, incarnation), node.Clock.Read(Now))
        {
            OnApplied = _checks.Applied,
        };
        _checks.Started(node);
        Narrator?.Started(node);
        Settle(node);
    }

    /// <summary>Makes <paramref name="id"/> the leader by expiring only its election timer.</summary>
    internal void Elect(ulong id)
    {
        ScriptedNode node = _nodes[id];
        for (int attempt = 0; attempt < 8 && node.Role != Role.Leader; attempt++)
        {
            TimeOut(id);
            Deliver();
        }

        Assert.True(node.Role == Role.Leader, node.Core.Status(node.Clock.Read(Now)).Explain());
    }

    /// <summary>
    /// Expires the election timer of <paramref name="id"/> only. The node campaigns if it is allowed to.
    /// </summary>
    internal void TimeOut(ulong id)
    {
        ScriptedNode node = _nodes[id];
        Skip(T * 1.5);
        node.Core.Tick(node.Clock.Read(Now));
        Settle(node);
    }

    /// <summary>Starts an election immediately, as an operator would.</summary>
    internal bool Campaign(ulong id)
    {
        ScriptedNode node = _nodes[id];
        bool stands = node.Core.Campaign(node.Clock.Read(Now));
        Settle(node);
        return stands;
    }

    internal Proposal Propose(ulong id, ulong payload, int bytes = 100)
    {
        ScriptedNode node = _nodes[id];
        Proposal proposal = node.Host!.Propose([payload], bytes, node.Clock.Read(Now));
        Settle(node);
        return proposal;
    }

    /// <summary>Proposes a membership change based on the current configuration of <paramref name="id"/>.</summary>
    internal MembershipProposal Change(ulong id, MembershipChange change)
    {
        ScriptedNode node = _nodes[id];
        MembershipProposal proposal = node.Core.ProposeMembership(
            change,
            node.Core.MembershipIndex,
            node.Clock.Read(Now)
        );
        Settle(node);
        return proposal;
    }

    internal TransferRefusal Transfer(ulong from, ulong to)
    {
        ScriptedNode node = _nodes[from];
        TransferRefusal refusal = node.Core.TransferLeadership(new NodeId(to), T, node.Clock.Read(Now));
        Settle(node);
        return refusal;
    }

    /// <summary>Starts a read. <see cref="ResultOf"/> returns its result.</summary>
    internal ReadId Read(ulong id, ReadLevel level = ReadLevel.Linearizable, TimeSpan? timeout = null)
    {
        ScriptedNode node = _nodes[id];
        var read = new ReadId(++_lastRead);
        node.Core.Read(read, level, timeout ?? T * 4, node.Clock.Read(Now));
        Settle(node);
        return read;
    }

    /// <summary>Returns the result of a read, or null while it is pending.</summary>
    internal ReadResult? ResultOf(ReadId read) => _reads.TryGetValue(read.Value, out ReadResult result) ? result : null;

    /// <summary>
    /// Takes a snapshot of the applied state and compacts the log, keeping <paramref name="trailing"/> entries.
    /// </summary>
    internal bool Snapshot(ulong id, ulong trailing = 0)
    {
        ScriptedNode node = _nodes[id];
        bool taken = node.Host!.TakeSnapshot(trailing, node.Clock.Read(Now));
        Settle(node);
        return taken;
    }

    internal void Stall(ulong id) => _nodes[id].IsDiskStalled = true;

    internal void Resume(ulong id)
    {
        ScriptedNode node = _nodes[id];
        (node.IsDiskStalled, node.IsPaused) = (false, false);
        Settle(node);
    }

    /// <summary>Completes only the pending disk write at <paramref name="position"/>.</summary>
    internal void CompleteWrite(ulong id, int position)
    {
        ScriptedNode node = _nodes[id];
        node.Host!.CompleteWrite(position, node.Clock.Read(Now));
        Settle(node);
    }

    /// <summary>Reports a permanent log write failure to the core.</summary>
    internal void FailDisk(ulong id)
    {
        ScriptedNode node = _nodes[id];
        node.Core.StorageFailed(node.Clock.Read(Now));
        node.IsDiskStalled = true;
        Settle(node);
    }

    /// <summary>Simulates a slow state machine: committed entries are not applied while held.</summary>
    internal void HoldApply(ulong id, bool held)
    {
        _nodes[id].Host!.IsApplyHeld = held;
        Settle(_nodes[id]);
    }

    internal void Pause(ulong id) => _nodes[id].IsPaused = true;

    /// <summary>Processes a core's outputs until it is idle, checking invariants after each step.</summary>
    internal void Settle(ScriptedNode node)
    {
        CoreNode host = node.Host!;
        Instant now = node.Clock.Read(Now);
        bool isBusy = true;
        _checks.Check(node);
        while (isBusy)
        {
            Ready ready = host.Turn(now);
            Narrator?.Turned(node, ready);
            isBusy = TakeOutputs(node, now);
            while (!node.IsDiskStalled && host.Disk.Pending.Count > 0)
            {
                host.CompleteWrite(0, now);
                _checks.Check(node);
                isBusy = true;
            }

            isBusy |= TryFetchSnapshot(host, now);
            _checks.Check(node);
        }

        CheckStored(node);
    }

    private ScriptedNode AddNode(ulong id, CoreDisk disk)
    {
        var node = new ScriptedNode(id, disk, Now);
        _nodes.Add(id, node);
        Restart(id);
        return node;
    }

    private bool TakeOutputs(ScriptedNode node, Instant now)
    {
        CoreNode host = node.Host!;
        bool reports = false;
        foreach (Message message in host.Outbox)
        {
            _checks.Sent(node, message);
            reports |= message.HostClips;
            if (host.TryLoad(message, now, out Envelope envelope))
            {
                Post(envelope);
            }
            else
            {
                reports = true;
            }
        }

        host.Outbox.Clear();
        foreach (ReadResult read in host.EndedReads)
        {
            _reads.Add(read.Id.Value, read);
            Narrator?.Ended(node.Id, read);
        }

        host.EndedReads.Clear();
        foreach (TransferResult transfer in host.EndedTransfers)
        {
            Transfers.Add(transfer);
            Narrator?.Ended(node.Id, transfer);
        }

        host.EndedTransfers.Clear();
        return reports;
    }
}
