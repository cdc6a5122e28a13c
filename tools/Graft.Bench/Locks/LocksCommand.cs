using System.Diagnostics;
using Graft.Coordination;
using Graft.Network;

namespace Graft.Bench.Locks;

/// <summary>
/// <c>./bench locks</c>: measures lock throughput, and how long it takes to acquire a lock whose holder has crashed.
/// </summary>
internal static class LocksCommand
{
    private const string Usage = """
        usage: ./bench locks

        Starts three nodes in this process, with a real disk and loopback ports. Measures for 3 s each how fast locks
        are acquired and released by 1 caller, by 64 callers with separate locks, and by 64 callers that contend for
        one lock. Then simulates the crash of a lock holder and measures how long the next caller waits for the lock.
        """;

    private static readonly TimeSpan Length = TimeSpan.FromSeconds(3);

    internal static async Task<int> RunAsync(ReadOnlyMemory<string> args)
    {
        if (!args.IsEmpty)
        {
            await Console.Error.WriteLineAsync(Usage);
            return args.Span[0] is "--help" or "-h" ? BenchCommand.Success : BenchCommand.BadArguments;
        }

        string root = Path.Join(Path.GetTempPath(), $"graft-locks-{Environment.ProcessId}");
        List<GraftNode> nodes = [];
        try
        {
            for (int i = 0; i < 3; i++)
            {
                nodes.Add(await StartAsync(Path.Join(root, $"node{i}"), nodes.FirstOrDefault()));
            }

            await using GraftCoordination member = GraftCoordination.Of(nodes[0]);
            await using GraftLocks inside = member.OpenLocks();
            await using GraftCoordination outside = Connect(nodes);
            await using GraftLocks program = outside.OpenLocks();
            foreach ((string name, GraftLocks locks) in new[] { ("on a node", inside), ("on a client", program) })
            {
                await MeasureAsync($"1 caller {name}", locks, 1, isShared: false);
                await MeasureAsync($"64 callers {name}, separate locks", locks, 64, isShared: false);
                await MeasureAsync($"64 callers {name}, one shared lock", locks, 64, isShared: true);
            }

            await MeasureDeathAsync(nodes, inside);
            return BenchCommand.Success;
        }
        finally
        {
            foreach (GraftNode node in nodes)
            {
                await node.DisposeAsync();
            }

            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task<GraftNode> StartAsync(string directory, GraftNode? first)
    {
        var options = new NodeOptions
        {
            DataDirectory = directory,
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = first is null,
        };
        if (first is not null)
        {
            options.Join.Add(first.Address);
        }

        return await GraftNode.StartAsync(options, static group => GraftCoordination.MachineOf(group) ?? new NoState());
    }

    private static GraftCoordination Connect(List<GraftNode> nodes) =>
        GraftCoordination.Connect([.. nodes.Select(static node => node.Address.ToString())]);

    private static async Task MeasureAsync(string what, GraftLocks locks, int callers, bool isShared)
    {
        await (await locks.AcquireAsync("warm")).DisposeAsync();
        long began = Stopwatch.GetTimestamp();
        int[] counts = await Task.WhenAll(
            Enumerable.Range(0, callers).Select(caller => Task.Run(() => CountAsync(caller)))
        );
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        Console.WriteLine($"{what}: {counts.Sum() / seconds:N0} locks acquired and released per second");

        async Task<int> CountAsync(int caller)
        {
            int count = 0;
            while (Stopwatch.GetElapsedTime(began) < Length)
            {
                await (await locks.AcquireAsync(isShared ? "shared" : $"own-{caller}")).DisposeAsync();
                count++;
            }

            return count;
        }
    }

    private static async Task MeasureDeathAsync(List<GraftNode> nodes, GraftLocks next)
    {
        GraftCoordination dying = Connect(nodes);
        GraftLocks program = dying.OpenLocks();
        await program.AcquireAsync("orphan");
        Task<GraftLock> waiting = next.AcquireAsync("orphan");
        await Task.Delay(Length);

        // Simulate a crash: close the connections without releasing the lock.
        await dying.DisposeAsync();
        long died = Stopwatch.GetTimestamp();
        await waiting;
        double seconds = Stopwatch.GetElapsedTime(died).TotalSeconds;
        Console.WriteLine($"lock of a crashed holder: acquired by the next caller after {seconds:0.0} s");
    }

    /// <summary>An empty state machine for the nodes' default group, which is never written to.</summary>
    private sealed class NoState : IStateMachine
    {
        public ValueTask ApplyAsync(CommandBatch batch) => default;

        public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
            default;

        public ValueTask<IStateImage> CaptureAsync() => throw new NotSupportedException();

        public ValueTask RestoreAsync(Stream image) => default;
    }
}
