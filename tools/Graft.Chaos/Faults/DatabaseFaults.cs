using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Additional faults for the database of <c>graft start</c>.</summary>
/// <param name="machines">All machines.</param>
/// <param name="nodes">The node addresses.</param>
/// <param name="guest">A member that joins and leaves.</param>
/// <param name="backups">Takes and restores backups.</param>
/// <param name="timeline">Records the injected faults.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class DatabaseFaults(
    IReadOnlyList<Machine> machines,
    IReadOnlyList<string> nodes,
    TransientMember guest,
    RestoredBackups backups,
    Timeline timeline,
    Findings findings
)
{
    private const int LonePerThousand = 150;

    private readonly LostDisks _disks = new(machines, nodes, findings);
    private readonly ClusterCommands _commands = new(machines, nodes);
    private SmallDisk? _small;
    private WrongClocks? _clocks;

    /// <summary>Whether the cluster includes nodes of a released version, which tolerate fewer faults.</summary>
    internal bool HasReleased { get; set; }

    /// <summary>The faults that are currently possible and may overlap with other faults.</summary>
    internal IReadOnlyList<Fault> Now =>
        [
            new("disk lost", _disks.LoseAsync),
            .. HasReleased
                ? []
                : (ReadOnlySpan<Fault>)
                    [
                        new("log spoiled", _disks.SpoilAsync),
                        new("member that comes and goes", guest.VisitAsync) { Victim = guest.Machine },
                        new("backup restored", (_, _, stop) => backups.MakeAsync(stop)) { Victim = backups.Machine },
                        .. _clocks is null ? [] : (ReadOnlySpan<Fault>)[new("clock wrong", WrongClocks.JumpAsync)],
                        .. _small is null
                            ? []
                            : (ReadOnlySpan<Fault>)[new("disk full", _small.FillAsync) { Victim = _small.Machine }],
                    ],
        ];

    /// <summary>
    /// Gives each machine its own clock and one machine a small disk. Call before the machines start.
    /// </summary>
    internal async Task PrepareAsync(string directory, SeededRandom random)
    {
        _clocks = await WrongClocks.BuildAsync(directory);
        foreach (Machine machine in machines)
        {
            _clocks?.Give(machine);
        }

        Machine victim = machines[random.Next(0, machines.Count - 1)];
        if (NamespaceNetwork.IsInside)
        {
            _small = new SmallDisk(victim);
            await _small.MountAsync();
        }

        Console.WriteLine(
            _small is null
                ? "  skipping 'disk full' faults: they require namespaces"
                : $"  machine {victim.Number} has a small disk, for 'disk full' faults"
        );
        if (_clocks is null)
        {
            Console.WriteLine("  skipping 'clock wrong' faults: they require a C compiler ('cc')");
        }
    }

    /// <summary>Unmounts the small disk, leaving every machine's data in its directory.</summary>
    internal Task CleanAsync() => _small?.UnmountAsync() ?? Task.CompletedTask;

    /// <summary>Occasionally injects a fault that must not overlap with others.</summary>
    /// <param name="random">Chooses the fault.</param>
    /// <param name="only">A string that the fault's name must contain.</param>
    /// <param name="cancellation">Cancels the run.</param>
    internal async Task MakeAloneAsync(SeededRandom random, string only, CancellationToken cancellation)
    {
        Fault[] all =
        [
            new("old copy put back", (machine, _, stop) => _disks.PutBackAsync(machine, stop)),
            new("rolling restart", (_, _, stop) => new RollingRestart(machines, _commands, findings).MakeAsync(stop)),
        ];
        Fault[] wanted = [.. all.Where(fault => fault.Name.Contains(only, StringComparison.Ordinal))];
        if (wanted.Length == 0 || !random.Chance(only.Length > 0 ? 1000 : LonePerThousand))
        {
            return;
        }

        Fault drawn = wanted[random.Next(0, wanted.Length - 1)];
        Machine victim = machines[random.Next(0, machines.Count - 1)];
        timeline.Begin(drawn.Name, $"machine {victim.Number}");
        await drawn.Make(victim, random.Fork(), cancellation);
        timeline.Add($"{drawn.Name}: ended on machine {victim.Number}");
    }
}
