namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>
/// The last phase of some runs: more data is lost than a cluster can tolerate. The cluster may stall forever, but must
/// never return a wrong result.
/// </content>
/// </summary>
public sealed partial class NodeWorld
{
    private static readonly TimeSpan BeyondTime = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Returns whether this phase ran. If so, the run ends, because the cluster can't be expected to settle afterward.
    /// </summary>
    private async Task<bool> PlayMajorityLossAsync()
    {
        if (
            !_settings.HasLosses
            || _settings.Subject is not null
            || !_losses.Chance(200)
            || Leading is not { Running: { } running } leader
            || running.Group().Members.IncomingVoters.Length < 3
        )
        {
            return false;
        }

        Trace("world", "final phase: more data is lost than the cluster can tolerate");
        _faults = _losses;
        Mark(NodeMark.MajorityLost);
        await WriteAtLeaderAsync();
        if (_losses.Chance(600))
        {
            await LoseWhileLeaderSleepsAsync(leader);
        }
        else
        {
            foreach (SimulatedNode node in Members.Where(_ => _losses.Chance(700)).ToArray())
            {
                LoseLog(node);
            }
        }

        CallAgain(_callers.Clients.GetRange(0, _options.Clients));
        _loop.Root.Start(EmbedAsync);
        await DelayAsync(BeyondTime);
        _callers.AreDone = true;
        return true;
    }

    // The leader is paused and isolated, and a new leader is elected. The new leader is then lost permanently, and most
    // of its followers lose their logs, including their record of the new term.
    private async Task LoseWhileLeaderSleepsAsync(SimulatedNode oldLeader)
    {
        Trace(oldLeader.Name, "is paused and isolated while leader");
        SimulatedNode[] others = [.. Members.Where(node => node != oldLeader)];
        foreach (SimulatedNode other in others)
        {
            _network.Cut(oldLeader.Name, other.Name);
            _network.Cut(other.Name, oldLeader.Name);

            // Drop messages in transit, which would reveal the new term as soon as the old leader resumes.
            _network.Reset(oldLeader.Name, other.Name);
        }

        oldLeader.Process!.Pause();
        await UntilAsync(
            () => Members.Any(node => node != oldLeader && Leads(node)),
            "the other nodes must elect a leader"
        );
        SimulatedNode next = Members.First(node => node != oldLeader && Leads(node));
        GraftNode running = next.Running!;
        var timeout = TimeSpan.FromSeconds(5);
        for (int writes = _losses.Next(1, 4); writes > 0; writes--)
        {
            next.Process!.Start(() =>
                WriteAsync(
                    next.Process,
                    timeout,
                    async command =>
                        await running
                            .Group()
                            .WriteAsync(
                                Fill(command, _losses),
                                new WriteOptions { Timeout = timeout },
                                CancellationToken.None
                            ),
                    null,
                    _losses
                )
            );
        }

        await DelayAsync(Around(_losses, TimeSpan.FromSeconds(1)));
        GoDown(next, isPowerLost: true);
        foreach (
            SimulatedNode node in Members
                .Where(node => node != oldLeader && node != next && _losses.Chance(800))
                .ToArray()
        )
        {
            LoseLog(node);
        }

        await DelayAsync(Around(_losses, TimeSpan.FromMilliseconds(200)));
        Trace(oldLeader.Name, "resumes");
        foreach (SimulatedNode other in others)
        {
            _network.Heal(oldLeader.Name, other.Name);
            _network.Heal(other.Name, oldLeader.Name);
        }

        oldLeader.Process!.Resume();
    }

    private void LoseLog(SimulatedNode node)
    {
        if (node.State != NodeState.Down)
        {
            End(node, isPowerLost: true, Around(_losses, TimeSpan.FromMilliseconds(100)));
        }

        Damage(node, NodeLoss.Log);
    }
}
