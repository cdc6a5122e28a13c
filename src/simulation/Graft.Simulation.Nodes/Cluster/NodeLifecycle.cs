using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>Creates machines, and starts, stops and kills their processes.</summary>
internal sealed class NodeLifecycle(
    WorldLoop loop,
    SimulatedNetwork network,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    CallTracker calls
)
{
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(20);

    /// <summary>Called before each start of a node, while the disk is as the previous process left it.</summary>
    internal required Action<SimulatedNode> Starting { private get; init; }

    /// <summary>Runs a node in its new process, until the node exits.</summary>
    internal required Func<SimulatedNode, SimulatedProcess, Task> RunNode { private get; init; }

    internal SimulatedNode NewNode(MemberKind kind)
    {
        TimeSpan wallError =
            options.WallErrorMax == TimeSpan.Zero
                ? TimeSpan.Zero
                : streams.Acts.Next(TimeSpan.Zero, options.WallErrorMax);
        var node = new SimulatedNode(
            $"n{cluster.Nodes.Count + 1}",
            new SimulatedDisk(streams.Seeds.Fork()),
            wallError,
            options.DrawDrift(streams.Seeds)
        )
        {
            Kind = kind,

            // If there is a state machine under test, the simulation's own list machine stays in memory.
            Stored = options.IsStateStored && settings.Subject is null ? new StoredState(streams.Seeds.Fork()) : null,
        };
        cluster.Add(node);
        return node;
    }

    internal SimulatedNode Join(MemberKind kind)
    {
        SimulatedNode node = NewNode(kind);
        log.Trace(node.Name, $"is a new node and joins as {node.Kind}");
        Start(node);
        return node;
    }

    internal void Start(SimulatedNode node)
    {
        Starting(node);
        node.StartCount++;
        node.Stored?.Restart();
        node.State = NodeState.Starting;
        var process = new NodeProcess(loop, node, (long)streams.Seeds.NextBelow(1UL << 50))
        {
            LateTurns = phase.IsCalm ? 0 : options.LateTurns,
            LateMax = options.LateMax,
            Gathers = options.Gathers,
        };
        process.Time.WallError = node.WallError;
        node.Process = process;
        log.Trace(node.Name, "starts");
        process.Start(() => RunNode(node, process));
    }

    /// <summary>Ends a node's process, and restarts the node after a delay.</summary>
    internal void End(SimulatedNode node, bool isPowerLost, TimeSpan downFor)
    {
        GoDown(node, isPowerLost);
        int incarnation = node.StartCount;
        loop.Root.Start(async () =>
        {
            await loop.DelayAsync(downFor);
            StartAgain(node, incarnation);
        });
    }

    /// <summary>Kills a node's process, and closes the node's connections and files.</summary>
    internal void GoDown(SimulatedNode node, bool isPowerLost)
    {
        bool isDark = isPowerLost && streams.Faults.Chance(500);
        log.Trace(
            node.Name,
            $"process ends ({(isPowerLost ? "power loss" : "killed")}{(isDark ? ", peers not notified" : "")})"
        );
        KillProcess(node);
        network.Lose(node.Name, isDark);
        if (isPowerLost)
        {
            node.Disk.Crash(CrashMode.Drawn);
            node.Stored?.LosePower();
        }
        else
        {
            node.Disk.Kill();
        }
    }

    internal void StartAgain(SimulatedNode node, int incarnation)
    {
        if (node is { State: NodeState.Down, IsRetired: false } && node.StartCount == incarnation)
        {
            network.Return(node.Name);
            Start(node);
        }
    }

    internal void Restart(SimulatedNode node)
    {
        int incarnation = node.StartCount;
        TimeSpan downFor = streams.Faults.Around(TimeSpan.FromMilliseconds(500));
        node.Process!.Start(() => StopAsync(node, () => loop.Root.Start(async () =>
                {
                    await loop.DelayAsync(downFor);
                    StartAgain(node, incarnation);
                })));
    }

    internal async Task StopAsync(SimulatedNode node, Action then)
    {
        GraftNode stopping = node.Node!;
        node.State = NodeState.Stopping;
        log.Trace(node.Name, "begins a graceful shutdown");
        SimulatedProcess process = node.Process!;
        long paused = process.PausedTicks;
        long begun = loop.Now;
        await stopping.DisposeAsync();
        TimeSpan took = new(loop.Now - begun - (process.PausedTicks - paused));
        loop.Require(took <= StopTime, $"a node must stop within {StopTime.TotalSeconds} s: {node.Name} took {took}");
        log.Trace(node.Name, "has stopped");
        KillProcess(node);
        if (node.Disk.HasDied)
        {
            node.Disk.Kill();
        }

        network.Lose(node.Name, isDark: false);
        then();
    }

    internal void Retire(SimulatedNode node, string reason)
    {
        if (!node.IsRetired)
        {
            log.Trace(node.Name, $"{reason}, and is shut down permanently");
            node.IsRetired = true;
            KillProcess(node);
            network.Lose(node.Name, isDark: false);
        }
    }

    /// <summary>
    /// Marks a node's process as dead, abandons any work in progress and discards the in-memory state.
    /// </summary>
    internal void KillProcess(SimulatedNode node)
    {
        node.Process!.Die();
        calls.DropCalls(node.Process);
        if (node.Tested is { } tested)
        {
            node.Disk.Die();
            tested.Drop();
        }

        node.MarkDown();
    }

    internal void OnTurnEnded(SimulatedProcess process)
    {
        if (
            process is NodeProcess { Node: var node }
            && node.Process == process
            && process.State != ProcessState.Dead
            && node.Disk.HasDied
        )
        {
            log.Trace(node.Name, "died during a disk call");
            End(node, streams.Faults.Chance(700), streams.Faults.Around(TimeSpan.FromSeconds(1)));
        }
        else if (process is { State: not ProcessState.Dead, Escaped: { } escaped })
        {
            loop.Fail($"unhandled {escaped.GetType().Name} in {process.Name}: {escaped.Message}", escaped.ToString());
        }
    }
}
