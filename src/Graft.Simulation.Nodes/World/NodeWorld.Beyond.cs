namespace Graft.Simulation.Nodes;

/// <summary>
/// <content>The last phase of some runs: more is lost than a cluster can survive. It may stall forever, but must never
/// return a wrong result.</content>
/// </summary>
public sealed partial class NodeWorld
{
    private static readonly TimeSpan BeyondTime = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Returns whether this phase ran. If so, the run ends, because the cluster can't be expected to settle afterward.
    /// </summary>
    private async Task<bool> PlayBeyondAsync()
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

        Trace("world", "the last act: more is lost than a cluster survives");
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

    // The leader is paused and isolated, and a new one is elected. The new leader is then lost permanently, and its
    // followers lose their record of its term.
    private async Task LoseWhileLeaderSleepsAsync(SimulatedNode sleeper)
    {
        Trace(sleeper.Name, "falls asleep as a leader");
        SimulatedNode[] others = [.. Members.Where(node => node != sleeper)];
        foreach (SimulatedNode other in others)
        {
            _network.Cut(sleeper.Name, other.Name);
            _network.Cut(other.Name, sleeper.Name);

            // Drop messages in transit, which would reveal the new term as soon as it resumes.
            _network.Reset(sleeper.Name, other.Name);
        }

        sleeper.Process!.Pause();
        await UntilAsync(() => Members.Any(node => node != sleeper && Leads(node)), "the others have a leader");
        SimulatedNode next = Members.First(node => node != sleeper && Leads(node));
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
                .Where(node => node != sleeper && node != next && _losses.Chance(800))
                .ToArray()
        )
        {
            LoseLog(node);
        }

        await DelayAsync(Around(_losses, TimeSpan.FromMilliseconds(200)));
        Trace(sleeper.Name, "wakes up");
        foreach (SimulatedNode other in others)
        {
            _network.Heal(sleeper.Name, other.Name);
            _network.Heal(other.Name, sleeper.Name);
        }

        sleeper.Process!.Resume();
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
