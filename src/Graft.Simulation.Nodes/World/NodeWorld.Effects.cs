using Graft.Consensus;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>Runs with effects replication: skipped effects, and the order of a write and its fence.</content>
/// </summary>
public sealed partial class NodeWorld
{
    // How often the leader of a state machine under test fails while it sends the parts of large effects.
    private const int DisturbedTransfersPerMille = 40;

    // How long an operator tries to skip an entry through a halted node, before restarting that node.
    private const int SkipAttempts = 10;
    private static readonly TimeSpan SkipPause = TimeSpan.FromMilliseconds(400);

    private ListMachine CreateMachine(SimulatedNode node, SimulatedProcess process)
    {
        Func<Task> pause = () => PauseApplyAsync(process);
        Func<Task> write = () => PauseSnapshotAsync(process);
        return node.Stored is not { } stored ? new ListMachine(_history, node.Name, pause, write)
            : _options.Effects is not { } effects ? new StoredListMachine(_history, node.Name, stored, pause, write)
            : new ExecutingListMachine(_history, node.Name, stored, pause, write, effects, () => _isCalm, Mark);
    }

    private void OnExecutionEvent(SimulatedNode node, ExecutionEvent happened, string details)
    {
        switch (happened)
        {
            case ExecutionEvent.PartsProduced:
                if (!_isCalm && _acts.Chance(DisturbedTransfersPerMille))
                {
                    SeededRandom faults = _acts.Fork();
                    _loop.Root.Start(() => DisturbWriteAsync(faults));
                }

                break;
            case ExecutionEvent.Alarm:
                Trace(node.Name, $"state machine alarm: {details}");
                _history.Require(
                    node.Disk.HasDied || node.IsCorrupted || node.HasFilled || node.Disk.Count(DiskFault.Fail) > 0,
                    $"a state machine on a healthy disk raises no alarm: {node.Name}: {details}"
                );
                break;
            default:
                // The other events have the names of marks.
                Mark(happened.ToString());
                break;
        }
    }

    /// <summary>Handles an alert that poisoned effects have caused, as an operator would.</summary>
    /// <returns>False if the alert has another cause.</returns>
    private bool TryHandlePoison(SimulatedNode node, GroupAlarm alarm)
    {
        if (alarm.Kind != GroupAlarmKind.ApplyHalted || _options.Effects is not { HasPoisoned: true })
        {
            return false;
        }

        bool isHeld = alarm.Reason == HaltReason.CrashLoop;
        if (!isHeld && node.Machine is not ExecutingListMachine { IsPoisoned: true })
        {
            return false;
        }

        Trace(node.Name, $"halts at poisoned effects: {alarm.Message}");
        node.HasHeld |= isHeld;
        int incarnation = node.StartCount;
        _loop.Root.Start(() => SkipAndRestartAsync(node, incarnation));
        return true;
    }

    private async Task SkipAndRestartAsync(SimulatedNode node, int incarnation)
    {
        bool IsAlive() => node.StartCount == incarnation && node.State is NodeState.Starting or NodeState.Running;

        for (int i = 0; i < SkipAttempts; i++)
        {
            await DelayAsync(SkipPause);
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
            End(node, isPowerLost: false, TimeSpan.FromMilliseconds(100));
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
            Trace(node.Name, $"skipping entry {entry} has not succeeded yet: {failure.Message}");
        }
    }

    /// <summary>Runs the scenarios that need a healed cluster without other callers.</summary>
    private async Task PlayEffectsAsync()
    {
        if (_options.Effects is not { } effects)
        {
            return;
        }

        await UntilPoisonIsSkippedAsync();
        if (!_marks.ContainsKey(nameof(EffectsMark.EffectsApplied)))
        {
            return;
        }

        await InvokeOnAsync(Leading!, CheckFenceOrderAsync);
        if (effects.Random.Chance(300) && Leading is { Running: { } leader, Process: { } process })
        {
            // The writes behind the poisoned one have no sequence numbers, and become void when that one is skipped.
            Trace("world", "the next effects are poisoned");
            effects.PoisonsNext = true;
            var options = new WriteOptions { Timeout = TimeSpan.FromSeconds(2) };
            for (int i = 0; i < 4; i++)
            {
                process.Start(() =>
                    WriteAsync(
                        process,
                        options.Timeout,
                        async name =>
                            await leader.Group().WriteAsync(Fill(name, _acts), options, CancellationToken.None),
                        null,
                        _acts
                    )
                );
            }

            await DelayAsync(options.Timeout);
            effects.PoisonsNext = false;
            await UntilPoisonIsSkippedAsync();
        }

        if (effects.HasPoisoned)
        {
            Mark(EffectsMark.EffectsSkipped);
        }
    }

    // Requires a leader whose whole log has been applied everywhere, because poisoned effects may still be in that log.
    private async Task UntilPoisonIsSkippedAsync()
    {
        LogIndex end;
        do
        {
            await UntilAsync(IsSettled, "all nodes must get past poisoned effects");
            end = Leading!.Running!.Group().Applied;
            await DelayAsync(_options.ElectionTimeout * 2);
        } while (!IsSettled() || Members.Any(node => node.Running!.Group().Applied < end));

        bool IsSettled() =>
            HasLeader() && _callers.Open.Count == 0 && Members.All(static node => node.Running!.Group().Halted is null);
    }

    // A fence that overtook the write would be safe, but would make every lookup abort a write that is being executed.
    private async Task<bool> CheckFenceOrderAsync(GraftNode leader)
    {
        GraftGroup group = leader.Group();
        const string Command = "before-fence";
        (Term term, int floor) = (group.View.Term, _history.Floor);
        _history.RecordSubmitted(Command);
        try
        {
            ulong session = await group.OpenSessionAsync(TimeSpan.FromMinutes(1));
            var options = new WriteOptions { Session = session, Sequence = 1 };
            ValueTask<WriteResult> write = group.WriteAsync(Fill(Command, _acts), options, CancellationToken.None);
            WriteResult fenced = await group.ResolveAsync(new WriteId(EntryId.Zero, session, 1));
            Acknowledge(Command, fenced.Index, fenced.Answer, floor);
            return fenced.Index == (await write).Index;
        }
        catch (GraftException failure)
        {
            _history.Require(
                failure is not RejectedException { Reason: RejectReason.Fenced } || group.View.Term != term,
                $"a fence must not overtake a write that the same leader received first: {failure.Message}"
            );
            return false;
        }
    }

    /// <summary>Runs the survivor of a coming quorum loss until it has staged parts, and kills it there.</summary>
    private async Task KillWhileStagingAsync(SimulatedNode survivor)
    {
        StartAgain(survivor, survivor.StartCount);
        for (TimeSpan limit = _loop.Elapsed + RecoveryTime; _loop.Elapsed < limit; )
        {
            await DelayAsync(TimeSpan.FromMilliseconds(1));
            if (
                survivor
                is { Machine: ExecutingListMachine { IsStaging: true } }
                    or { Tested: TestedExecutingMachine { IsStaging: true } }
            )
            {
                break;
            }
        }

        if (survivor.State != NodeState.Down)
        {
            GoDown(survivor, isPowerLost: false);
        }
    }
}
