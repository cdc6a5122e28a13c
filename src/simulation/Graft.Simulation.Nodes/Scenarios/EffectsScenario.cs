using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Scenarios of runs with effects replication: skipped effects, and the order of a write and its fence.
/// </summary>
internal sealed class EffectsScenario(
    WorldLoop loop,
    NodeWorldOptions options,
    RandomStreams streams,
    RunLog log,
    CommandHistory history,
    SimulatedCluster cluster,
    CallTracker calls,
    ClusterWaiter waiter,
    CheckedRequests requests
)
{
    /// <summary>Runs the scenarios that need a healed cluster without other callers.</summary>
    internal async Task PlayAsync()
    {
        if (options.Effects is not { } effects)
        {
            return;
        }

        await UntilPoisonIsSkippedAsync();
        if (log.CountOf(nameof(EffectsMark.EffectsApplied)) == 0)
        {
            return;
        }

        await cluster.Leading!.InvokeAsync(CheckFenceOrderAsync);
        if (effects.Random.Chance(300) && cluster.Leading is { Running: { } leader, Process: { } process })
        {
            // The writes behind the poisoned one have no sequence numbers, and become void when that one is skipped.
            log.Trace("world", "the next effects are poisoned");
            effects.PoisonsNext = true;
            var timeout = TimeSpan.FromSeconds(2);
            for (int i = 0; i < 4; i++)
            {
                requests.StartWrite(process, leader, timeout, streams.Acts);
            }

            await loop.DelayAsync(timeout);
            effects.PoisonsNext = false;
            await UntilPoisonIsSkippedAsync();
        }

        if (effects.HasPoisoned)
        {
            log.Mark(EffectsMark.EffectsSkipped);
        }
    }

    // Requires a leader whose whole log has been applied everywhere, because poisoned effects may still be in that log.
    private async Task UntilPoisonIsSkippedAsync()
    {
        LogIndex end;
        do
        {
            await waiter.UntilAsync(IsSettled, "all nodes must get past poisoned effects");
            end = cluster.Leading!.Running!.Group().Applied;
            await loop.DelayAsync(options.ElectionTimeout * 2);
        } while (!IsSettled() || cluster.Members.Any(node => node.Running!.Group().Applied < end));

        bool IsSettled() =>
            cluster.HasLeader()
            && calls.OpenCount == 0
            && cluster.Members.All(static node => node.Running!.Group().Halted is null);
    }

    // A fence that overtook the write would be safe, but would make every lookup abort a write that is being executed.
    private async Task<bool> CheckFenceOrderAsync(GraftNode leader)
    {
        GraftGroup group = leader.Group();
        const string Command = "before-fence";
        (Term term, int floor) = (group.View.Term, history.Floor);
        history.RecordSubmitted(Command);
        try
        {
            ulong session = await group.OpenSessionAsync(TimeSpan.FromMinutes(1));
            var writeOptions = new WriteOptions { Session = session, Sequence = 1 };
            ValueTask<WriteResult> write = group.WriteAsync(
                requests.Fill(Command, streams.Acts),
                writeOptions,
                CancellationToken.None
            );
            WriteResult fenced = await group.ResolveAsync(new WriteId(EntryId.Zero, session, 1));
            requests.Acknowledge(Command, fenced.Index, fenced.Answer, floor);
            return fenced.Index == (await write).Index;
        }
        catch (GraftException failure)
        {
            loop.Require(
                failure is not RejectedException { Reason: RejectReason.Fenced } || group.View.Term != term,
                $"a fence must not overtake a write that the same leader received first: {failure.Message}"
            );
            return false;
        }
    }
}
