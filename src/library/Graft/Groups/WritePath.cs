using Graft.Consensus;

namespace Graft;

/// <summary>
/// The components of a group that the <see cref="WriteProposer"/> and the <see cref="EffectsPipeline"/> use.
/// </summary>
internal sealed record WritePath(
    GroupServices Services,
    GroupSettings Settings,
    RaftCore Core,
    SeededRandom Random,
    GroupInbox Inbox,
    LocalLog Log,
    ApplyPipeline Apply,
    Applier Applier,
    Snapshotter Snapshots,
    PoisonEntry Poison,
    GroupMembers Members,
    LeadershipDeferral Deferral,
    WriteIntake Intake,
    BatchWindow Window,
    GroupMeters Meters,
    PublishedView View
)
{
    internal AppendedWrites Appended { get; } =
        new(
            Core,
            Apply,
            Intake,
            Meters,
            () => Services.CacheBytesOf(Settings.Group, RetainedResults.BytesMax),
            retainsAll: Applier.Executing is not null
        );

    internal ProposalValidator Validator => field ??= CreateValidator();

    private ProposalValidator CreateValidator()
    {
        var space = new GroupSpace(this);
        var admission = new SpaceAdmission(Services, Core, space, Appended, Applier);
        var contracts = new MemberContracts(Services, Settings, Core, Apply, Applier, Intake, View);
        return new(Settings.Group, Core, Log, Applier, Poison, Members, space, admission, contracts);
    }
}
