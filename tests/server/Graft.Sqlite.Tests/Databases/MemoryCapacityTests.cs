using Graft.Consensus;
using Graft.Network;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

public sealed class MemoryCapacityTests
{
    [Theory]
    [InlineData(512, 200)]
    [InlineData(2048, 1000)]
    public async Task A_budget_holds_the_documented_number_of_databases(long mebibytes, int databases)
    {
        var capacity = new MemoryCapacity(mebibytes << 20, new VirtualTime(), static () =>
            Task.FromResult<MemberReport[]>([])
        );

        Assert.Null(await capacity.FindProblemAsync(databases));
        Assert.Contains(
            $"this node ({mebibytes} MiB) holds only {databases} named databases. "
                + $"Raise --memory to at least {mebibytes + 2}MiB",
            await capacity.FindProblemAsync(databases + 1),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task The_smallest_member_counts_while_it_is_down_and_until_its_budget_is_raised()
    {
        long? budget = 512 << 20;
        var capacity = new MemoryCapacity(own: null, new VirtualTime(), () =>
        {
            NodeVitals? vitals = budget is null ? null : MachineRules.MemoryBudget.Set(new NodeVitals(), budget);
            return Task.FromResult<MemberReport[]>([new(new NodeId(7), null, vitals, null)]);
        });

        Assert.Contains("member", await capacity.FindProblemAsync(201), StringComparison.Ordinal);
        budget = null;
        Assert.NotNull(await capacity.FindProblemAsync(201));
        budget = 1 << 30;
        Assert.Null(await capacity.FindProblemAsync(201));
    }

    [Theory]
    [InlineData(72, true)]
    [InlineData(82, false)]
    public void Entries_are_accepted_beyond_the_limit_of_requests_until_the_heap_is_full(long percent, bool fits)
    {
        var heap = new HeapLimit(100 << 20, _ => percent << 20, new VirtualTime());
        var entries = new EntryMemory(1 << 20, static () => { }) { HeapHasRoom = heap.HasRoomForEntries };

        Assert.False(heap.HasRoomFor(4 << 20));
        Assert.Equal(fits, !entries.IsExhausted);
    }

    [Fact]
    public void The_queries_of_one_database_leave_room_for_those_of_another()
    {
        var node = new SqliteMemory(new MemoryShares(MemoryShares.TotalMin));
        (SqliteMemory shop, SqliteMemory blog) = (node.ForDatabase(), node.ForDatabase());
        long taken = 0;
        while (shop.TryCharge(1 << 20, own: 0, isWrite: false))
        {
            taken += 1 << 20;
        }

        Assert.True(blog.TryCharge(1 << 20, own: 0, isWrite: false));
        shop.Charge(-taken);
        Assert.Equal(1 << 20, node.Used);
    }
}
