using Graft.Simulation.Nodes;

namespace Graft.Simulation.Tests;

public sealed class SnapshotCheckTests
{
    [Fact]
    public async Task Taking_the_first_element_of_a_hash_set_is_found_with_one_seed()
    {
        string message = await FindAsync(Simulate<HashSet<int>>(static _ => null));

        Assert.StartsWith("Seed 7: command ", message, StringComparison.Ordinal);
        Assert.Contains("use a sorted collection", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task State_that_the_snapshot_lacks_is_found_by_a_read() =>
        Assert.StartsWith(
            "Seed 7: a read after command 1 returned 1 on the state machine that replayed the log, but 0 on",
            await FindAsync(Simulate<SortedSet<int>>(static pool => pool.Commands)),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task A_sorted_set_passes()
    {
        int reads = 0;

        await Simulate<SortedSet<int>>(pool =>
            {
                reads++;
                return pool.Free;
            })
            .VerifySnapshotsAsync(seeds: 5);

        Assert.InRange(reads, 5 * 200 * 2, int.MaxValue);
    }

    private static async Task<string> FindAsync(MachineSimulation simulation) =>
        (
            await Assert.ThrowsAsync<CheckFailedException>(() => simulation.VerifySnapshotsAsync(seeds: 1, from: 7))
        ).Message;

    private static MachineSimulation Simulate<TSet>(Func<Pool<TSet>, object?> read)
        where TSet : ISet<int>, new() =>
        MachineSimulation.Of<Pool<TSet>, int, int>(
            static () => new Pool<TSet>(),
            static random => random.Chance(400) ? 0 : random.Next(1, 100),
            read
        );

    // Zero takes an item, and any other number adds one.
    private sealed class Pool<TSet> : IStateMachine<int, int>
        where TSet : ISet<int>, new()
    {
        internal TSet Free { get; private set; } = new();

        internal int Commands { get; private set; }

        public int Apply(int command, AppliedAt at)
        {
            Commands++;
            int item = command == 0 ? Free.FirstOrDefault() : command;
            _ = command == 0 ? Free.Remove(item) : Free.Add(item);
            return item;
        }

        public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, Free);

        public void Load(Stream snapshot) => Free = JsonSnapshot.Load<TSet>(snapshot);
    }
}
