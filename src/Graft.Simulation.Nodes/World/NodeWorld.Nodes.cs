using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary><content>Starting and stopping machines, and the errors that a node may exit with.</content></summary>
public sealed partial class NodeWorld
{
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan JoinTime = TimeSpan.FromSeconds(15);

    private async Task BootstrapAsync()
    {
        for (int i = 1; i <= _options.Nodes; i++)
        {
            SimulatedNode node = NewNode(MemberKind.Voter);
            Start(node);
            await UntilAsync(() => node.Running is not null, $"{node.Name} must start");
        }

        await UntilAsync(HasLeader, "all nodes must follow one leader");
        foreach (ReadOnlyMemory<byte> command in _settings.Subject?.Opening ?? [])
        {
            // Leadership may have changed since the last command.
            await UntilAsync(HasLeader, "all nodes must follow one leader");
            await WriteAtLeaderAsync(command);
        }
    }

    private async Task WriteAtLeaderAsync(ReadOnlyMemory<byte> command)
    {
        SimulatedNode leader = _nodes.Find(static node => node.Running!.Group().IsElected)!;
        var timeout = TimeSpan.FromSeconds(10);
        long before = _history.Acknowledged;
        leader.Process!.Start(() =>
            WriteAsync(
                leader.Process,
                timeout,
                async name =>
                    await leader
                        .Running!.Group()
                        .WriteAsync(
                            Subject.Name(name, command),
                            new WriteOptions { Timeout = timeout },
                            CancellationToken.None
                        ),
                null,
                _acts
            )
        );
        await UntilAsync(() => _history.Acknowledged > before, "a setup command must be acknowledged");
    }

    private SimulatedNode NewNode(MemberKind kind)
    {
        TimeSpan wallError =
            _options.WallErrorMax == TimeSpan.Zero ? TimeSpan.Zero : _acts.Next(TimeSpan.Zero, _options.WallErrorMax);
        var node = new SimulatedNode($"n{_nodes.Count + 1}", new SimulatedDisk(_seeds.Fork()), wallError, DrawDrift())
        {
            Kind = kind,

            // If there is a state machine under test, the simulation's own list machine stays in memory.
            Stored = _options.IsStateStored && _settings.Subject is null ? new StoredState(_seeds.Fork()) : null,
        };
        _nodes.Add(node);
        return node;
    }

    private void Start(SimulatedNode node)
    {
        CheckMembers(node);
        node.StartCount++;
        node.Stored?.Restart();
        node.State = NodeState.Starting;
        var process = new NodeProcess(_loop, node, (long)_seeds.NextBelow(1UL << 50))
        {
            LateTurns = _isCalm ? 0 : _options.LateTurns,
            LateMax = _options.LateMax,
            Gathers = _options.Gathers,
        };
        process.Time.WallError = node.WallError;
        node.Process = process;
        Trace(node.Name, "starts");
        process.Start(() => StartAsync(node, process));
    }

    private async Task StartAsync(SimulatedNode node, SimulatedProcess process)
    {
        if (node.Id is null && (node != _nodes[0] || node.StartCount > 1))
        {
            UpdateJoinAddresses(node);
        }

        bool isBootstrapNode = node.Join.Count == 0;
        var options = new NodeOptions
        {
            Listen = node.Address,
            Found = isBootstrapNode,
            ForceNew = true,
            ElectionTimeout = _options.ElectionTimeout,
            LeaderPriority = _options.Rollouts.PriorityOf(node),
            LeaderPriorityDelay = PriorityDelay,
            LeaderPriorityPause = PriorityPause,
            SegmentBytes = _options.SegmentBytes,
            LogCacheBytes = _options.LogCacheBytes,
            CommandBytesMax = _options.CommandBytesMax,
            SnapshotLogBytes = _options.SnapshotLogBytes,
            TrailingEntries = _options.TrailingEntries,
            CompareInterval = _options.CompareInterval,
            ReceivedBytesMax = _options.ReceivedBytesMax,
            JoinAs = node.Kind,
            JoinTimeout = node.Kind == MemberKind.Witness ? JoinTime : _options.JoinTimeout,
            Logger = new MarkLogger(Mark, _settings.Trace is null ? null : line => Trace(process.Name, line)),
            OnAlarm = alarm => OnAlarm(node, alarm),
        };
        node.Join.ForEach(options.Join.Add);

        var seams = new NodeSeams
        {
            Disk = node.Disk,
            Time = process.Time,
            Seed = _seeds.NextUInt64(),
            Network = _network.At(node.Name),
            Context = process,
            Meters = _meters,
            FlushTime = () => DrawFlushTime(node),
            DiskCalls = () => node.Disk.CallCount,
        };
        _settings.BeforeStart?.Invoke(node.Disk);
        ListMachine machine = CreateMachine(node, process);
        machine.SupportedVersion = _options.Rollouts.Upgrade(
            node,
            isFounder: node.StartCount == 1 && _nodes.IndexOf(node) < _options.Nodes
        );
        node.Machine = machine;
        IStateMachine used = machine;
        try
        {
            if (_settings.Subject is { } subject)
            {
                used = subject.Make(
                    _history,
                    node.Name,
                    machine,
                    node.Disk,
                    process.Time,
                    node.Kind == MemberKind.Witness,
                    (happened, details) => OnExecutionEvent(node, happened, details)
                );
                node.Tested = used as TestedDiskMachine;
            }

            GraftNode started = await GraftNode.StartAsync(
                options,
                seams,
                group => group == GraftNode.DefaultGroup ? used : OtherMachineOf(node, process, group),
                CancellationToken.None
            );
            (node.Node, node.State, node.Id) = (started, NodeState.Running, started.Id);
            Trace(node.Name, $"is running as {started.Id}");
            CheckStartupNotes(node, started);
            process.Start(() => CheckRemovalAsync(node, started));
            Exception? failure = await started.Failed;
            if (failure is OutdatedDirectoryException && node.IsCorrupted)
            {
                LeaveOldCopy(node, failure);
            }
            else if (failure is not null && IsExpectedDiskError(node, failure))
            {
                Trace(node.Name, $"exits: {failure.Message}");
                Mark(NodeMark.NodeEndedByDisk);
                End(node, _faults.Chance(500), Around(_faults, TimeSpan.FromSeconds(1)));
            }
            else if (failure is not null)
            {
                _loop.Fail($"{node.Name} failed: {failure.GetType().Name}: {failure.Message}", failure.ToString());
            }
            else if (node.State == NodeState.Running)
            {
                _history.Require(
                    started.Removed.IsCompleted,
                    $"a node may stop on its own only after being removed: {node.Name}"
                );
                Retire(node, "was asked to stop");
            }
        }
        catch (OutdatedDirectoryException exception) when (node.IsCorrupted)
        {
            LeaveOldCopy(node, exception);
        }
        catch (IOException exception) when (!node.Disk.HasDied)
        {
            Trace(node.Name, $"failed to start: {exception.Message}");
            if (_isCalm && node.Id is null && exception is JoinRejectedException)
            {
                // The current membership can't accept this node, for example because there would be too many witnesses.
                Retire(node, "was not allowed to join");
                return;
            }

            End(node, isPowerLost: false, TimeSpan.FromMilliseconds(500));
        }
        catch (Exception exception) when (!node.Disk.HasDied && IsExpectedDiskError(node, exception))
        {
            Trace(node.Name, $"failed to start: {exception.Message}");
            if (exception is StorageRefusedException || (_isCalm && node.IsCorrupted))
            {
                ReplaceDisk(node, exception.Message);
            }

            End(node, isPowerLost: false, TimeSpan.FromMilliseconds(500));
        }
#pragma warning disable CA1031 // Any startup exception fails this seed.
        catch (Exception crash) when (!node.Disk.HasDied)
#pragma warning restore CA1031
        {
            _loop.Fail($"{node.Name} failed to start: {crash.GetType().Name}: {crash.Message}", crash.ToString());
        }
#pragma warning disable CA1031 // A dead process handles no errors.
        catch (Exception)
#pragma warning restore CA1031
        {
            // The node died in a disk call, and its process ends with this turn.
        }
    }

    // Handles an outdated data directory as the error message advises: start as a new node with an empty directory.
    private void LeaveOldCopy(SimulatedNode node, Exception exception)
    {
        Trace(node.Name, $"exits: {exception.Message}");
        Mark(NodeMark.OldCopyRefused);
        End(node, isPowerLost: false, TimeSpan.FromMilliseconds(500));
        ReplaceDisk(node, "the old disk has an outdated copy of the data directory");
        node.IsCorrupted = true;
    }

    private Task PauseApplyAsync(SimulatedProcess process) =>
        !_isCalm && _options.SlowApplies > 0 && _acts.Chance(_options.SlowApplies)
            ? Task.Delay(_acts.Next(TimeSpan.Zero, _options.SlowApplyMax), process.Time, CancellationToken.None)
            : Task.CompletedTask;

    private Task PauseSnapshotAsync(SimulatedProcess process) =>
        !_isCalm && _options.SnapshotTimeMax > TimeSpan.Zero
            ? Task.Delay(_acts.Next(TimeSpan.Zero, _options.SnapshotTimeMax), process.Time, CancellationToken.None)
            : Task.CompletedTask;

    /// <summary>Ends a node's process, and restarts the node after a delay.</summary>
    private void End(SimulatedNode node, bool isPowerLost, TimeSpan downFor)
    {
        GoDown(node, isPowerLost);
        int incarnation = node.StartCount;
        _loop.Root.Start(async () =>
        {
            await DelayAsync(downFor);
            StartAgain(node, incarnation);
        });
    }

    /// <summary>Kills a node's process, and closes the node's connections and files.</summary>
    private void GoDown(SimulatedNode node, bool isPowerLost)
    {
        bool isDark = isPowerLost && _faults.Chance(500);
        Trace(
            node.Name,
            $"process ends ({(isPowerLost ? "power loss" : "killed")}{(isDark ? ", peers not notified" : "")})"
        );
        KillProcess(node);
        _network.Lose(node.Name, isDark);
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

    private void StartAgain(SimulatedNode node, int incarnation)
    {
        if (node is { State: NodeState.Down, IsRetired: false } && node.StartCount == incarnation)
        {
            _network.Return(node.Name);
            Start(node);
        }
    }

    private async Task StopAsync(SimulatedNode node, Action then)
    {
        GraftNode stopping = node.Node!;
        node.State = NodeState.Stopping;
        Trace(node.Name, "begins a graceful shutdown");
        SimulatedProcess process = node.Process!;
        long paused = process.PausedTicks;
        long begun = _loop.Now;
        await stopping.DisposeAsync();
        TimeSpan took = new(_loop.Now - begun - (process.PausedTicks - paused));
        _history.Require(
            took <= StopTime,
            $"a node must stop within {StopTime.TotalSeconds} s: {node.Name} took {took}"
        );
        Trace(node.Name, "has stopped");
        KillProcess(node);
        if (node.Disk.HasDied)
        {
            node.Disk.Kill();
        }

        _network.Lose(node.Name, isDark: false);
        then();
    }

    /// <summary>
    /// Marks a node's process as dead, abandons any work in progress and discards the in-memory state.
    /// </summary>
    private void KillProcess(SimulatedNode node)
    {
        node.Process!.Die();
        DropCalls(node.Process);
        if (node.Tested is { } tested)
        {
            node.Disk.Die();
            tested.Drop();
        }

        node.MarkDown();
    }

    private void OnAlarm(SimulatedNode node, GroupAlarm alarm)
    {
        // Until the current turn ends, a process that died in a disk call may still see that call fail and raise an
        // alert.
        if (node.Disk.HasDied || TryHandlePoison(node, alarm))
        {
            return;
        }

        // The node was killed so many times in a row that it never got past one slow entry. The node recovers
        // automatically by fetching another node's state.
        if (alarm.Reason == HaltReason.CrashLoop && node.StartCount > 3)
        {
            Trace(node.Name, $"stops applying after repeated crashes: {alarm.Message}");
            node.HasHeld = true;
            return;
        }

        // The node died twice while executing the same command.
        if (alarm.Kind == GroupAlarmKind.CommandRefused && node.StartCount > 2)
        {
            Trace(node.Name, $"refuses a command after repeated crashes: {alarm.Message}");
            return;
        }

        // The node was killed again before the fetched state arrived.
        if (node.HasHeld && alarm.Reason == HaltReason.DivergedBeforeStart)
        {
            Trace(node.Name, $"still waits for another node's state: {alarm.Message}");
            return;
        }

        if (alarm.Kind == GroupAlarmKind.ApplyHalted && node.Stored is { HasFailed: true } failed)
        {
            Trace(node.Name, $"state machine halted: {alarm.Message}");
            RestartHaltedLater(node, failed);
            return;
        }

        if (alarm.Kind != GroupAlarmKind.ApplyHalted || !(HasDiskFailed(node) || node.IsCorrupted || node.HasFilled))
        {
            _loop.Fail($"unexpected alert: {alarm.Kind} ({node.Name}: {alarm.Message})");
            return;
        }

        Trace(node.Name, $"state machine halted after a disk error: {alarm.Message}");
        Mark(NodeMark.ApplyHaltedByDisk);
        node.HasFilled = node.Disk.QuotaBytes is not null;
        if (node.Tested is { HasGivenUp: true })
        {
            _settings.Subject?.Promised.Remove(node.Name);
            Mark(NodeMark.StateGivenUp);
        }

        End(node, isPowerLost: false, Around(_faults, TimeSpan.FromSeconds(1)));
    }

    private void OnTurnEnded(SimulatedProcess process)
    {
        if (
            process is NodeProcess { Node: var node }
            && node.Process == process
            && process.State != ProcessState.Dead
            && node.Disk.HasDied
        )
        {
            Trace(node.Name, "died during a disk call");
            End(node, _faults.Chance(700), Around(_faults, TimeSpan.FromSeconds(1)));
        }
        else if (process is { State: not ProcessState.Dead, Escaped: { } escaped })
        {
            _loop.Fail($"unhandled {escaped.GetType().Name} in {process.Name}: {escaped.Message}", escaped.ToString());
        }
    }
}
