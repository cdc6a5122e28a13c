using System.Globalization;
using System.Reflection;
using System.Text.Json;
using Graft.Simulation.Nodes;
using Graft.Testing;

namespace Graft.Simulation.Tests;

/// <summary>Checks that simulating a user's state machine finds mistakes that don't show on a single node.</summary>
public sealed class MachineSimulationTests
{
    private static readonly MethodInfo[] None = [];

    [Fact]
    public void A_machine_that_reads_the_clock_is_found() =>
        AssertFound(
            new Counter { Answer = static (total, _) => total + Environment.TickCount64 },
            "the same commands produce the same results"
        );

    [Fact]
    public void A_machine_whose_snapshots_lack_something_is_found() =>
        AssertFound(new Counter { Saves = static _ => 0 }, "the same commands produce the same results");

    [Fact]
    public void A_machine_whose_answers_depend_on_earlier_starts_is_found()
    {
        long starts = 0;
        AssertFound(
            () =>
            {
                long start = starts++;
                return new Counter { Answer = (total, _) => total + start };
            },
            "the same commands produce the same results"
        );
    }

    [Fact]
    public void A_machine_that_fails_to_save_is_found() =>
        AssertFound(new Counter { Saves = static _ => throw new InvalidOperationException("Unsaved.") }, "Unsaved.");

    [Fact]
    public void A_machine_that_throws_is_found() =>
        AssertFound(
            new Counter
            {
                Answer = static (total, _) => total > 20 ? throw new InvalidOperationException("Too many.") : total,
            },
            "Too many."
        );

    [Fact]
    [Trait("Tier", "All")]
    public void A_correct_machine_is_linearizable_and_a_seed_is_deterministic()
    {
        MachineSimulation simulation = Simulate(static () => new Counter());

        SimulationReport first = simulation.Run(seeds: 2, from: 3);
        SimulationReport second = simulation.Run(seeds: 2, from: 3);

        Assert.True(first.IsLinearizable, first.ToString());
        Assert.Equal(first, second);
        Assert.True(first is { Writes: > 100, Reads: > 50, Faults: > 0 }, first.ToString());
    }

    [Fact]
    public void The_tutorial_shows_the_code_that_is_run_here()
    {
        string page = File.ReadAllText(Path.Combine(SourceTree.Root, "docs", "library", "test-your-state-machine.md"));
        string folder = Path.Combine(SourceTree.Root, "tests", "simulation", "Graft.Simulation.Tests", "Tutorial");

        foreach (string file in Directory.GetFiles(folder))
        {
            // The page shows the full number of seeds.
            string code = File.ReadAllText(file)
                .Replace("Graft.Testing.TestTier.Size(quick: 2, all: 4, soak: 10)", "10", StringComparison.Ordinal);
            Assert.Contains($"```csharp\n{code}```\n", page, StringComparison.Ordinal);
        }
    }

    // A misspelled name silently bans nothing.
    [Fact]
    public void Each_symbol_that_state_machines_are_warned_of_exists()
    {
        string[] lines = File.ReadAllLines(Path.Combine(SourceTree.Root, "src", "BannedSymbols.StateMachines.txt"));

        Assert.NotEmpty(lines);
        Assert.All(lines, static line => Assert.True(Exists(line.Split(';')[0]), line));
    }

    private static bool Exists(string id)
    {
        string name = id[2..].Split('(')[0];
        int parameters = id.Contains('(', StringComparison.Ordinal) ? id.Count(static letter => letter == ',') + 1 : 0;
        int dot = name.LastIndexOf('.');
        return id[0] switch
        {
            'T' => Find(name) is not null,
            'P' => Find(name[..dot])?.GetProperty(name[(dot + 1)..]) is not null,
            _ when name.EndsWith("#ctor", StringComparison.Ordinal) => Find(name[..dot])?.GetConstructor([])
                is not null,
            _ => (Find(name[..dot])?.GetMethods() ?? None).Any(method =>
                method.Name == name[(dot + 1)..] && method.GetParameters().Length == parameters
            ),
        };
    }

    private static Type? Find(string name) =>
        (
            (string[])
                [
                    "System.Private.CoreLib",
                    "System.Runtime",
                    "System.Net.Http",
                    "System.Security.Cryptography",
                    "System.Threading.Tasks.Parallel",
                ]
        )
            .Select(assembly => Type.GetType($"{name}, {assembly}"))
            .FirstOrDefault(static type => type is not null);

    private static MachineSimulation Simulate(Func<Counter> machine) =>
        MachineSimulation.Of<Counter, long, long>(
            machine,
            static random => random.Next(1, 9),
            static counter => counter.Total
        );

    private static void AssertFound(Counter like, string rule) =>
        AssertFound(() => new Counter { Answer = like.Answer, Saves = like.Saves }, rule);

    private static void AssertFound(Func<Counter> machine, string rule)
    {
        SimulationReport report = Simulate(machine).Run(seeds: 20);

        Assert.False(report.IsLinearizable);
        Assert.Contains(rule, report.Failure, StringComparison.Ordinal);
        Assert.Contains(
            string.Create(CultureInfo.InvariantCulture, $"seed {report.FailedSeed}"),
            report.ToString(),
            StringComparison.Ordinal
        );
    }

    private sealed class Counter : IStateMachine<long, long>
    {
        internal long Total { get; private set; }

        internal Func<long, AppliedAt, long> Answer { get; init; } = static (total, _) => total;

        internal Func<long, long> Saves { get; init; } = static total => total;

        public long Apply(long command, AppliedAt at) => Answer(Total += command, at);

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, Saves(Total));

        public void Load(Stream snapshot) => Total = JsonSerializer.Deserialize<long>(snapshot);
    }
}
