using Graft.Client;

namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>The last phase of some runs: all nodes but one are permanently lost, and the cluster is recovered from that
/// node, which had been down for a while.</content>
/// </summary>
public sealed partial class NodeWorld
{
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(5);

    private async Task PlayRecoveryAsync()
    {
        if (!_settings.HasLosses || _settings.Subject is { Pages: null } || !_losses.Chance(250))
        {
            return;
        }

        SimulatedNode[] all = [.. Members];
        SimulatedNode survivor = Shuffle(all.Where(static node => node.Kind != MemberKind.Witness)).First();
        SimulatedNode[] lost = [.. all.Where(node => node != survivor)];
        if (!Array.Exists(lost, static node => node.Kind != MemberKind.Witness))
        {
            return;
        }

        Trace("world", $"recovery from quorum loss: only {survivor.Name} will survive");
        Array.ForEach(lost, node => StartAgain(node, node.StartCount));
        await DelayAsync(RecoveryTime);
        List<(GraftClient Client, SimulatedProcess Process)> clients =
        [
            AddClient([.. all.Select(static node => node.Address)]),
        ];
        if (_options.Effects is null && _settings.Subject is null)
        {
            await CallForAsync(RecoveryTime, clients);
        }
        else
        {
            Task calls = CallForAsync(RecoveryTime * 2, clients);
            await KillWhileStagingAsync(survivor);
            await calls;
        }

        Array.ForEach(lost, node => Retire(node, "is lost"));

        // Writes that the survivor lacks are lost, even acknowledged ones.
        Mark(NodeMark.Recovered);
        _callers.Unsettled.Clear();
        _history.BeginRecovery();
        try
        {
            ClusterRecovery.Recover(
                survivor.Disk,
                [],
                new RecoveryOptions
                {
                    Groups = [GraftNode.DefaultGroup],
                    AcceptsLoss = true,
                    Drawn = _losses.NextUInt64(),
                }
            );
        }
        catch (RecoveryRefusedException refused)
        {
            // For example, the survivor was a learner.
            Trace("world", $"can't recover the cluster from {survivor.Name}: {refused.Message}");
            return;
        }

        StartAgain(survivor, survivor.StartCount);
        await UntilAsync(() => Leads(survivor), $"{survivor.Name} must become leader after the recovery");
        ReadOnlyMemory<byte> query = _settings.Subject?.DrawQuery(_losses) ?? default;
        await InvokeOnAsync(survivor, async running =>
            await running.Group().QueryAsync(query, ReadConsistency.Linearizable, RecoveryTime, CancellationToken.None)
        );
        _history.EndRecovery(survivor.Machine!.Length);

        // Add new clients, and keep the existing client, whose session was lost.
        for (int i = 0; i < 3; i++)
        {
            clients.Insert(0, AddClient([survivor.Address]));
        }

        long before = _history.Acknowledged;
        await CallForAsync(RecoveryTime, clients);
        _history.Require(_history.Acknowledged > before, "a recovered cluster must accept writes");
        if (_settings.Subject is { } subject)
        {
            await InvokeOnAsync(survivor, async _ => await survivor.Tested!.ExamineAsync());
            await subject.ReplayAsync(_history, _loop.Root.Time);
        }
    }

    private async Task CallForAsync(TimeSpan time, List<(GraftClient Client, SimulatedProcess Process)> clients)
    {
        CallAgain(clients);
        await DelayAsync(time);
        _callers.AreDone = true;

        // A call that has just started isn't counted as open yet, and must not last into the recovery.
        await DelayAsync(TimeSpan.FromSeconds(1));
        await UntilAsync(() => _callers.Open.Count == 0, "all calls must complete");
    }
}
