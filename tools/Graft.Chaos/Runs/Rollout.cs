using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>
/// Upgrades nodes from a released version to the current one, one at a time as documented (docs/operations/upgrade.md),
/// rolls them back, and finally upgrades them all. For some seeds, all nodes are killed and upgraded at once, so that
/// only the released version's data directories remain.
/// </summary>
internal sealed class Rollout
{
    private const int AtOncePerThousand = 300;

    private readonly ClusterCommands _commands;
    private readonly IReadOnlyList<string> _released;
    private readonly Timeline _timeline;
    private readonly Findings _findings;
    private readonly Queue<(Machine[] Machines, bool IsForward)> _steps;

    /// <param name="machines">All machines, running the released version.</param>
    /// <param name="commands">Runs commands against the cluster.</param>
    /// <param name="released">The graft command of the released version.</param>
    /// <param name="timeline">Records each step.</param>
    /// <param name="findings">Collects violations.</param>
    /// <param name="random">Chooses the order of the upgrade.</param>
    internal Rollout(
        IReadOnlyList<Machine> machines,
        ClusterCommands commands,
        IReadOnlyList<string> released,
        Timeline timeline,
        Findings findings,
        SeededRandom random
    )
    {
        (_commands, _released, _timeline, _findings) = (commands, released, timeline, findings);
        int first = random.Next(0, machines.Count - 1);
        Machine[][] order =
        [
            .. machines.Skip(first).Concat(machines.Take(first)).Select(static machine => new[] { machine }),
        ];
        _steps = random.Chance(AtOncePerThousand)
            ? new Queue<(Machine[], bool)>([([.. machines], true)])
            : new Queue<(Machine[], bool)>([
                .. order[..^1].Select(static machine => (machine, true)),
                .. order[..^1].Select(static machine => (machine, false)),
                .. order.Reverse().Select(static machine => (machine, true)),
            ]);
    }

    /// <summary>Switches the next machines to the other version and waits until all members are up.</summary>
    /// <returns>True if the rollout is complete.</returns>
    internal async Task<bool> AdvanceAsync(CancellationToken cancellation)
    {
        (Machine[] machines, bool isForward) = _steps.Dequeue();
        string what =
            !isForward ? "rolled back"
            : machines.Length > 1 ? "all upgraded at once"
            : "upgraded";
        _timeline.Begin(what, $"machine {string.Join(", ", machines.Select(static machine => machine.Number))}");
        foreach (Machine machine in machines)
        {
            if (machines.Length == 1 && await machine.StopAsync(cancellation) is { } wrong)
            {
                _findings.Add(wrong);
            }

            machine.KillAll();
            machine.Installed = isForward ? Machine.Graft : _released;
        }

        Array.ForEach(machines, static machine => machine.Start());
        if (await _commands.WaitUntilUpAsync(cancellation) is { } late)
        {
            _findings.Add($"{what}: the version was changed, but the cluster is still unhealthy {late}");
        }

        return _steps.Count == 0;
    }
}
