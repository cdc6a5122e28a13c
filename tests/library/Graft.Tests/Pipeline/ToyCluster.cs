using System.Globalization;
using System.Runtime.CompilerServices;
using Graft.Tests.Machines;

namespace Graft.Tests.Pipeline;

/// <summary>Three complete simulated nodes with a <see cref="ToyExecutingMachine"/> each. Node a leads first.</summary>
/// <remarks>
/// The command <c>slow N</c> occupies the executor for N milliseconds, or until the executor is stopped.
/// </remarks>
internal sealed class ToyCluster
{
    private readonly SortedDictionary<string, ToyExecutingMachine> _machines = new(StringComparer.Ordinal);

    private ToyCluster(MemoryCluster nodes)
    {
        Nodes = nodes;
        nodes.Around = (name, _) => _machines[name] = CreateMachine(name);
        nodes.Configure = (_, options) => options.OnAlarm = Alarms.Add;
    }

    internal MemoryCluster Nodes { get; }

    internal List<GroupAlarm> Alarms { get; } = [];

    /// <summary>Runs at the start of each execution, with the node's name and the command.</summary>
    internal Action<string, string>? OnExecute { get; set; }

    /// <summary>The number of times that work was passed to an executor's thread.</summary>
    internal int WakeUps { get; private set; }

    internal TimeSpan Now => Nodes.World.Time.Elapsed;

    internal string? Leader => Nodes.Nodes.LastOrDefault(static node => node.Value.Group().IsLeader).Key;

    internal ToyExecutingMachine this[string name] => _machines[name];

    internal static void Play(
        Func<ToyCluster, Task> story,
        bool isSwitched = true,
        Action<MemoryCluster>? prepare = null
    ) =>
        MemoryCluster.Play(async nodes =>
        {
            var cluster = new ToyCluster(nodes);
            prepare?.Invoke(nodes);
            await nodes.StartThreeAsync();
            if (isSwitched)
            {
                await cluster.WriteAsync(ToyExecutingMachine.Switch);
                await cluster.UntilAsync(() =>
                    cluster._machines.Keys.All(name => cluster.Status(name).ReplicatesEffects)
                );
                cluster["a"].Executed.Clear();
            }

            await story(cluster);
        });

    internal static WriteOptions Within(int milliseconds) =>
        new() { Timeout = TimeSpan.FromMilliseconds(milliseconds) };

    internal GraftGroup Group(string name = "a") => Nodes.Nodes[name].Group();

    internal GroupActor Actor(string name = "a") => Nodes.Nodes[name].Runtime.Find(GraftNode.DefaultGroup)!;

    internal ExecutionStatus Status(string name = "a") => Actor(name).Execution!;

    internal Task<string> WriteAsync(string command, WriteOptions options = default, string on = "a") =>
        MemoryCluster.WriteAsync(Nodes.Nodes[on], command, options);

    /// <summary>Opens a session, and returns the options for its first write.</summary>
    internal async Task<WriteOptions> OpenSessionAsync(int lifetimeSeconds = 600) =>
        new() { Session = await Group().OpenSessionAsync(TimeSpan.FromSeconds(lifetimeSeconds)), Sequence = 1 };

    internal async Task CloseSessionAsync(WriteOptions session) =>
        await Actor().WriteAsync(WriteForm.CloseSession, default, session, CancellationToken.None);

    internal async Task KeepAliveAsync(WriteOptions session) =>
        await Actor().WriteAsync(WriteForm.KeepAlive, default, session, CancellationToken.None);

    internal async Task FenceAsync(WriteOptions write) =>
        await Group().ResolveAsync(new WriteId(default, write.Session, write.Sequence));

    internal async Task TransferAsync(string from, string to) =>
        await Group(from).TransferLeadershipAsync(Nodes.Nodes[to].Id, TimeSpan.FromSeconds(1), CancellationToken.None);

    internal Task DelayAsync(int milliseconds) => Nodes.World.DelayAsync(TimeSpan.FromMilliseconds(milliseconds));

    internal Task UntilAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        Nodes.World.UntilAsync(condition, what);

    /// <summary>Cuts or heals the links of a node.</summary>
    internal void Isolate(string name, bool isCut = true)
    {
        foreach (string other in _machines.Keys.Where(other => other != name))
        {
            if (isCut)
            {
                Nodes.Network.Cut(name, other);
            }
            else
            {
                Nodes.Network.Heal(name, other);
            }
        }
    }

    /// <summary>Asserts that every running node has exactly these commands, and no staged parts.</summary>
    internal async Task AssertStateAsync(string expected)
    {
        foreach ((string name, GraftNode node) in Nodes.Nodes)
        {
            Assert.Equal(expected, await MemoryCluster.ReadAsync(node));
            Assert.Equal(0, this[name].StagedParts);
        }
    }

    internal static async Task<RejectedException> AssertRejectedAsync(RejectReason reason, Task write)
    {
#pragma warning disable VSTHRD003 // The simulation has one thread.
        RejectedException rejection = await Assert.ThrowsAnyAsync<RejectedException>(() => write);
#pragma warning restore VSTHRD003
        Assert.Equal(reason, rejection.Reason);
        return rejection;
    }

    // The state is not stored, so a restarted node applies the whole log again.
    private ToyExecutingMachine CreateMachine(string name)
    {
        var machine = new ToyExecutingMachine
        {
            BeforeWork = async () =>
            {
                WakeUps++;
                await Task.Yield();
            },
        };
        machine.OnExecute = (command, _) =>
        {
            OnExecute?.Invoke(name, command);
            if (command.StartsWith("slow ", StringComparison.Ordinal))
            {
                Occupy(machine, TimeSpan.FromMilliseconds(int.Parse(command.AsSpan(5), CultureInfo.InvariantCulture)));
            }
        };
        return machine;
    }

    private void Occupy(ToyExecutingMachine machine, TimeSpan time)
    {
        (ToyExecutor executor, TimeSpan end) = (machine.Executor!, Now + time);
        Nodes.World.Block(UntilAsync(() => Now >= end || (executor.IsStopped && !machine.IgnoresStop)));
        if (Now < end)
        {
            throw new OperationCanceledException();
        }
    }
}
