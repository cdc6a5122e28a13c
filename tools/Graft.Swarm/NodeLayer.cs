using System.Globalization;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>Simulates complete nodes and their clients.</summary>
/// <param name="name">The layer name.</param>
/// <param name="simulatedSeconds">How long faults are injected.</param>
/// <param name="makeSubject">
/// Creates the state machine under test for a seed, or returns null to use the simulator's built-in list.
/// </param>
/// <param name="arguments">The command line, if the layer supports effects replication.</param>
internal sealed class NodeLayer(
    string name,
    int simulatedSeconds,
    Func<ulong, Subject?> makeSubject,
    Arguments? arguments = null
) : SeedLayer
{
    // Every third seed uses interactive transactions.
    private const int TransactionsEach = 3;

    // Of the seeds with effects replication, runs of this many start with it and switch to it in turn.
    private const int StartsEach = 4;

    // Every fifth seed with effects replication has subscribers to row changes.
    private const int SubscribersEach = 5;

    // Every fourth seed of the sqlite layer also runs drivers.
    private const int DriversEach = 4;

    // From here on, even seeds upgrade from the previous SQL rule set, and the other seeds from set 1.
    private const ulong PreviousRulesFrom = 10_000;

    private readonly SortedDictionary<string, long> _faults = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _marks = new(StringComparer.Ordinal);
    private long _turns;
    private long _acknowledged;
    private long _readsServed;
    private TimeSpan _simulated;

    internal override string EventName => "turns";

    internal override string TraceName => "events (ms, source, event)";

    internal override long Events => _turns;

    internal override string Simulated => CoreLayer.Format(_simulated);

    internal override SeedOutcome Simulate(ulong seed, Action<string>? trace)
    {
        Subject? subject = makeSubject(seed);
        NodeSeedReport report = NodeWorld.Run(
            seed,
            new NodeRunSettings
            {
                Seconds = simulatedSeconds,
                Faults = arguments?.Faults,
                ReplicatesEffects = subject is null && arguments?.UsesEffects(seed) == true,
                EndsInOutage = subject is null && seed % 7 == 6,
                Trace = trace,
                Subject = subject,
            }
        );
        var outcome = new SeedOutcome(seed, report.Options, report.Digest, report.Failure, report.Where, () =>
            Count(report)
        );
        bool hasDrivers = arguments is { IsSqlite: true } && arguments.UsesEffects(seed) && seed % DriversEach == 1;
        return hasDrivers && report.Failure is null ? SimulateDrivers(outcome, trace) : outcome;
    }

    internal override string ReplayCommand(ulong seed) =>
        string.Join(
            ' ',
            [
                CoreLayer.ReplayCommand(name, PlantedBug.Property, seed, simulatedSeconds),
                .. arguments?.WorkloadOptions ?? [],
            ]
        );

    internal static Subject MakeDatabase(ulong seed, bool usesEffects, bool forcesWriteLock)
    {
        if (!forcesWriteLock && HasSubscribers(seed, usesEffects))
        {
            return SqliteSubject.Make(new ChangeSubscribers());
        }

        if (forcesWriteLock || RunsTransactions(seed, usesEffects))
        {
            return SqliteSubject.Make(new OpenTransactions { UsesLock = true });
        }

        EffectsStart effects =
            !usesEffects ? EffectsStart.Never
            : seed / StartsEach % 2 == 0 ? EffectsStart.AtCreation
            : EffectsStart.UnderLoad;
        bool upgradesFromPrevious = seed >= PreviousRulesFrom && seed % 2 == 0;
        return SqliteSubject.Make(upgradesFromPrevious, effects, limitsFts4: !upgradesFromPrevious);
    }

    /// <summary>Returns whether a seed runs transactions, which take the write lock.</summary>
    internal static bool RunsTransactions(ulong seed, bool usesEffects) =>
        usesEffects && seed % TransactionsEach == 0 && !HasSubscribers(seed, usesEffects);

    private static bool HasSubscribers(ulong seed, bool usesEffects) => usesEffects && seed % SubscribersEach == 1;

    internal override void PrintSums(long seeds, double seconds)
    {
        Console.WriteLine(Columns.Wrap("faults:", _faults.Select(static fault => $"{fault.Key} {fault.Value}")));
        Console.WriteLine(Columns.Wrap("marks:", _marks.Select(static mark => $"{mark.Key} {mark.Value}")));
        string[] unhit =
        [
            .. Enum.GetNames<NodeMark>().Concat(Enum.GetNames<EffectsMark>()).Where(mark => !_marks.ContainsKey(mark)),
        ];
        if (unhit.Length > 0)
        {
            Console.WriteLine(Columns.Wrap($"never hit{(seeds < 100 ? " (expected in a short run)" : "")}:", unhit));
        }

        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{_acknowledged} writes acknowledged, {_readsServed} reads served; {seconds:0.0} s"
            )
        );
    }

    internal override Dictionary<string, object> Summarize(ulong from, long seeds, double seconds, object failures) =>
        new(StringComparer.Ordinal)
        {
            ["from"] = from,
            ["seeds"] = seeds,
            ["events"] = _turns,
            ["simulatedSeconds"] = _simulated.TotalSeconds,
            ["seconds"] = seconds,
            ["acknowledged"] = _acknowledged,
            ["readsServed"] = _readsServed,
            ["failures"] = failures,
            ["faults"] = _faults,
            ["marks"] = _marks,
        };

    // The subject's wrapper changes commands and results, so the handler needs a cluster of plain SQL nodes.
    private SeedOutcome SimulateDrivers(SeedOutcome first, Action<string>? trace)
    {
        DiskCluster ended = DriverWorkload.Simulate(first.Seed, trace);
        (long turns, Dictionary<string, long> counts) = (ended.Loop.Turns, ended.Counts);
        return first with
        {
            Options = $"{first.Options}, then drivers",
            Digest = first.Digest ^ ended.Loop.Digest,
            Failure = ended.Loop.Failure,
            Where = ended.Loop.Where,
            Count = () =>
            {
                first.Count();
                _turns += turns;
                Add(_marks, counts);
            },
        };
    }

    private void Count(NodeSeedReport report)
    {
        _turns += report.Turns;
        _simulated += report.Simulated;
        _acknowledged += report.Acknowledged;
        _readsServed += report.ReadsServed;
        Add(_faults, report.Faults);
        Add(_marks, report.Marks);
    }

    private static void Add(SortedDictionary<string, long> sums, IReadOnlyDictionary<string, long> counts)
    {
        foreach ((string name, long count) in counts)
        {
            sums[name] = sums.GetValueOrDefault(name) + count;
        }
    }
}
