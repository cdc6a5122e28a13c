using Graft.Consensus;

namespace Graft.Bench;

/// <summary>
/// A single-threaded cluster of Raft cores with an instantaneous network and disks, to measure the cores with minimal
/// host overhead.
/// </summary>
/// <remarks>
/// The first core is the leader. Each message is stepped into its receiver directly from the sender's
/// <see cref="Ready"/>, and each persist request is acknowledged immediately. Virtual time advances one microsecond per
/// turn, so heartbeats and commit notices have the share of the work that they would have at a million turns per
/// second.
/// </remarks>
internal sealed class MemoryCluster
{
    // The defaults that any host would use: T, T/10 and T/100, where T is the election timeout.
    internal static readonly TimeSpan HeartbeatInterval = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CommitNotice = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Turn = TimeSpan.FromMicroseconds(1);

    // Twice the largest batch size.
    private const int EntriesKept = 8192;

    private readonly RaftCore[] _cores;
    private readonly MemoryLog[] _logs;
    private Instant _now = new(0);

    internal MemoryCluster(int nodes)
    {
        ulong[] ids = new ulong[nodes];
        for (int i = 0; i < nodes; i++)
        {
            ids[i] = (ulong)i + 1;
        }

        Membership membership = Membership.Of(ids);
        _cores = new RaftCore[nodes];
        _logs = new MemoryLog[nodes];
        for (int i = 0; i < nodes; i++)
        {
            var options = new RaftOptions
            {
                Cluster = new ClusterId(1),
                Node = new NodeId(ids[i]),
                Incarnation = new Incarnation(1),
                Seed = ids[i],
            };
            _cores[i] = new RaftCore(options, RestoredState.Founding(membership), _now);
            _logs[i] = new MemoryLog(EntriesKept);
        }

        Elect();
    }

    internal RaftCore Leader => _cores[0];

    internal ReadOnlySpan<RaftCore> Followers => _cores.AsSpan(1);

    /// <summary>The leader's commit index after its last <see cref="Ready"/>.</summary>
    internal LogIndex Committed { get; private set; }

    internal void Advance() => AdvanceBy(Turn);

    internal void AdvanceBy(TimeSpan span) => _now += span;

    /// <summary>Appends at the leader. Nothing is sent until <see cref="RunTurn"/>.</summary>
    internal LogIndex Propose(ReadOnlySpan<int> sizes, byte[] payload)
    {
        Proposal proposal = Leader.Propose(sizes, _now);
        if (!proposal.IsAppended)
        {
            throw new BenchmarkFailedException($"The leader rejected a proposal: {proposal.Refusal}.");
        }

        _logs[0].Append(proposal.First, proposal.Last, payload);
        return proposal.Last.Index;
    }

    /// <summary>
    /// Runs one round from the leader's appends to its commit. All members store and acknowledge the proposed entries.
    /// </summary>
    internal void RunTurn()
    {
        RunLeader();
        for (int i = 1; i < _cores.Length; i++)
        {
            Run(i); // Receives the append and requests persistence.
            Run(i); // Persisted, so the acknowledgement is sent.
        }

        RunLeader();
    }

    /// <summary>Runs the leader alone and discards its messages.</summary>
    internal void RunLeaderUnheard()
    {
        Leader.Tick(_now);
        Leader.TakeReady(_now);
    }

    /// <summary>
    /// Propagates the last commit to every follower, and verifies that all members have stored and committed the whole
    /// log.
    /// </summary>
    /// <exception cref="BenchmarkFailedException">A member hasn't stored and committed the whole log.</exception>
    internal void CheckAllCommitted()
    {
        // Appends may have postponed the first commit notice.
        for (int i = 0; i < 2; i++)
        {
            AdvanceBy(CommitNotice);
            Settle();
        }

        LogIndex last = Leader.Log.Last.Index;
        for (int i = 0; i < _cores.Length; i++)
        {
            RaftCore core = _cores[i];
            if (core.CommitIndex != last || core.DurableIndex != last || core.Log.Last != Leader.Log.Last)
            {
                throw new BenchmarkFailedException(
                    $"Expected {core.Id} to have stored and committed all entries up to {last}, but its last entry "
                        + $"is {core.Log.Last}, "
                        + $"its durable index is {core.DurableIndex} and its commit index is {core.CommitIndex}."
                );
            }

            if (!_logs[i].Agrees(_logs[0], Leader.Log.Last))
            {
                throw new BenchmarkFailedException(
                    $"Expected {core.Id} to have the leader's entry {Leader.Log.Last}, but it has a different entry."
                );
            }
        }
    }

    private void Elect()
    {
        // As after any restart, a bootstrap member ignores pre-votes for one election timeout.
        AdvanceBy(ElectionTimeout);
        Leader.Campaign(_now);
        Settle();
        if (Leader.Role != Role.Leader)
        {
            throw new BenchmarkFailedException(
                $"Expected {Leader.Id} to be the leader after its campaign, but its role is {Leader.Role}."
            );
        }

        CheckAllCommitted();
    }

    private void Settle()
    {
        bool isBusy;
        do
        {
            isBusy = false;
            for (int i = 0; i < _cores.Length; i++)
            {
                isBusy |= Run(i);
            }
        } while (isBusy);
        Committed = Leader.CommitIndex;
    }

    private void RunLeader()
    {
        Run(0);
        Committed = Leader.CommitIndex;
    }

    private bool Run(int position)
    {
        RaftCore core = _cores[position];
        if (core.NextDeadline <= _now)
        {
            core.Tick(_now);
        }

        Ready ready = core.TakeReady(_now);
        foreach (OwnEntry entry in ready.OwnEntries)
        {
            _logs[position].Append(entry.Id, entry.Id, []);
        }

        foreach (ref readonly Message message in ready.Messages)
        {
            int receiver = (int)message.To.Value - 1;
            if (message.Kind == MessageKind.AppendEntries && message.EntryCount > 0)
            {
                _logs[receiver].Receive(message, _logs[position]);
            }

            _cores[receiver].Step(message, _now);
        }

        if (ready.Persist is { } order)
        {
            core.Persisted(order.Receipt, _now);
        }

        return !ready.IsEmpty;
    }
}
