namespace Graft.Simulation.Nodes;

/// <summary><content>Applications that block their whole thread pool for a while.</content></summary>
public sealed partial class NodeWorld
{
    /// <summary>The event that a node logs after too long without a leader.</summary>
    private const string LostLeader = "Leaderless";

    // How long the thread pools are blocked, in election timeouts.
    private const int BlockedFor = 10;

    /// <summary>Checks that maintaining leadership never depends on a thread pool thread.</summary>
    private async Task CheckBlockedPoolsAsync()
    {
        if (Members.Any(static node => node.WallError != TimeSpan.Zero))
        {
            // Skip the check, because a leader whose clock is ahead transfers leadership.
            return;
        }

        _network.IsCalm = true;
        await UntilAsync(HasLeader, "all nodes must follow one leader");
        await DelayAsync(_options.ElectionTimeout * 2);
        long lost = _marks.GetValueOrDefault(LostLeader);
        Trace("world", "all applications block their thread pools");
        SimulatedProcess[] blocked = [.. Members.Select(static node => node.Process!)];
        Array.ForEach(blocked, static process => process.IsPoolBlocked = true);
        await DelayAsync(_options.ElectionTimeout * BlockedFor);
        Array.ForEach(blocked, static process => process.IsPoolBlocked = false);

        // Give any node that lost contact with the leader time to log the event.
        await DelayAsync(_options.ElectionTimeout);
        _history.Require(
            _marks.GetValueOrDefault(LostLeader) == lost,
            $"no node may lose its leader while applications block their thread pools ({Describe()})"
        );
        _network.IsCalm = false;
    }

    /// <summary>Checks that revoking a leadership token never depends on a thread pool thread.</summary>
    private async Task CheckBlockedTransferAsync()
    {
        if (Members.FirstOrDefault(Leads) is not { Running: { } leader, Process: { } process })
        {
            return;
        }

        CancellationToken held = leader.Group().Leadership;
        process.IsPoolBlocked = true;
        process.Start(async () =>
        {
            try
            {
                await leader.Group().TransferLeadershipAsync(null, _options.ElectionTimeout, CancellationToken.None);
            }
            catch (GraftException)
            {
                // No other member can lead.
            }
        });
        await DelayAsync(_options.ElectionTimeout * 2);
        bool isRevoked = held != leader.Group().Leadership;

        // In a simulation, the cancellation is a separate turn, which may be late.
        await DelayAsync(_options.ElectionTimeout + process.LateMax);
        _history.Require(
            held.IsCancellationRequested || !isRevoked,
            $"a former leader's token must be canceled while its thread pool is blocked ({Describe()})"
        );
        process.IsPoolBlocked = false;
    }
}
