using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>Runs a node in its process, and handles the errors that the node may exit with.</summary>
internal sealed class NodeHost(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RunPhase phase,
    RandomStreams streams,
    RunLog log,
    SimulatedCluster cluster,
    NodeLifecycle lifecycle,
    DiskFaults diskFaults,
    StorageChecks storageChecks,
    RemovalCheck removalCheck,
    NodeConfigurator configurator,
    MachineFactory machines
)
{
    internal async Task RunAsync(SimulatedNode node, SimulatedProcess process)
    {
        if (node.Id is null && (node != cluster.Nodes[0] || node.StartCount > 1))
        {
            cluster.UpdateJoinAddresses(node);
        }

        NodeOptions nodeOptions = configurator.CreateOptions(node, process);
        NodeSeams seams = configurator.CreateSeams(node, process);
        settings.BeforeStart?.Invoke(node.Disk);
        ListMachine machine = machines.CreateMachine(node, process);
        machine.SupportedVersion = options.Rollouts.Upgrade(
            node,
            isFounder: node.StartCount == 1 && cluster.Nodes.Take(options.Nodes).Contains(node)
        );
        node.Machine = machine;
        try
        {
            IStateMachine used = machines.AddSubject(node, process, machine);
            GraftNode started = await GraftNode.StartAsync(
                nodeOptions,
                seams,
                group => group == GraftNode.DefaultGroup ? used : machines.OtherMachineOf(node, process, group),
                CancellationToken.None
            );
            (node.Node, node.State, node.Id) = (started, NodeState.Running, started.Id);
            log.Trace(node.Name, $"is running as {started.Id}");
            storageChecks.CheckStartupNotes(node, started);
            process.Start(() => removalCheck.CheckRemovalAsync(node, started));
            Exception? failure = await started.Failed;
            if (failure is OutdatedDirectoryException && node.IsCorrupted)
            {
                LeaveOldCopy(node, failure);
            }
            else if (failure is not null && IsExpectedDiskError(node, failure))
            {
                log.Trace(node.Name, $"exits: {failure.Message}");
                log.Mark(NodeMark.NodeEndedByDisk);
                lifecycle.End(node, streams.Faults.Chance(500), streams.Faults.Around(TimeSpan.FromSeconds(1)));
            }
            else if (failure is not null)
            {
                loop.Fail($"{node.Name} failed: {failure.GetType().Name}: {failure.Message}", failure.ToString());
            }
            else if (node.State == NodeState.Running)
            {
                loop.Require(
                    started.Removed.IsCompleted,
                    $"a node may stop on its own only after being removed: {node.Name}"
                );
                lifecycle.Retire(node, "was asked to stop");
            }
        }
        catch (OutdatedDirectoryException exception) when (node.IsCorrupted)
        {
            LeaveOldCopy(node, exception);
        }
        catch (IOException exception) when (!node.Disk.HasDied)
        {
            log.Trace(node.Name, $"failed to start: {exception.Message}");
            if (phase.IsCalm && node.Id is null && exception is JoinRejectedException)
            {
                // The current membership can't accept this node, for example because there would be too many witnesses.
                lifecycle.Retire(node, "was not allowed to join");
                return;
            }

            lifecycle.End(node, isPowerLost: false, TimeSpan.FromMilliseconds(500));
        }
        catch (Exception exception) when (!node.Disk.HasDied && IsExpectedDiskError(node, exception))
        {
            log.Trace(node.Name, $"failed to start: {exception.Message}");
            if (exception is StorageRefusedException || (phase.IsCalm && node.IsCorrupted))
            {
                diskFaults.ReplaceDisk(node, exception.Message);
            }

            lifecycle.End(node, isPowerLost: false, TimeSpan.FromMilliseconds(500));
        }
#pragma warning disable CA1031 // Any startup exception fails this seed.
        catch (Exception crash) when (!node.Disk.HasDied)
#pragma warning restore CA1031
        {
            loop.Fail($"{node.Name} failed to start: {crash.GetType().Name}: {crash.Message}", crash.ToString());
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
        log.Trace(node.Name, $"exits: {exception.Message}");
        log.Mark(NodeMark.OldCopyRefused);
        lifecycle.End(node, isPowerLost: false, TimeSpan.FromMilliseconds(500));
        diskFaults.ReplaceDisk(node, "the old disk has an outdated copy of the data directory");
        node.IsCorrupted = true;
    }

    /// <summary>
    /// Whether an exception is a legitimate reason for a node to exit: the disk failed, was full at startup or is
    /// corrupt. The simulated operator then restarts the node.
    /// </summary>
    private static bool IsExpectedDiskError(SimulatedNode node, Exception failure)
    {
        if (
            failure
            is not (
                StorageFailedException
                or StorageRefusedException
                or DiskException
                or SnapshotException
                or LogDamagedException
                or InvalidDataException
                or IOException
            )
        )
        {
            return false;
        }

        return node.HasDiskFailed() || node.IsCorrupted || node.Disk.QuotaBytes is not null;
    }
}
