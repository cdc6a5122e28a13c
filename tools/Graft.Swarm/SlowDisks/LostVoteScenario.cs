using Graft.Consensus;

namespace Graft.Swarm;

/// <summary>
/// One of five voters votes for a candidate that nobody else can reach, loses its log, and is repaired by the previous
/// leader. It must not count for that leader while one more vote would still elect the candidate.
/// </summary>
internal sealed class LostVoteScenario(SlowCluster cluster)
{
    internal async Task RunAsync()
    {
        SlowNode candidate = cluster.DrawFollower();
        SlowNode voter = cluster.DrawFollower(except: candidate);
        Term term = await CastVoteAsync(candidate, voter);

        cluster.Kill(voter);
        foreach (string file in voter.Disk.ListFiles("log"))
        {
            voter.Disk.Delete($"log/{file}");
        }

        voter.Disk.FlushDirectory("log");
        cluster.Record("lost votes", $"of {voter.Name} for {candidate.Name}");
        foreach (SlowNode other in cluster.Nodes)
        {
            cluster.Network.Reset(voter.Name, other.Name);
            cluster.Network.Heal(voter.Name, other.Name);
            cluster.Network.Heal(other.Name, voter.Name);
        }

        Separate(candidate);
        cluster.Start(voter);
        await AwaitRepairAsync(voter);
        cluster.Loop.Require(
            voter.View!.Term >= term || candidate.View!.Role != Role.Candidate,
            "a node that lost its vote counts in no earlier term while the candidate still counts that vote"
        );
    }

    // The candidate's slow disk leaves time to cut the links before the vote requests are sent.
    private async Task<Term> CastVoteAsync(SlowNode candidate, SlowNode voter)
    {
        await cluster.Loop.DelayAsync(TimeSpan.FromSeconds(1));
        candidate.Speed.Latency = TimeSpan.FromMilliseconds(cluster.Random.Next(200, 2000));
        _ = SlowCluster.CallAsync(cluster.Leader, group =>
            group.TransferLeadershipAsync(candidate.Running!.Id, default, CancellationToken.None)
        );
        await cluster.ExpectAsync(() => candidate.View!.Role == Role.Candidate, 5, "a transfer starts a campaign");
        Separate(candidate, voter);
        Term term = candidate.View!.Term;
        await cluster.ExpectAsync(() => voter.View!.Term == term, 5, "a candidate with a slow disk asks for votes");
        await cluster.Loop.DelayAsync(TimeSpan.FromMilliseconds(100));
        return term;
    }

    private async Task AwaitRepairAsync(SlowNode voter)
    {
        TimeSpan deadline = cluster.Loop.Elapsed + TimeSpan.FromSeconds(30);
        while (
            voter.Running is null
            || await SlowCluster.CallAsync(voter, static group => group.StatusAsync())
                is not { Raft.IsRepairing: false }
        )
        {
            cluster.Loop.Require(cluster.Loop.Elapsed < deadline, "three of five voters repair a fourth within 30 s");
            await cluster.Loop.DelayAsync(TimeSpan.FromMilliseconds(250));
        }
    }

    private void Separate(params SlowNode[] side)
    {
        foreach (SlowNode inside in side)
        {
            foreach (SlowNode outside in cluster.Nodes.Except(side))
            {
                cluster.Network.Cut(inside.Name, outside.Name);
                cluster.Network.Cut(outside.Name, inside.Name);
            }
        }
    }
}
