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
        if (!_settings.HasLosses || _settings.Subject is not null || !_losses.Chance(250))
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

        Trace("world", $"a recovery from a lost quorum: {survivor.Name} alone will be left");
        Array.ForEach(lost, node => StartAgain(node, node.StartCount));
        await DelayAsync(RecoveryTime);
        List<(GraftClient Client, SimulatedProcess Process)> clients =
        [
            AddClient([.. all.Select(static node => node.Address)]),
        ];
        await CallForAsync(RecoveryTime, clients);
        Array.ForEach(lost, node => Retire(node, "is lost for good"));

        // Anything that the survivor lacks is lost, even if it was acknowledged.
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
            Trace("world", $"{survivor.Name} can't be recovered from: {refused.Message}");
            return;
        }

        StartAgain(survivor, survivor.StartCount);
        await UntilAsync(() => Leads(survivor), $"{survivor.Name} leads after the recovery");
        await InvokeOnAsync(survivor, async running =>
            await running
                .Group()
                .QueryAsync(default, ReadConsistency.Linearizable, RecoveryTime, CancellationToken.None)
        );
        _history.EndRecovery(survivor.Machine!.Length);

        // Add new clients besides the one that still holds a lost session.
        for (int i = 0; i < 3; i++)
        {
            clients.Insert(0, AddClient([survivor.Address]));
        }

        long before = _history.Acknowledged;
        await CallForAsync(RecoveryTime, clients);
        _history.Require(_history.Acknowledged > before, "a cluster that was recovered takes writes");
    }

    private async Task CallForAsync(TimeSpan time, List<(GraftClient Client, SimulatedProcess Process)> clients)
    {
        CallAgain(clients);
        await DelayAsync(time);
        _callers.AreDone = true;

        // A call that has just started isn't counted as open yet, and must not last into the recovery.
        await DelayAsync(TimeSpan.FromSeconds(1));
        await UntilAsync(() => _callers.Open.Count == 0, "all calls have ended");
    }
}
