using Graft.Consensus;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Responds to a node's alerts as an operator would, and fails the run if no injected fault explains an alert.
/// </summary>
internal sealed class AlarmHandler(
    WorldLoop loop,
    NodeWorldOptions options,
    NodeRunSettings settings,
    RandomStreams streams,
    RunLog log,
    NodeLifecycle lifecycle
)
{
    // How long an operator tries to skip an entry through a halted node, before restarting that node.
    private const int SkipAttempts = 10;
    private static readonly TimeSpan SkipPause = TimeSpan.FromMilliseconds(400);

    // The names of the nodes that have ever halted at an entry because the process died during every attempt to apply
    // that entry.
    private readonly SortedSet<string> _held = new(StringComparer.Ordinal);

    /// <summary>Fails the run if a state in memory can't be saved, which no injected fault explains.</summary>
    internal void OnSnapshotFailed(SimulatedNode node, Exception failure)
    {
        if (
            node is { Running: not null, Tested: null, Stored: null, Disk.HasDied: false }
            && failure is not (SnapshotException or DiskException or IOException or OperationCanceledException)
        )
        {
            loop.Fail($"the state machine failed to save a snapshot ({node.Name}: {failure.Message})");
        }
    }

    /// <summary>Fails the run, because no injected fault changes the result of an entry.</summary>
    internal void OnResultsDiffer(string message) => loop.Fail($"unexpected alert: {message}");

    internal void OnAlarm(SimulatedNode node, GroupAlarm alarm)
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
            log.Trace(node.Name, $"stops applying after repeated crashes: {alarm.Message}");
            _held.Add(node.Name);
            return;
        }

        // The node died twice while executing the same command.
        if (alarm.Kind == GroupAlarmKind.CommandRefused && node.StartCount > 2)
        {
            log.Trace(node.Name, $"refuses a command after repeated crashes: {alarm.Message}");
            return;
        }

        // The node was killed again before the fetched state arrived.
        if (_held.Contains(node.Name) && alarm.Reason == HaltReason.DivergedBeforeStart)
        {
            log.Trace(node.Name, $"still waits for another node's state: {alarm.Message}");
            return;
        }

        if (alarm.Kind == GroupAlarmKind.ApplyHalted && node.Stored is { HasFailed: true } failed)
        {
            log.Trace(node.Name, $"state machine halted: {alarm.Message}");
            RestartHaltedLater(node, failed);
            return;
        }

        if (alarm.Kind != GroupAlarmKind.ApplyHalted || !(node.HasDiskFailed() || node.IsCorrupted || node.HasFilled))
        {
            loop.Fail($"unexpected alert: {alarm.Kind} ({node.Name}: {alarm.Message})");
            return;
        }

        log.Trace(node.Name, $"state machine halted after a disk error: {alarm.Message}");
        log.Mark(NodeMark.ApplyHaltedByDisk);
        node.HasFilled = node.Disk.QuotaBytes is not null;
        if (node.Tested is { HasGivenUp: true })
        {
            settings.Subject?.Promised.Remove(node.Name);
            log.Mark(NodeMark.StateGivenUp);
        }

        lifecycle.End(node, isPowerLost: false, streams.Faults.Around(TimeSpan.FromSeconds(1)));
    }

    /// <summary>Leaves a halted node running for a while, as an operator would, and then restarts it.</summary>
    private void RestartHaltedLater(SimulatedNode node, StoredState state)
    {
        log.Mark(NodeMark.ApplyHaltedByDisk);
        if (state.IsGivenUp)
        {
            log.Mark(NodeMark.StateGivenUp);
        }

        (int incarnation, TimeSpan delay) = (node.StartCount, streams.Faults.Around(TimeSpan.FromSeconds(3)));
        loop.Root.Start(async () =>
        {
            await loop.DelayAsync(delay);
            if (node.StartCount != incarnation || node.IsRetired || node.State is NodeState.Down or NodeState.Stopping)
            {
                return;
            }

            if (node.Running is not null && streams.Faults.Chance(500))
            {
                lifecycle.Restart(node);
            }
            else
            {
                lifecycle.End(node, isPowerLost: false, streams.Faults.Around(TimeSpan.FromSeconds(1)));
            }
        });
    }

    /// <summary>Handles an alert that poisoned effects have caused, as an operator would.</summary>
    /// <returns>False if the alert has another cause.</returns>
    private bool TryHandlePoison(SimulatedNode node, GroupAlarm alarm)
    {
        if (alarm.Kind != GroupAlarmKind.ApplyHalted || options.Effects is not { HasPoisoned: true })
        {
            return false;
        }

        bool isHeld = alarm.Reason == HaltReason.CrashLoop;
        if (!isHeld && node.Machine is not ExecutingListMachine { IsPoisoned: true })
        {
            return false;
        }

        log.Trace(node.Name, $"halts at poisoned effects: {alarm.Message}");
        if (isHeld)
        {
            _held.Add(node.Name);
        }

        int incarnation = node.StartCount;
        loop.Root.Start(() => SkipAndRestartAsync(node, incarnation));
        return true;
    }

    private async Task SkipAndRestartAsync(SimulatedNode node, int incarnation)
    {
        bool IsAlive() => node.StartCount == incarnation && node.State is NodeState.Starting or NodeState.Running;

        for (int i = 0; i < SkipAttempts; i++)
        {
            await loop.DelayAsync(SkipPause);
            if (IsAlive() && node.Running is { } running && running.Group().Halted is { } halted)
            {
                LogIndex entry = halted.Reason == HaltReason.CrashLoop ? halted.Index : halted.LastSuspect;
                if (entry != LogIndex.Zero)
                {
                    node.Process!.Start(() => SkipAsync(node, running, entry));
                }
            }
        }

        // A stored state can't be rebuilt while its node runs.
        if (IsAlive() && node.Machine is ExecutingListMachine { IsPoisoned: true })
        {
            lifecycle.End(node, isPowerLost: false, TimeSpan.FromMilliseconds(100));
        }
    }

    private async Task SkipAsync(SimulatedNode node, GraftNode running, LogIndex entry)
    {
        try
        {
            await running.Group().SkipAsync(entry, SkipPause, CancellationToken.None);
        }
        catch (GraftException failure)
        {
            log.Trace(node.Name, $"skipping entry {entry} has not succeeded yet: {failure.Message}");
        }
    }
}
