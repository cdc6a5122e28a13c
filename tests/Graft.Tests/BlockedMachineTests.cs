using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Tests;

/// <summary>Tests groups whose appliers share a thread, which requires real threads and the machine's clock.</summary>
public sealed class BlockedMachineTests
{
    private const int Groups = 8;

    [Fact]
    public async Task A_blocked_state_machine_does_not_stall_the_groups_that_committed_with_it()
    {
        using CancellationTokenSource limit = HangLimit.Start();
        using var others = new CountdownEvent(Groups - 1);
        int begun = 0;
        var address = new NodeAddress("a", 4001);
        var seams = new NodeSeams
        {
            Disk = new MemoryDisk(),
            Time = SuspendAwareTime.Instance,
            Seed = 1,
            Network = new MemoryNetwork().At(address.Host),
        };
        var options = new NodeOptions
        {
            Listen = address,
            Found = true,
            ForceNew = true,
            SegmentBytes = 1 << 20,
            CommandBytesMax = 8 << 10,
            DefaultTimeout = HangLimit.Duration,
        };
        for (ulong id = 2; id <= Groups; id++)
        {
            options.Groups.Add(new GroupId(id));
        }

        await using GraftNode node = await GraftNode.StartAsync(options, seams, _ => new Machine(Apply), limit.Token);
        GraftGroup[] groups = [node.Group(), .. options.Groups.Select(node.Group)];
        await Task.WhenAll(groups.Select(WriteAsync));

        // The first state machine to apply its second command blocks until the callers of all other groups are done.
        await foreach (Task write in Task.WhenEach(await Task.Run(WriteTogether, limit.Token)))
        {
            await write;
            if (!others.IsSet)
            {
                others.Signal();
            }
        }

        Assert.Equal(2 * Groups, begun);

        Task WriteAsync(GraftGroup group) => group.WriteAsync(new byte[1], default, limit.Token).AsTask();

        Task[] WriteTogether()
        {
            using (InlineWork.Gather())
            {
                return [.. groups.Select(WriteAsync)];
            }
        }

        void Apply()
        {
            if (Interlocked.Increment(ref begun) == Groups + 1)
            {
                others.Wait(limit.Token);
            }
        }
    }

    private sealed class Machine(Action apply) : IStateMachine
    {
        public ValueTask ApplyAsync(CommandBatch batch)
        {
            apply();
            return default;
        }

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            default;

        public ValueTask<IStateImage> CaptureAsync() => new NoStateMachine().CaptureAsync();

        public ValueTask RestoreAsync(Stream image) => default;
    }
}
