using Graft.Consensus;

namespace Graft.Data.Tests;

/// <summary>Drops responses, partitions applications, kills leaders and transfers leadership.</summary>
internal sealed class ModelFaults(DataWorld world, SeededRandom random)
{
    private static readonly string[] Names = ["a", "b", "c"];

    internal async Task RunAsync(CancellationToken over)
    {
        while (!over.IsCancellationRequested)
        {
            world.FlushTime = TimeSpan.FromMilliseconds(random.Chance(500) ? 0 : random.Next(1, 15));
            await PauseAsync(random.Next(5, 500), over);
            switch (random.Next(0, 9))
            {
                case < 5:
                    // Drops any request or response in flight.
                    world.Reset(Names[random.Next(0, 2)]);
                    break;
                case < 7:
                    world.CutOff();
                    await PauseAsync(random.Chance(200) ? random.Next(20_000, 60_000) : random.Next(10, 4000), over);
                    world.Heal();
                    break;
                case 7:
                    await HandOverAsync();
                    break;
                default:
                    await KillAsync(over);
                    break;
            }
        }
    }

    private async Task PauseAsync(int milliseconds, CancellationToken over)
    {
        for (int left = milliseconds; left > 0 && !over.IsCancellationRequested; left -= 500)
        {
            await world.DelayAsync(Math.Min(left, 500));
        }
    }

    private async Task HandOverAsync()
    {
        GraftNode target = world.Nodes.Nodes[Names[random.Next(0, 2)]];
        try
        {
            await target.Group().TransferLeadershipAsync(target.Id, cancellation: CancellationToken.None);
        }
        catch (GraftException)
        {
            // The transfer is not possible right now.
        }
    }

    private async Task KillAsync(CancellationToken over)
    {
        string name = world.Nodes.Nodes.FirstOrDefault(static node => node.Value.Group().IsLeader).Key ?? Names[0];
        world.Nodes.Silence(name);
        world.Silence(name);
        await PauseAsync(random.Next(100, 5000), over);
        await world.Nodes.StopAsync(name);
        await world.Nodes.StartAsync(name);
        world.Hear(name);
    }
}
