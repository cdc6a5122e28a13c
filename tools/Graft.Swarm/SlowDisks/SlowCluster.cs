using System.Globalization;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>Starts, kills and calls the nodes of one seed of the slow layer.</summary>
internal sealed class SlowCluster : IDisposable
{
    private readonly WorldMeters _meters = new();
    private readonly Action<string>? _trace;

    internal SlowCluster(ulong seed, Action<string>? trace)
    {
        (Random, _trace) = (new SeededRandom(seed), trace);
        Loop = new WorldLoop(Random.Fork()) { TurnEnded = FailIfEscaped };
        var links = new SimulatedNetworkOptions
        {
            LatencyMax = TimeSpan.FromMilliseconds(Random.Next(1, 10)),
            SlowPerMille = 0,
            SlowMax = TimeSpan.Zero,
            SplitPerMille = 0,
        };
        Network = new SimulatedNetwork(Loop, Random.Fork(), links);
        for (int i = 1; i <= (seed % 3 == 0 ? 5 : 3); i++)
        {
            var disk = new SimulatedDisk(Random.Fork());
            Nodes.Add(new SlowNode($"m{i}", disk, new DiskSpeed(Loop, disk, Random.Fork())));
        }
    }

    internal SeededRandom Random { get; }

    internal WorldLoop Loop { get; }

    internal SimulatedNetwork Network { get; }

    internal List<SlowNode> Nodes { get; } = [];

    /// <summary>How often each event has occurred.</summary>
    internal Dictionary<string, long> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>The leader of the newest term or, if there is no leader, any running node.</summary>
    internal SlowNode Leader => Nodes.MaxBy(static node => (node.View?.Role == Role.Leader, node.View?.Term.Value))!;

    public void Dispose() => _meters.Dispose();

    /// <summary>Makes a call in a node's process. An error fails the seed.</summary>
    internal static Task<T> CallAsync<T>(SlowNode node, Func<GraftGroup, Task<T>> call)
    {
        var result = new TaskCompletionSource<T>();
        node.Process!.Start(async () => result.SetResult(await call(node.Running!.Group())));
        return result.Task;
    }

    internal void Run(Func<Task> story)
    {
        var ended = new TaskCompletionSource();
        Nodes.ForEach(Start);
        Loop.Root.Start(async () =>
        {
            await story();
            ended.SetResult();
        });
        Loop.RunUntil(ended.Task, TimeSpan.FromMinutes(30));
    }

    /// <summary>Draws a running node other than the leader and the given one.</summary>
    internal SlowNode DrawFollower(SlowNode? except = null)
    {
        List<SlowNode> followers = Nodes.FindAll(node => node.Running is not null && node != Leader && node != except);
        return followers[Random.Next(0, followers.Count - 1)];
    }

    internal void Record(string name, string details)
    {
        Counts[name] = Counts.GetValueOrDefault(name) + 1;
        Trace(name, details);
    }

    /// <summary>Fails the seed unless a condition comes true in time.</summary>
    internal async Task ExpectAsync(Func<bool> condition, int seconds, string rule)
    {
        TimeSpan deadline = Loop.Elapsed + TimeSpan.FromSeconds(seconds);
        while (!condition())
        {
            Loop.Require(Loop.Elapsed < deadline, $"{rule} within {seconds} s");
            await Loop.DelayAsync(TimeSpan.FromMilliseconds(50));
        }
    }

    internal void Start(SlowNode node)
    {
        var process = new SimulatedProcess(Loop, node.Name, origin: 0);
        var options = new NodeOptions
        {
            Listen = node.Address,
            ForceNew = true,
            SegmentBytes = 64 << 10,
            LogCacheBytes = 64 << 10,
            CommandBytesMax = 4 << 10,
            Logger = new MarkLogger(static _ => { }, _trace is null ? null : line => Trace(node.Name, line)),
        };
        Nodes.ForEach(peer => options.Peers.Add(peer.Address));
        var seams = new NodeSeams
        {
            Disk = node.Disk,
            FlushTime = node.Speed.NextFlushTime,
            ReadTime = node.Speed.NextReadTime,
            Context = process,
            Time = process.Time,
            Network = Network.At(node.Name),
            Seed = Random.NextUInt64(),
            Meters = _meters,
        };
        node.Process = process;
        Network.Return(node.Name);
        process.Start(async () =>
        {
            var machine = new ReadingMachine(node.Speed, process.Time);
            node.Running = await GraftNode.StartAsync(options, seams, _ => machine, CancellationToken.None);
            process.Escaped = await node.Running.Failed;
        });
    }

    internal void Kill(SlowNode node)
    {
        Record("kills", node.Name);
        node.Process!.Die();
        (node.Process, node.Running) = (null, null);
        Network.Lose(node.Name, isDark: false);
        node.Disk.Crash(CrashMode.Drawn);
    }

    private void FailIfEscaped(SimulatedProcess process)
    {
        if (process.Escaped is { } escaped)
        {
            Loop.Fail($"{process.Name} failed: {escaped.Message}", escaped.ToString());
        }
    }

    private void Trace(string source, string text) =>
        _trace?.Invoke(
            string.Create(CultureInfo.InvariantCulture, $"{Loop.Elapsed.TotalSeconds, 8:0.000} {source}: {text}")
        );
}
