using Graft.Simulation.Core;

namespace Graft.Consensus.Tests;

/// <summary>A lab node: a disk that survives crashes, a clock and, while the node is up, a hosted core.</summary>
internal sealed class ScriptedNode
{
    internal ScriptedNode(ulong id, CoreDisk disk, Instant now)
    {
        Clock.Set(now, now);
        Id = new NodeId(id);
        Disk = disk;
    }

    internal NodeId Id { get; }

    internal CoreDisk Disk { get; }

    internal ScriptedClock Clock { get; } = new();

    /// <summary>Null while the node is down.</summary>
    internal CoreNode? Host { get; set; }

    internal bool IsUp => Host is not null;

    /// <summary>
    /// Whether the process is suspended. It neither ticks nor receives, and messages to it stay queued.
    /// </summary>
    internal bool IsPaused { get; set; }

    /// <summary>Whether the disk accepts writes without completing them.</summary>
    internal bool IsDiskStalled { get; set; }

    internal RaftCore Core => Host!.Core;

    internal Role Role => Core.Role;

    internal Term Term => Core.Term;

    internal NodeId? VotedFor => Core.VotedFor;

    internal NodeId? Leader => Core.Leader;

    internal LogIndex Commit => Core.CommitIndex;

    internal EntryId Last => Core.Log.Last;

    internal Membership Membership => Core.Membership;

    internal StateImage State => Host!.State;

    /// <summary>The payload in memory at <paramref name="index"/>, or null.</summary>
    internal ulong? Payload(ulong index) => Host!.Find(new LogIndex(index))?.Payload;
}
