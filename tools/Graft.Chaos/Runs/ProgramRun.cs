using System.Diagnostics;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>Tests an unmodified application with a SQLite file and uploads under <c>graft run</c>.</summary>
internal sealed class ProgramRun : LayerRun
{
    private const int Clients = 4;
    private const int Workers = 3;

    // The journal modes and locking modes. Consecutive seeds cycle through them.
    private static readonly string[] Modes =
    [
        "wal exclusive",
        "wal normal",
        "delete normal",
        "persist normal",
        "truncate normal",
        "delete exclusive",
    ];

    private readonly ProgramClient[] _clients;
    private readonly ProgramJudge _judge;
    private readonly PageCopies _copies;
    private IReadOnlyList<Fault> _others = [];

    internal ProgramRun(ChaosOptions options, MachineNetwork network)
        : base(options, network)
    {
        Directory.CreateDirectory(Notes);
        Uri[] proxies =
        [
            .. Enumerable
                .Range(1, Count)
                .Select(number => new Uri($"http://{network.Find(number, ClusterPorts.Door)}/")),
        ];
        _copies = new PageCopies(Nodes);
        _judge = new ProgramJudge(Notes, proxies, Findings);
        _clients =
        [
            .. Enumerable
                .Range(1, Clients)
                .Select(number => new ProgramClient($"h{number}", Notes, proxies, Random.Fork(), Findings)),
        ];
    }

    private static string[] Program { get; } =
    [
        File.Exists("/usr/bin/python3") ? "/usr/bin/python3" : "python3",
        Path.Join(AppContext.BaseDirectory, "program.py"),
    ];

    private string Notes => Path.Join(Root, "notes");

    public override void Dispose()
    {
        Array.ForEach(_clients, static client => client.Dispose());
        _judge.Dispose();
        _copies.Dispose();
        base.Dispose();
    }

    protected override IReadOnlyList<string> ArgumentsFor(int machine)
    {
        string port = $"{Network.Find(machine, ClusterPorts.Program).Port}";
        return
        [
            "run",
            Nodes[machine - 1],
            "-c",
            string.Join(',', Nodes),
            "--allow-anonymous",
            "--data",
            "data",
            "--database",
            "app.db",
            "--files",
            "uploads",
            "--listen",
            $"{Network.Find(machine, ClusterPorts.Door)}={port}",
            "--",
            .. Program,
            "serve",
            port,
            Notes,
            $"{machine}",
            $"{Workers}",
        ];
    }

    protected override async Task PrepareAsync()
    {
        var clocks = await WrongClocks.BuildAsync(Root);
        string mode = Modes[Options.Seed % (ulong)Modes.Length];
        Console.WriteLine($"  journal mode and locking mode: {mode}");
        foreach (Machine machine in Machines)
        {
            machine.Environment["CHAOS_SQLITE_MODE"] = mode;
            clocks?.Give(machine);
        }

        var disks = new LostDisks(Machines, Nodes, Findings);
        _others =
        [
            new Fault("disk lost", (machine, random, stop) =>
                WhenCompleteAsync(disks.LoseAsync, machine, random, stop)
            ),
            new Fault("log spoiled", (machine, random, stop) =>
                WhenCompleteAsync(disks.SpoilAsync, machine, random, stop)
            ),
            .. clocks is null ? [] : (ReadOnlySpan<Fault>)[new("clock wrong", WrongClocks.JumpAsync)],
        ];
    }

    // At most one machine may be without the database at a time.
    private async Task WhenCompleteAsync(
        Func<Machine, SeededRandom, CancellationToken, Task> make,
        Machine machine,
        SeededRandom random,
        CancellationToken stop
    )
    {
        if (await _copies.WaitUntilCompleteAsync(new ClusterCommands(Machines, Nodes), stop))
        {
            await make(machine, random, stop);
        }
    }

    protected override MachineFaults NewFaults() =>
        new(Machines, Network, Timeline, Findings, hasProgram: true, Options.Only, () => _others);

    protected override Task BeginAsync(CancellationToken cancellation) => JudgeAsync("at the start", cancellation);

    protected override Task CallAsync(CancellationToken stop)
    {
        var commands = new SecondCommands(Machines, [.. Program, "once", Notes, "x1"], Random.Fork());
        return Task.WhenAll([
            commands.RunAsync(stop),
            .. _clients.Select(client => Task.Run(() => client.RunAsync(stop), CancellationToken.None)),
        ]);
    }

    protected override Task JudgeAsync(string when, CancellationToken cancellation) =>
        _judge.JudgeAsync(when, cancellation);

    protected override async Task EndAsync(CancellationToken cancellation)
    {
        await CompareAsync(cancellation);
        var lives = new ProgramLives(Notes, Machines, Findings);
        lives.Judge();
        if (lives.LeftBehind > 0)
        {
            Console.WriteLine(
                $"  {lives.LeftBehind} application instances kept running after both their node and their "
                    + "supervisor were killed or frozen"
            );
        }
    }

    protected override string Describe()
    {
        IReadOnlyList<WriterNotes> notes = WriterNotes.ReadAll(Notes);
        return $"{notes.Sum(static each => (long)each.Confirmed.Count)} commits acknowledged, "
            + $"{notes.Sum(static each => (long)each.Failed)} failed";
    }

    // Move the application to each machine in turn. Each start builds its file from that machine's own copy.
    private async Task CompareAsync(CancellationToken cancellation)
    {
        await File.WriteAllTextAsync(Path.Join(Notes, "quiet"), "", cancellation);
        await Task.Delay(TimeSpan.FromSeconds(2), cancellation);
        var digests = new List<string?>();
        foreach (Machine machine in Machines)
        {
            if (!await MoveAsync(machine, cancellation))
            {
                Findings.Add($"failed to move the application to machine {machine.Number}");
                return;
            }

            digests.Add(await _judge.JudgeAsync($"on machine {machine.Number}", cancellation));
        }

        if (digests.Distinct(StringComparer.Ordinal).Count() != 1)
        {
            Findings.Add($"the machines' copies of the database differ: {string.Join(", ", digests)}");
        }
    }

    private async Task<bool> MoveAsync(Machine machine, CancellationToken cancellation)
    {
        const int TriesMax = 20;
        const int LooksMax = 100;
        string to = Nodes[machine.Number - 1];
        for (int tries = 0; tries < TriesMax; tries++)
        {
            using Process typed = machine.Launch([.. Machine.Graft, "leader", to, "-c", to, "--timeout", "30s"]);
            await typed.WaitForExitAsync(cancellation);
            for (int looks = 0; looks < LooksMax; looks++)
            {
                if (machine.Find().Any(static process => process.Part == ProcessPart.Program))
                {
                    return true;
                }

                await Task.Delay(200, cancellation);
            }
        }

        return false;
    }
}
