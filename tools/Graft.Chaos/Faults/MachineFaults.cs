using System.Collections.Concurrent;
using System.Diagnostics;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Injects faults into machines and repairs them.</summary>
/// <param name="machines">All machines.</param>
/// <param name="network">The network between the machines.</param>
/// <param name="timeline">Records the injected faults.</param>
/// <param name="findings">Collects violations, such as a failed graceful shutdown.</param>
/// <param name="hasProgram">
/// Whether the machines run an unmodified application, whose processes are also targeted.
/// </param>
/// <param name="only">A string that every fault's name must contain.</param>
/// <param name="others">Returns the additional faults that are currently possible.</param>
internal sealed class MachineFaults(
    IReadOnlyList<Machine> machines,
    MachineNetwork network,
    Timeline timeline,
    Findings findings,
    bool hasProgram,
    string only,
    Func<IReadOnlyList<Fault>> others
)
{
    private const string KilledAfterUpload = "machine killed after an upload";

    private static readonly TimeSpan LongestAway = TimeSpan.FromSeconds(8);

    // A machine has at most one fault at a time, so each fault can repair its own damage.
    private readonly ConcurrentDictionary<Machine, bool> _taken = new();

    private readonly FailingFlushes _flushes = new(findings);

    private int _isCut;
    private bool _hasDrawn;

    private IReadOnlyList<Fault> ProgramFaults =>
        [
            new("worker killed", (machine, own, _) => KillWorkerAsync(machine, own)),
            new("worker killed", (machine, own, _) => KillWorkerAsync(machine, own)),
            new("first process killed", (machine, _, _) => KillPartsAsync(machine, ProcessPart.Program)),
            new("program killed", (machine, _, _) => KillPartsAsync(machine, ProcessPart.Program, ProcessPart.Worker)),
            new("supervisor killed", (machine, _, _) => KillPartsAsync(machine, ProcessPart.Supervisor)),
            new("supervisor frozen", (machine, own, stop) => FreezeAsync(machine, own, [ProcessPart.Supervisor], stop)),
            new("node and supervisor killed", KillBothAsync),
            new(KilledAfterUpload, KillAfterUploadAsync) { Victim = FindLeader() },
            .. !network.CanCut
                ? []
                : (ReadOnlySpan<Fault>)[new("machine cut off with a frozen supervisor", FreezeAndCutAsync)],
        ];

    /// <summary>
    /// Injects one fault and repairs it. The fault, its target and its random source are chosen up front.
    /// </summary>
    internal async Task MakeAsync(SeededRandom random, CancellationToken cancellation)
    {
        if (Draw(random) is not { } drawn)
        {
            return;
        }

        SeededRandom own = random.Fork();
        Machine victim = drawn.Victim ?? FindVictim(random);
        if (!_taken.TryAdd(victim, true))
        {
            return;
        }

        try
        {
            timeline.Begin(drawn.Name, $"machine {victim.Number}");
            await drawn.Make(victim, own, cancellation);
            timeline.Add($"{drawn.Name}: ended on machine {victim.Number}");
        }
        finally
        {
            _taken.TryRemove(victim, out _);
        }
    }

    /// <summary>Resumes or restarts all stopped processes and heals the network.</summary>
    internal async Task MendAsync()
    {
        foreach (Machine machine in machines)
        {
            foreach (MachineProcess process in machine.Find())
            {
                ProcessSignals.TrySend(process.Id, ProcessSignals.Continue);
            }

            if (machine.IsDown)
            {
                machine.Start();
            }
        }

        await network.HealAsync();
        timeline.Add("all faults cleared");
    }

    private Fault? Draw(SeededRandom random)
    {
        Fault[] all =
        [
            new("node killed", KillNodeAsync),
            new("machine killed", KillMachineAsync),
            new("machine killed", KillMachineAsync),
            new("machine frozen", (machine, own, stop) =>
                FreezeAsync(machine, own, [.. Enum.GetValues<ProcessPart>()], stop)
            ),
            new("node frozen", (machine, own, stop) => FreezeAsync(machine, own, [ProcessPart.Node], stop)),
            new("node stopped in order", StopAsync),
            new("hand-over", HandOverAsync),
            new("snapshot", SnapshotAsync),
            .. !FailingFlushes.ArePossible ? [] : (ReadOnlySpan<Fault>)[new("flushes fail", _flushes.FailAsync)],
            .. others(),
            .. hasProgram ? ProgramFaults : [],
            .. !network.CanCut
                ? []
                : (ReadOnlySpan<Fault>)
                    [
                        new("machine cut off", (machine, own, stop) =>
                            CutAsync(machine, own, isIn: true, isOut: true, stop)
                        ),
                        new("cut in one way", (machine, own, stop) =>
                        {
                            bool isIn = own.Chance(500);
                            return CutAsync(machine, own, isIn, !isIn, stop);
                        }),
                        new("bridge", BridgeAsync),
                        new("connections reset", (machine, _, _) => network.ResetAsync(machine.Number)),
                    ],
        ];
        Fault[] wanted = [.. all.Where(fault => fault.Name.Contains(only, StringComparison.Ordinal))];

        // Even the shortest run tests that a commit waits for its upload.
        Fault? first = _hasDrawn ? null : Array.Find(wanted, static fault => fault.Name == KilledAfterUpload);
        _hasDrawn = true;
        return first ?? (wanted.Length > 0 ? wanted[random.Next(0, wanted.Length - 1)] : null);
    }

    // Prefer the machine that runs the application, where the most can go wrong.
    private Machine FindVictim(SeededRandom random)
    {
        int drawn = random.Next(0, machines.Count - 1);
        bool isAny = random.Chance(300);
        return (hasProgram && !isAny ? FindLeader() : null) ?? machines[drawn];
    }

    private Machine? FindLeader() =>
        machines.FirstOrDefault(static each => each.Find().Any(static process => process.Part == ProcessPart.Program));

    private static Task AwayAsync(SeededRandom random, CancellationToken cancellation) =>
        Task.Delay(random.Next(TimeSpan.Zero, LongestAway), cancellation);

    private static Task KillPartsAsync(Machine machine, params ProcessPart[] parts)
    {
        machine.Signal(ProcessSignals.Kill, parts);
        return Task.CompletedTask;
    }

    private static Task KillWorkerAsync(Machine machine, SeededRandom random)
    {
        MachineProcess[] workers = [.. machine.Find().Where(static process => process.Part == ProcessPart.Worker)];
        if (workers.Length > 0)
        {
            ProcessSignals.TrySend(workers[random.Next(0, workers.Length - 1)].Id, ProcessSignals.Kill);
        }

        return Task.CompletedTask;
    }

    private static async Task KillNodeAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        machine.KillNode();
        await AwayAsync(random, cancellation);
        machine.Start();
    }

    private static async Task KillBothAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        machine.KillNode();
        machine.Signal(ProcessSignals.Kill, ProcessPart.Supervisor);
        await AwayAsync(random, cancellation);
        machine.Start();
    }

    private static async Task KillMachineAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        machine.KillAll();
        await AwayAsync(random, cancellation);
        machine.Start();
    }

    // An upload that its commit didn't wait for would be replicated a moment later. So the writer itself freezes the
    // node as soon as the commit returns, and then deletes the request (program.py).
    private static async Task KillAfterUploadAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        const int LooksMax = 100;
        string request = Path.Join(machine.Directory, "freeze-after-upload");
        foreach (MachineProcess node in machine.Find().Where(static each => each.Part == ProcessPart.Node).Take(1))
        {
            await File.WriteAllTextAsync(request + ".new", $"{node.Id}", cancellation);
            File.Move(request + ".new", request);
        }

        for (int looks = 0; looks < LooksMax && File.Exists(request); looks++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellation);
        }

        File.Delete(request);
        await KillMachineAsync(machine, random, cancellation);
    }

    private static async Task FreezeAsync(
        Machine machine,
        SeededRandom random,
        ProcessPart[] parts,
        CancellationToken cancellation
    )
    {
        machine.Signal(ProcessSignals.Stop, parts);
        await AwayAsync(random, cancellation);
        machine.Signal(ProcessSignals.Continue, parts);
    }

    private async Task FreezeAndCutAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        machine.Signal(ProcessSignals.Stop, ProcessPart.Supervisor);
        await CutAsync(machine, random, isIn: true, isOut: true, cancellation);
        machine.Signal(ProcessSignals.Continue, ProcessPart.Supervisor);
    }

    private async Task StopAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        if (await machine.StopAsync(cancellation) is { } wrong)
        {
            findings.Add(wrong);
            machine.KillAll();
        }

        await AwayAsync(random, cancellation);
        machine.Start();
    }

    // The transfer may fail, for example while there is no leader.
    private async Task HandOverAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        Machine from = machines[random.Next(0, machines.Count - 1)];
        using Process command = from.Launch([
            .. Machine.Graft,
            "leader",
            AddressOf(machine),
            "-c",
            AddressOf(from),
            "--timeout",
            "20s",
        ]);
        await command.WaitForExitAsync(cancellation);
        timeline.Add($"graft leader {AddressOf(machine)} exited with status {command.ExitCode}");
    }

    // Half of the time, kill the node during the snapshot.
    private async Task SnapshotAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        using Process command = machine.Launch([
            .. Machine.Graft,
            "snapshot",
            "now",
            "-c",
            AddressOf(machine),
            "--timeout",
            "20s",
        ]);
        if (random.Chance(500))
        {
            await Task.Delay(random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(1)), cancellation);
            await KillNodeAsync(machine, random, cancellation);
        }

        await command.WaitForExitAsync(cancellation);
        timeline.Add($"graft snapshot now -c {AddressOf(machine)} exited with status {command.ExitCode}");
    }

    private string AddressOf(Machine machine) => network.Find(machine.Number, ClusterPorts.Node).ToString();

    private async Task CutAsync(
        Machine machine,
        SeededRandom random,
        bool isIn,
        bool isOut,
        CancellationToken cancellation
    )
    {
        IEnumerable<(int From, int To)> ways = machines
            .Where(each => each != machine)
            .SelectMany(each =>
                (IEnumerable<(int, int)>)
                    [
                        .. isIn ? [(each.Number, machine.Number)] : ReadOnlySpan<(int, int)>.Empty,
                        .. isOut ? [(machine.Number, each.Number)] : ReadOnlySpan<(int, int)>.Empty,
                    ]
            );
        await CutAsync(ways, random, cancellation);
    }

    // The machine reaches both others, which can't reach each other.
    private async Task BridgeAsync(Machine machine, SeededRandom random, CancellationToken cancellation)
    {
        int[] both = [.. machines.Where(each => each != machine).Select(static each => each.Number)];
        await CutAsync([(both[0], both[1]), (both[1], both[0])], random, cancellation);
    }

    private async Task CutAsync(
        IEnumerable<(int From, int To)> ways,
        SeededRandom random,
        CancellationToken cancellation
    )
    {
        if (Interlocked.Exchange(ref _isCut, 1) != 0)
        {
            return;
        }

        foreach ((int from, int to) in ways)
        {
            await network.CutAsync(from, to);
        }

        await Task.Delay(random.Next(TimeSpan.FromSeconds(1), 2 * LongestAway), cancellation);
        await network.HealAsync();
        Volatile.Write(ref _isCut, 0);
    }
}
