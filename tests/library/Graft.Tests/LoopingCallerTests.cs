using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Graft.Testing;

namespace Graft.Tests;

/// <summary>Tests callers that write in a loop, on real threads and the machine's clock.</summary>
public sealed class LoopingCallerTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(16)]
    public async Task Every_write_completes_once_although_callers_block_on_their_own_writes(int callers)
    {
        using CancellationTokenSource limit = HangLimit.Start();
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
        };
        await using GraftNode node = await GraftNode.StartAsync(
            options,
            seams,
            static _ => new CountingMachine(),
            limit.Token
        );
        var patient = new WriteOptions { Timeout = HangLimit.Duration };

        LogIndex[][] indexes = await Task.WhenAll(
            Enumerable.Range(0, callers).Select(caller => Task.Run(() => WriteAllAsync(caller), limit.Token))
        );

        Assert.All(indexes, static own => Assert.Equal(own.Order(), own));
        Assert.Equal(callers * 200, indexes.SelectMany(static own => own).Distinct().Count());

        async Task<LogIndex[]> WriteAllAsync(int caller)
        {
            var own = new LogIndex[200];
            for (int i = 0; i < own.Length; i++)
            {
                ValueTask<WriteResult> write = node.Group().WriteAsync(new byte[1], patient, CancellationToken.None);
                own[i] = (caller == 0 && i % 20 == 19 ? Block(write.AsTask()) : await write).Index;
            }

            return own;
        }
    }

#pragma warning disable VSTHRD002 // Blocking is what the test is about.
    private static WriteResult Block(Task<WriteResult> write) => write.GetAwaiter().GetResult();
#pragma warning restore VSTHRD002
}
