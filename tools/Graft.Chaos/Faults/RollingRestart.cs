namespace Graft.Chaos;

/// <summary>Gracefully restarts all nodes one at a time, waiting for each to come back.</summary>
/// <param name="machines">All machines.</param>
/// <param name="commands">Detects when a node is back.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class RollingRestart(IReadOnlyList<Machine> machines, ClusterCommands commands, Findings findings)
{
    internal async Task MakeAsync(CancellationToken cancellation)
    {
        foreach (Machine machine in machines)
        {
            if (await machine.StopAsync(cancellation) is { } wrong)
            {
                findings.Add(wrong);
                machine.KillAll();
            }

            machine.Start();
            if (await commands.WaitUntilUpAsync(cancellation) is { } late)
            {
                findings.Add($"machine {machine.Number} was restarted, but the cluster is still unhealthy {late}");
                return;
            }
        }
    }
}
