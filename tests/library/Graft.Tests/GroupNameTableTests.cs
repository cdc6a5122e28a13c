using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Tests the replicated decisions about named groups.</summary>
public sealed class GroupNameTableTests
{
    private static readonly Membership Members = Membership.Of(1, 2, 3);
    private static readonly GroupId FirstId = new((1UL << 52) + (1UL << 32) + 1);

    private readonly SystemState _state = new();

    private GroupRegistry Registry => _state.Groups;

    [Fact]
    public void A_retry_recognizes_its_creation_and_another_request_does_not()
    {
        Assert.Equal(new GroupCreation(GroupCreationOutcome.Created, FirstId), Apply(Creation("Shop")));
        Assert.Equal(new GroupCreation(GroupCreationOutcome.Created, FirstId), Apply(Creation("Shop")));
        Assert.Equal(new GroupCreation(GroupCreationOutcome.NameTaken, FirstId), Apply(Creation("sHOP", request: 2)));
    }

    [Fact]
    public void A_delayed_attempt_does_not_bring_back_a_deleted_name()
    {
        NameCommand creation = Creation("shop");
        Apply(creation);
        Apply(new NameCommand(NameAction.Delete, FirstId));

        Assert.Null(Apply(creation));
        Assert.Empty(Registry.Named);
    }

    [Fact]
    public void A_delayed_attempt_is_also_recognized_in_a_restored_cluster_that_starts_below_its_older_IDs()
    {
        Apply(new NameCommand(NameAction.Delete, Apply(Allocation("old", start: 1 << 30))!.Value.Id));
        NameCommand creation = Allocation("shop", start: 1 << 29);
        Apply(new NameCommand(NameAction.Delete, Apply(creation)!.Value.Id));

        Assert.Null(Apply(creation));
        Assert.Equal(GroupCreationOutcome.Created, Apply(Allocation("shop", start: 1 << 29))?.Outcome);

        NameCommand Allocation(string name, uint start)
        {
            var allocation = new NameAllocation(start, GroupNames.CountMax);
            return Creation(name) with
            {
                Action = NameAction.Allocate,
                Id = Registry.Names.FindLastId(Members.Epoch, allocation),
                Allocation = allocation,
            };
        }
    }

    [Fact]
    public void A_held_name_keeps_its_place_until_it_is_released()
    {
        for (int i = 0; i < 200; i++)
        {
            Create($"db{i}");
        }

        Apply(new NameCommand(NameAction.DeleteAndHold, FirstId));
        Apply(new NameCommand(NameAction.Delete, FirstId));

        Assert.Equal(GroupCreationOutcome.NameHeld, Apply(Creation("db0"))?.Outcome);
        Assert.Equal(GroupCreationOutcome.LimitReached, Apply(Creation("more"))?.Outcome);
        Apply(new NameCommand(NameAction.Release, FirstId));
        Assert.Equal(FirstId.Value + 200, Create("db0").Value);
    }

    [Fact]
    public void A_creation_with_an_allocation_keeps_older_IDs_and_uses_its_own_start_and_limit()
    {
        GroupId old = Create("old");
        NameAllocation allocation = NameAllocation.Of(new ClusterId(5), Epoch.First);
        GroupCreation?[] created =
        [
            .. Enumerable
                .Range(0, 1000)
                .Select(i => Apply(Creation($"db{i}") with { Action = NameAction.Allocate, Allocation = allocation })),
        ];

        Assert.Equal((FirstId, FirstId), (old, Registry.Names.Find("old")?.Id));
        Assert.Equal(
            Enumerable.Range(0, 999).Select(i => FirstId.Value - 1 + allocation.Start + (uint)i),
            created[..^1].Select(static each => each!.Value.Id.Value)
        );
        Assert.Equal(GroupCreationOutcome.LimitReached, created[^1]?.Outcome);
    }

    [Fact]
    public void Clusters_and_recoveries_start_far_from_each_other_and_from_the_IDs_of_release_0_5()
    {
        Epoch[] epochs = [Epoch.First, Epoch.First.Next(1), Epoch.First.Next(2)];
        var random = new SeededRandom(1);
        ClusterId[] clusters = [.. Enumerable.Range(0, 100).Select(_ => new ClusterId(random.NextUInt64()))];

        uint[] starts = [.. clusters.SelectMany(_ => epochs, static (id, epoch) => NameAllocation.Of(id, epoch).Start)];

        Array.Sort(starts);
        Assert.All(starts, static start => Assert.InRange(start, 1u << 28, uint.MaxValue - (1u << 28)));
        Assert.All(starts.Zip(starts[1..]), static pair => Assert.True(pair.Second - pair.First > 1000));
    }

    [Fact]
    public void Tombstones_survive_a_snapshot_and_take_one_range_per_live_group()
    {
        var random = new SeededRandom(1);
        List<GroupId> live = [.. Enumerable.Range(0, 5).Select(i => Create($"db{i}"))];
        int size = Registry.Size;
        for (int i = 0; i < 10_000; i++)
        {
            int slot = (int)(random.NextUInt64() % 5);
            Apply(new NameCommand(NameAction.Delete, live[slot]));
            live[slot] = Create($"db{slot}");
        }

        var restored = new SystemState();
        using var snapshot = new MemoryStream(_state.Encode());
        restored.Restore(snapshot);

        IEnumerable<GroupId> all = Enumerable.Range(0, 10_005).Select(static i => new GroupId(FirstId.Value + (uint)i));
        Assert.Equal(live.Order(), all.Where(id => !restored.Groups.IsDeleted(id)));
        Assert.Equal([7], restored.Groups.Names.Find("DB0")!.Settings.ToArray());
        Assert.InRange(restored.Groups.Size, size, size + (5 * 16));
    }

    [Fact]
    public void Chosen_and_assigned_IDs_never_collide()
    {
        Registry.TryRecord(GroupRegistry.Encode(FirstId, Members), out _, out _);

        GroupId named = Create("shop");

        Assert.NotEqual(FirstId, named);
        Assert.False(Registry.TryRecord(GroupRegistry.Encode(named, Members), out _, out _));
        Assert.False(Registry.TryDelete(GroupRegistry.Encode(named), out _));
        Assert.False(Registry.TryChangeNames(new NameCommand(NameAction.Delete, FirstId).Encode(), 0, out _));
    }

    [Fact]
    public void A_restored_backup_keeps_the_names_of_its_groups_and_holds_none()
    {
        (GroupId kept, GroupId omitted) = (Create("kept"), Create("omitted"));
        Apply(new NameCommand(NameAction.DeleteAndHold, Create("held")));

        Registry.Replace([kept], Membership.Of(9));

        Assert.Equal([kept], Registry.Live);
        Assert.Equal(Membership.Of(9), Assert.Single(Registry.Named).Members);
        Assert.True(Registry.IsDeleted(omitted));
    }

    [Theory]
    [InlineData((byte)NameAction.Create)]
    [InlineData((byte)NameAction.Allocate)]
    public void A_truncated_command_or_an_invalid_name_is_rejected(byte action)
    {
        byte[] command = (Creation("shop") with { Action = (NameAction)action }).Encode();

        Assert.All(Enumerable.Range(0, command.Length), length =>
            Assert.Null(NameCommand.TryRead(command.AsSpan(0, length)))
        );
        Assert.Null(NameCommand.TryRead(Creation("../shop").Encode()));
        Assert.Null(NameCommand.TryRead(new NameCommand(NameAction.Delete, GroupRegistry.First).Encode()));
    }

    private NameCommand Creation(string name, int request = 1) =>
        new(
            NameAction.Create,
            Registry.Names.FindLastId(Members.Epoch, NameAllocation.Legacy),
            new NamedGroup(default, name, new Guid(request, 0, 0, new byte[8]), new byte[] { 7 }) { Members = Members }
        );

    private GroupId Create(string name) => Apply(Creation(name))!.Value.Id;

    private GroupCreation? Apply(NameCommand command)
    {
        Assert.True(Registry.TryChangeNames(command.Encode(), 0, out GroupCreation? creation));
        return creation;
    }
}
