using System.Diagnostics;
using System.Globalization;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>
/// A chaos run: three machines, clients that record their results, rounds of faults, and a check after each round.
/// </summary>
internal abstract class LayerRun : IDisposable
{
    internal const int Count = 3;

    /// <summary>
    /// The number of machines that have an address. Those outside the cluster are for faults that need an extra
    /// machine.
    /// </summary>
    internal const int Places = 5;

    // After each round, the machines are repaired and the data is checked.
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(60);

    private readonly List<Machine> _started = [];

    protected LayerRun(ChaosOptions options, MachineNetwork network)
    {
        (Options, Network) = (options, network);
        Root = options.Keep ?? Directory.CreateTempSubdirectory("graft-chaos-").FullName;
        Directory.CreateDirectory(Root);
        Timeline = new Timeline(Path.Join(Root, "timeline"));
        Findings = new Findings(Timeline);
        Random = new SeededRandom(options.Seed);
    }

    protected ChaosOptions Options { get; }

    /// <summary>The directory of logs, data and histories.</summary>
    protected string Root { get; }

    protected MachineNetwork Network { get; }

    protected Timeline Timeline { get; }

    protected Findings Findings { get; }

    protected SeededRandom Random { get; }

    /// <summary>The cluster's machines, in order.</summary>
    protected IReadOnlyList<Machine> Machines { get; private set; } = [];

    /// <summary>The addresses of all nodes.</summary>
    protected IReadOnlyList<string> Nodes => [.. Enumerable.Range(1, Count).Select(AddressOf)];

    /// <summary>Returns the address of a machine's node.</summary>
    protected string AddressOf(int machine) => Network.Find(machine, ClusterPorts.Node).ToString();

    /// <summary>Runs to completion.</summary>
    /// <returns>The exit code: 0 if no guarantee was violated.</returns>
    internal async Task<int> RunAsync(CancellationToken cancellation)
    {
        Console.WriteLine($"{Options.Command}\n  {Root}");
        Machines = [.. Enumerable.Range(1, Count).Select(number => NewMachine(number, ArgumentsFor(number)))];
        await PrepareAsync();
        try
        {
            await BreakAsync(cancellation);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            Console.WriteLine("canceled");
            return 1;
        }
        finally
        {
            _started.ForEach(static machine => machine.KillAll());
            await CleanAsync();
        }

        if (Findings.Count > 0)
        {
            Console.WriteLine($"Logs, data and histories: {Root}\nTo run again: {Options.Command}");
            return 1;
        }

        if (Options.Keep is null)
        {
            Directory.Delete(Root, recursive: true);
        }

        return 0;
    }

    public virtual void Dispose() => GC.SuppressFinalize(this);

    /// <summary>Creates a machine whose processes are killed when the run ends.</summary>
    /// <param name="number">The machine number, from 1 to <see cref="Places"/>.</param>
    /// <param name="arguments">The arguments to <c>graft</c> that start its node.</param>
    protected Machine NewMachine(int number, IReadOnlyList<string> arguments)
    {
        var machine = new Machine(number, Path.Join(Root, $"machine{number}"), Network)
        {
            Arguments = arguments,
            Installed = InstalledAtFirst,
        };
        _started.Add(machine);
        return machine;
    }

    /// <summary>Prepares the machines before their first start.</summary>
    protected virtual Task PrepareAsync() => Task.CompletedTask;

    /// <summary>Undoes <see cref="PrepareAsync"/>, after all processes have exited.</summary>
    protected virtual Task CleanAsync() => Task.CompletedTask;

    /// <summary>The graft command that all machines use at first.</summary>
    protected virtual IReadOnlyList<string> InstalledAtFirst => Machine.Graft;

    /// <summary>Returns the arguments to <c>graft</c> that start a machine's node.</summary>
    protected abstract IReadOnlyList<string> ArgumentsFor(int machine);

    /// <summary>Brings the newly started nodes into service.</summary>
    protected abstract Task BeginAsync(CancellationToken cancellation);

    /// <summary>Runs the clients until <c>stop</c> is canceled.</summary>
    protected abstract Task CallAsync(CancellationToken stop);

    /// <summary>Performs the next step that must run between faults.</summary>
    /// <returns>True if no steps remain.</returns>
    protected virtual Task<bool> AdvanceAsync(CancellationToken cancellation) => Task.FromResult(true);

    /// <summary>Checks the data while clients keep running. All machines are up.</summary>
    protected abstract Task JudgeAsync(string when, CancellationToken cancellation);

    /// <summary>Runs the final check after the clients have stopped.</summary>
    protected abstract Task EndAsync(CancellationToken cancellation);

    /// <summary>Returns a human-readable summary of the clients' operations.</summary>
    protected abstract string Describe();

    /// <summary>Creates the fault injector.</summary>
    protected abstract MachineFaults NewFaults();

    private async Task BreakAsync(CancellationToken cancellation)
    {
        foreach (Machine machine in Machines)
        {
            machine.Start();
        }

        using var watched = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task watching = WatchAsync(watched.Token);
        await BeginAsync(cancellation);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task calling = CallAsync(stop.Token);
        MachineFaults faults = NewFaults();
        long start = Stopwatch.GetTimestamp();
        var minutes = TimeSpan.FromMinutes(Options.Minutes);
        bool isDone = false;
        for (int round = 1; !isDone && Findings.Count == 0; round++)
        {
            long began = Stopwatch.GetTimestamp();
            while (!isDone && Stopwatch.GetElapsedTime(began) < Round && Findings.Count == 0)
            {
                await MakeFaultsAsync(faults, cancellation);
                isDone = await AdvanceAsync(cancellation) && Stopwatch.GetElapsedTime(start) >= minutes;
            }

            await faults.MendAsync();
            await JudgeAsync($"after round {round}", cancellation);
            Tell("", start);
        }

        await stop.CancelAsync();
        await calling;
        if (Findings.Count == 0)
        {
            await EndAsync(cancellation);
        }

        await watched.CancelAsync();
        await watching;
        Tell(Findings.Count == 0 ? "passed: " : "FAILED: ", start);
    }

    private void Tell(string result, long start) =>
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{result}{Stopwatch.GetElapsedTime(start).TotalMinutes:F1} minutes, {Describe()}; {Timeline.Summary}"
            )
        );

    // Inject one fault, or two or three overlapping ones, then pause for a time that may or may not allow full
    // recovery.
    private async Task MakeFaultsAsync(MachineFaults faults, CancellationToken cancellation)
    {
        int count =
            Random.Chance(600) ? 1
            : Random.Chance(700) ? 2
            : 3;
        var making = new List<Task>();
        for (int made = 0; made < count; made++)
        {
            making.Add(faults.MakeAsync(Random, cancellation));
            await Task.Delay(Random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(3)), CancellationToken.None);
        }

        await Task.WhenAll(making);
        await Task.Delay(Random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(10)), cancellation);
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            foreach (string wrong in Machines.Select(static machine => machine.FindEnd()).OfType<string>())
            {
                Findings.Add(wrong);
            }

            await Task.Delay(TimeSpan.FromSeconds(1), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
