using Graft.Consensus;

namespace Graft;

/// <summary>
/// Preserves the log once a leader contradicts an entry that this node knows to be committed, or turns out to have
/// another history (<see cref="TermHistory"/>).
/// </summary>
/// <remarks>
/// The core rejects the conflicting append, but would install a later snapshot over what may be the last copy of
/// acknowledged writes. So the group ignores all further messages, which also makes the node unready.
/// </remarks>
internal sealed class CommittedLogGuard(
    GroupServices services,
    GroupId group,
    RaftCore core,
    PublishedView view,
    DivergenceMarker marker
)
{
    /// <summary>The description of the conflict, or null if there is none.</summary>
    internal string? Conflict { get; private set; }

    /// <summary>Restores a conflict that was found before a restart. Call before the first message.</summary>
    internal void Load()
    {
        if (marker.Read() is { } commit)
        {
            Publish("A leader", commit);
        }
    }

    /// <summary>Passes a message to the log, unless there has been a conflict.</summary>
    internal void Step(LocalLog log, ReceivedMessage received, Instant now)
    {
        NodeId sender = received.Message.From;
        if (Conflict is not null)
        {
            received.Release();
        }
        else if (log.Step(received, now) == StepOutcome.ContradictsCommitted)
        {
            string warning = marker.Write(core.CommitIndex) is { } failure
                ? $" Don't restart the node, because recording the conflict failed: {failure}"
                : "";
            Publish($"The leader {sender}", core.CommitIndex);
            services.Failure.ReportDivergence(group, Conflict + warning);
        }
    }

    private void Publish(string leader, LogIndex commit)
    {
        Conflict =
            $"{leader} of {group} contradicts entries that {core.Id} has stored, and knows to be committed up to "
            + $"index {commit}. The cluster has lost acknowledged writes, probably because members ran on old copies "
            + $"of their data directories, and either side may have some. {core.Id} keeps its log, and no longer takes "
            + "part in the group. Stop it and save its data directory, then see 'graft help replace-a-machine'.";
        core.IsHistoryConfirmed = false;
        view.SetDivergence(Conflict);
    }
}
