using Graft.Client;
using Graft.Tests;

namespace Graft.Coordination.Tests;

/// <summary>A fixture with three nodes that host the locks and applications that use them, in virtual time.</summary>
internal sealed class LockCluster
{
    private readonly Dictionary<string, GraftCoordination> _nodes = [];
    private readonly List<GraftCoordination> _programs = [];

    private LockCluster(MemoryCluster world)
    {
        World = world;
        world.Others = static (_, group) => GraftCoordination.MachineOf(group);
    }

    internal MemoryCluster World { get; }

    internal TimeSpan Now => World.World.Time.Elapsed;

    /// <summary>The name of the coordination group's leader.</summary>
    internal string Leader => World.Nodes.First(static node => node.Value.Group(CoordinationGroup.Id).IsLeader).Key;

    internal static void Play(Func<LockCluster, Task> story, ulong seed = 1) =>
        MemoryCluster.Play(
            async world =>
            {
                var town = new LockCluster(world);
                await town.StartAsync("a");
                await town.StartAsync("b", "a");
                await town.StartAsync("c", "a");
                foreach (GraftCoordination node in town._nodes.Values)
                {
                    // Once each node has responded, all of them host the group.
                    await node.Caller.WriteAsync(CoordinationMachine.Tick, CancellationToken.None);
                }

                await story(town);
                foreach (GraftCoordination program in town._programs)
                {
                    await program.DisposeAsync();
                }
            },
            seed
        );

    /// <summary>Starts a node and its background work for the cluster's locks.</summary>
    internal async Task StartAsync(string name, params string[] join)
    {
        GraftNode node = await World.StartAsync(name, join);
        _nodes[name] = GraftCoordination.Of(node, World.World.Time);
        _programs.Add(_nodes[name]);
    }

    /// <summary>Opens the locks for an application on a node.</summary>
    internal GraftLocks On(string node, TimeSpan lease = default) => Use(_nodes[node], node, lease);

    /// <summary>Opens the locks for an application outside the cluster.</summary>
    internal GraftLocks From(string host, TimeSpan lease = default) => Use(Connect(host), host, lease);

    /// <summary>Opens the locks for an external application whose responses can be delayed.</summary>
    internal (GraftLocks Locks, LateCaller Caller) Late(string host)
    {
        var caller = new LateCaller(Connect(host).Caller, World.World);
        return (new GraftLocks(caller, World.World.Time, new GraftLockOptions { Holder = host }, logger: null), caller);
    }

    internal Task WaitAsync(double seconds) => World.World.DelayAsync(TimeSpan.FromSeconds(seconds));

    internal void Cut(string host)
    {
        foreach (string node in World.Disks.Keys.Where(node => node != host))
        {
            World.Network.Cut(host, node);
            World.Network.Reset(host, node);
        }
    }

    internal void Heal(string host)
    {
        foreach (string node in World.Disks.Keys.Where(node => node != host))
        {
            World.Network.Heal(host, node);
        }
    }

    private static GraftLocks Use(GraftCoordination program, string holder, TimeSpan lease) =>
        program.OpenLocks(
            new GraftLockOptions { Holder = holder, Lease = lease == default ? TimeSpan.FromSeconds(10) : lease }
        );

    private GraftCoordination Connect(string host)
    {
        var options = new ClientOptions
        {
            Seeds = [MemoryCluster.At("a"), MemoryCluster.At("b"), MemoryCluster.At("c")],
        };
        var seams = new ClientSeams
        {
            Network = World.Network.At(host),
            Time = World.World.Time,
            Seed = (ulong)host.Sum(static letter => letter),
        };
        GraftCoordination program = GraftCoordination.Connect(options, seams);
        _programs.Add(program);
        return program;
    }
}
