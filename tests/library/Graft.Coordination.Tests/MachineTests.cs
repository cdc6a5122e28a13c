using Graft.Consensus;

namespace Graft.Coordination.Tests;

/// <summary>Tests the coordination state machine by calling it as its group does.</summary>
public sealed class MachineTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public async Task Each_entry_gives_a_higher_fencing_number()
    {
        CoordinationMachine machine = CoordinationGroup.NewMachine();

        FencingNumber first = await TickAsync(machine, 5, Noon);
        FencingNumber second = await TickAsync(machine, 6, Noon);

        Assert.True(second > first);
    }

    [Fact]
    public async Task A_cluster_bootstrapped_later_issues_higher_fencing_tokens()
    {
        CoordinationMachine older = CoordinationGroup.NewMachine();
        await TickAsync(older, 1, Noon);
        FencingNumber last = await TickAsync(older, 1_000_000, Noon.AddDays(1));

        FencingNumber first = await TickAsync(CoordinationGroup.NewMachine(), 1, Noon.AddDays(1));

        Assert.True(first > last);
    }

    [Fact]
    public async Task A_snapshot_keeps_the_fencing_numbers_growing()
    {
        CoordinationMachine machine = CoordinationGroup.NewMachine();
        FencingNumber before = await TickAsync(machine, 5, Noon);
        using var snapshot = new MemoryStream();
        using (IStateImage image = await machine.CaptureAsync())
        {
            await image.WriteAsync(snapshot, CancellationToken.None);
        }

        snapshot.Position = 0;
        CoordinationMachine restored = CoordinationGroup.NewMachine();
        await restored.RestoreAsync(snapshot);

        Assert.Equal(before.Value + 2, (await TickAsync(restored, 6, Noon.AddHours(1))).Value);
    }

    [Fact]
    public void An_unknown_command_is_rejected_before_it_enters_the_log() =>
        Assert.Throws<RejectedException>(() => CoordinationGroup.NewMachine().Admit(new byte[] { 99 }));

    [Fact]
    public async Task A_node_stops_at_a_command_of_a_newer_program() =>
        await Assert.ThrowsAsync<UnknownCoordinationCommandException>(async () =>
            await ApplyAsync(CoordinationGroup.NewMachine(), new byte[] { 99 }, 1, Noon)
        );

    private static async Task<FencingNumber> TickAsync(CoordinationMachine machine, ulong index, DateTimeOffset time) =>
        CoordinationMachine.ReadFence((await ApplyAsync(machine, CoordinationMachine.Tick, index, time)).Span);

    private static async Task<ReadOnlyMemory<byte>> ApplyAsync(
        CoordinationMachine machine,
        ReadOnlyMemory<byte> command,
        ulong index,
        DateTimeOffset time
    )
    {
        var batch = new CommandBatch();
        batch.Add(command, new AppliedAt(new LogIndex(index), time, 0));
        await machine.ApplyAsync(batch);
        return batch.AnswerAt(0);
    }
}
