using Graft.Simulation.Core;

namespace Graft.Consensus.Tests;

/// <summary>Invariants of the whole history, checked in every test.</summary>
internal sealed class HistoryChecks
{
    private readonly ClusterInvariants _cluster = new();
    private readonly SortedDictionary<NodeId, StepInvariants> _steps = [];
    private readonly SortedDictionary<NodeId, Term> _spoken = [];
    private readonly SortedDictionary<ulong, LogEntry> _applied = [];

    /// <summary>Called when a node starts. Its term must not be lower than any term it sent before.</summary>
    internal void Started(ScriptedNode node)
    {
        Term spoken = _spoken.GetValueOrDefault(node.Id);
        Assert.True(node.Term >= spoken, $"{node.Id} starts in {node.Term} and has spoken in {spoken}.");
        _steps[node.Id] = new StepInvariants(node.Core);
    }

    /// <summary>Called when a node's disk loses its term, so that the node may start in a lower one.</summary>
    internal void LostTerm(ScriptedNode node) => _spoken.Remove(node.Id);

    /// <summary>SMSAFE: all nodes apply the same entry at a given index.</summary>
    internal void Applied(CoreNode node, LogEntry entry)
    {
        if (!_applied.TryAdd(entry.Id.Index.Value, entry))
        {
            // A witness has no payload to compare.
            LogEntry first = _applied[entry.Id.Index.Value];
            bool isBare = first.Payload == 0 || entry.Payload == 0;
            Assert.True(
                first.Id == entry.Id && (isBare || first.Payload == entry.Payload),
                $"{node.Id} applied {entry} where another node applied {first}."
            );
        }
    }

    /// <summary>
    /// DURABLE, VOTE1: everything that this message promises must survive an immediate crash of its sender.
    /// </summary>
    internal void Sent(ScriptedNode node, in Message message)
    {
        PromiseCheck.Check(message, node.Core, node.Disk);
        _cluster.CheckSent(message);
        if (message.Kind is not (MessageKind.PreVote or MessageKind.PreVoteReply))
        {
            _spoken[node.Id] = message.Term;
        }
    }

    /// <summary>Checks the invariants of the core, of its last step and of the cluster after each input.</summary>
    internal void Check(ScriptedNode node)
    {
        node.Core.CheckInvariants();
        _steps[node.Id].Check(node.Core);
        _cluster.Check(node.Core);
    }
}
