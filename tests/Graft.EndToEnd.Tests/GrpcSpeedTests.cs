using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using Graft.Client;
using Graft.Grpc;
using Graft.Network;

namespace Graft.EndToEnd.Tests;

/// <summary>Compares the throughput of gRPC and the native client. Uses the whole machine.</summary>
public sealed class GrpcSpeedTests(ITestOutputHelper output)
{
    private const int Callers = 64;
    private const int Rounds = 3;

    private static readonly byte[] Command = """{"word":"raft"}"""u8.ToArray();

    private static CancellationToken Bound => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Write_throughput_with_64_callers_is_measured_for_both_clients()
    {
        await using WordNodes nodes = await WordNodes.StartAsync(Bound);
        var options = new GraftGrpcClientOptions { Addresses = { nodes.Served[0] } };
        using var grpc = new GraftGrpcClient(options);
        ImmutableArray<NodeAddress> seeds = [.. nodes.Addresses.Select(NodeAddress.Parse)];
        await using var native = new GraftClient(new ClientOptions { Seeds = seeds });

        for (int round = 0; round <= Rounds; round++)
        {
            double byGrpc = await MeasureAsync(async () => await grpc.WriteAsync(Command, cancellation: Bound));
            double natively = await MeasureAsync(async () => await native.WriteAsync(Command, cancellation: Bound));

            // The first round is a JIT warm-up.
            string line = string.Create(
                CultureInfo.InvariantCulture,
                $"{byGrpc:0} writes/s by gRPC, {natively:0} by the native client"
            );
            output.WriteLine(round == 0 ? $"{line} (not counted)" : line);
            Assert.True(byGrpc > 0 && natively > 0);
        }
    }

    private static async Task<double> MeasureAsync(Func<Task> write)
    {
        long writes = 0;
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(
            Enumerable
                .Range(0, Callers)
                .Select(async _ =>
                {
                    while (Stopwatch.GetElapsedTime(began) < TimeSpan.FromSeconds(4))
                    {
                        await write();
                        Interlocked.Increment(ref writes);
                    }
                })
        );
        return writes / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
