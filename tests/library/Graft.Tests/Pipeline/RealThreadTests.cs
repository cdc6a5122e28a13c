using Graft.Network;
using Graft.Storage;
using Graft.Testing;
using Graft.Tests.Machines;

namespace Graft.Tests.Pipeline;

/// <summary>Tests the hand-offs between callers, the group's turns and the executor on real threads.</summary>
public sealed class RealThreadTests
{
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(64)]
    public async Task Concurrent_writes_take_effect_once_and_receive_their_own_results(int callers)
    {
        using CancellationTokenSource limit = HangLimit.Start();
        var machine = new ToyExecutingMachine { BeforeWork = static async () => await Task.Yield() };
        var address = new NodeAddress("a", 4001);
        var seams = new NodeSeams
        {
            Disk = new MemoryDisk(),
            Time = TimeProvider.System,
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
        await using GraftNode node = await GraftNode.StartAsync(options, seams, _ => machine, limit.Token);
        var patient = new WriteOptions { Timeout = HangLimit.Duration };
        await MemoryCluster.WriteAsync(node, ToyExecutingMachine.Switch, patient);
        int writes = TestTier.Size(640, 6400) / callers;

        string[][] results = await Task.WhenAll(Enumerable.Range(0, callers).Select(WriteAllAsync));

        string[] state = (await MemoryCluster.ReadAsync(node)).Split(',');
        Assert.Equal(callers * writes, state.Length);
        Assert.Equal(
            state.Select(static (command, i) => $"{i + 1}:{command}").Order(StringComparer.Ordinal),
            results.SelectMany(static each => each).Order(StringComparer.Ordinal)
        );

        async Task<string[]> WriteAllAsync(int caller)
        {
            string[] own = new string[writes];
            for (int i = 0; i < writes; i++)
            {
                // Now and then a transfer of parts, which replaces the executor.
                string command = ((caller * writes) + i) % 200 == 199 ? "large 200000" : $"{caller}.{i}";
                own[i] = await MemoryCluster.WriteAsync(node, command, patient);
                Assert.EndsWith($":{command}", own[i], StringComparison.Ordinal);
            }

            return own;
        }
    }
}
