using Graft.Consensus;

namespace Graft;

/// <summary>Decides whether a leader may append a write now.</summary>
internal sealed class ProposalValidator(
    GroupId group,
    RaftCore core,
    LocalLog log,
    Applier applier,
    PoisonEntry poison,
    GroupMembers members,
    GroupSpace space,
    SpaceAdmission admission,
    MemberContracts contracts
)
{
    internal GroupSpace Space => space;

    internal SpaceAdmission Admission => admission;

    internal MemberContracts Contracts => contracts;

    /// <summary>Returns the rejection, or null if the write may be appended.</summary>
    internal RejectedException? Validate(PendingWrite write, Instant now) =>
        FindRejection(write, now) ?? contracts.Validate(write, now);

    private RejectedException? FindRejection(PendingWrite write, Instant now) =>
        write.Form == WriteForm.SkipEntry && poison.ValidateSkip(write.Command.Span) is { } reason
            ? new RejectedException(RejectReason.SkipRefused, reason)
        : ListsOutdatedMembers(write)
            ? new RejectedException(
                RejectReason.MembersRefused,
                $"The members of {group} changed after they were listed for the new group. Retry the request."
            )
        : write.Form == VersionCommand.Form
        && !members.IsSettledAt(VersionCommand.TryRead(write.Command.Span)?.Configuration ?? default)
            ? new RejectedException(
                RejectReason.MembersRefused,
                $"The members of {group} changed after they reported their versions."
            )
        : !HasDiskSpaceFor(write) ? RejectForSpace(now)
        : null;

    /// <summary>Returns the rejection if a write would be appended without the first write of its pair.</summary>
    /// <param name="write">The write.</param>
    /// <param name="proposed">The earlier writes of the proposal, which is appended as a whole or not at all.</param>
    internal RejectedException? ValidatePair(PendingWrite write, List<PendingWrite> proposed) =>
        write.Options is { IsSecond: true, Pair: { } pair } && pair.Term != core.Term && !Contains(proposed, pair)
            ? new RejectedException(RejectReason.Superseded, "The command that must precede this one was rejected.")
            : null;

    /// <summary>Returns the rejection if the log accepts no entries at all; otherwise null.</summary>
    internal RejectedException? ValidateLogSpace() => log.LacksSpace ? CreateDiskFullError() : null;

    private static bool Contains(List<PendingWrite> writes, WritePair pair) =>
        writes.Exists(each => each.Options.Pair == pair);

    private bool ListsOutdatedMembers(PendingWrite write) =>
        write.Form switch
        {
            WriteForm.CreateGroup => !members.ArePresent(write.Command),
            NameCommand.Form => NameCommand.TryRead(write.Command.Span) is { Group: { } named }
                && !members.ArePresent(GroupRegistry.Encode(default, named.Members)),
            _ => false,
        };

    private RejectedException RejectForSpace(Instant now)
    {
        space.Demand(DiskPressure.Urgent, now);
        return CreateDiskFullError();
    }

    private RejectedException CreateDiskFullError() =>
        new(
            RejectReason.DiskFull,
            $"The disk of {core.Id}, the leader of {(space.DatabaseName is { } name ? $"database {name}" : group)}, is "
                + "full. Reads still work, as do commands that free space, such as deletions. Free disk space to "
                + "resume all writes."
                + space.ExplainUsage()
        )
        {
            // Once a snapshot fits, the node can free the log's space by itself.
            ExcessBytes = Math.Max(0, -space.Budget.AvailableBytes),
        };

    // On a full disk, still allow commands that free space, and the other entries that they need. The log's space
    // reserve covers them until the log itself rejects a write.
    private bool HasDiskSpaceFor(PendingWrite write) =>
        !log.LacksSpace
        && write.Form switch
        {
            WriteForm.Command => applier.HasRoomFor(write.Command, log.IsDiskFull),
            WriteForm.OpenSession or WriteForm.CloseSession or WriteForm.KeepAlive => true,
            WriteForm.Fence or WriteForm.SkipEntry or WriteForm.DeleteGroup => true,
            ContractCommand.LeaderForm => true,
            NameCommand.Form when NameCommand.TryRead(write.Command.Span) is { Group: null } => true,
            _ => !log.IsDiskFull,
        };
}
