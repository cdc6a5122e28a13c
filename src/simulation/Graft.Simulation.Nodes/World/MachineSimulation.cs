using System.Diagnostics.CodeAnalysis;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Tests your state machine by deterministic simulation: runs the state machine on simulated clusters with injected
/// faults, and checks that the results that callers receive are linearizable.
/// </summary>
/// <remarks>
/// <para>
/// The nodes and clients are the production code. Machines, disks, networks and clocks are simulated on one thread and
/// driven by a seed, so the same seed reproduces the same run. Machines lose power, and are killed, paused, partitioned
/// and replaced. Snapshots are taken and installed.
/// </para>
/// <para>
/// The reference model is the state machine itself. A fresh instance executes the same commands one at a time, and must
/// return the result that each caller received, for commands and for queries at the same position. This comparison
/// finds nondeterminism and incomplete snapshots. It does not check your business logic, which is the job of your own
/// tests.
/// </para>
/// <para>
/// Every await in the state machine must resume on the original synchronization context. The state machine must not use
/// threads, the thread pool or the system clock.
/// </para>
/// </remarks>
public sealed class MachineSimulation
{
    /// <summary>The maximum command size that a simulated cluster accepts, in bytes.</summary>
    public const int CommandBytesMax = 7_900;

    private readonly Func<IStateMachine> _machine;
    private readonly Func<SeededRandom, ReadOnlyMemory<byte>> _command;

    /// <summary>Creates a simulation. Call <see cref="Run"/> to start it.</summary>
    /// <param name="machine">
    /// Creates a new, empty state machine. Called each time that a node starts, and once per seed for the reference
    /// model.
    /// </param>
    /// <param name="command">
    /// Generates a command of at most <see cref="CommandBytesMax"/> bytes. All randomness must come from the supplied
    /// generator.
    /// </param>
    public MachineSimulation(Func<IStateMachine> machine, Func<SeededRandom, ReadOnlyMemory<byte>> command)
    {
        ArgumentNullException.ThrowIfNull(machine);
        ArgumentNullException.ThrowIfNull(command);
        (_machine, _command) = (machine, command);
    }

    /// <summary>Generates a query for the state machine. By default, queries are empty.</summary>
    public Func<SeededRandom, ReadOnlyMemory<byte>> Query { get; init; } = static _ => default;

    /// <summary>
    /// The duration of the fault phase in each run, in simulated seconds. Must be positive. A recovery phase follows
    /// it.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is zero or negative.</exception>
    public int Seconds
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value);
            field = value;
        }
    } = 20;

    /// <summary>
    /// Receives a line-by-line trace with timestamps in simulated milliseconds, or null for no trace. Intended for one
    /// seed at a time.
    /// </summary>
    public Action<string>? Trace { get; init; }

    /// <summary>
    /// Creates a simulation of a typed state machine. Commands and results are serialized as JSON, as with
    /// <c>AddGraft</c>.
    /// </summary>
    /// <param name="machine">Creates a new, empty state machine.</param>
    /// <param name="command">Generates a command. All randomness must come from the supplied generator.</param>
    /// <param name="read">Reads a value from the state machine. The values are compared as JSON.</param>
    /// <typeparam name="TMachine">The state machine type.</typeparam>
    /// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
    /// <typeparam name="TResult">The type of a command's result.</typeparam>
    [RequiresUnreferencedCode(
        "Uses reflection-based JSON serialization. In a trimmed application, use the constructor instead."
    )]
    [RequiresDynamicCode("Uses reflection-based JSON serialization. With Native AOT, use the constructor instead.")]
    public static MachineSimulation Of<TMachine, TCommand, TResult>(
        Func<TMachine> machine,
        Func<SeededRandom, TCommand> command,
        Func<TMachine, object?> read
    )
        where TMachine : IStateMachine<TCommand, TResult>
    {
        ArgumentNullException.ThrowIfNull(machine);
        ArgumentNullException.ThrowIfNull(command);
        ArgumentNullException.ThrowIfNull(read);
        return new MachineSimulation(
            () => new TypedMachine<TMachine, TCommand, TResult>(machine(), read),
            random => TypedMachine<TMachine, TCommand, TResult>.Encode(command(random))
        );
    }

    /// <summary>Runs consecutive seeds, stopping at the first failure.</summary>
    /// <param name="seeds">
    /// The number of seeds. Must be positive. Each simulates a different cluster with different faults, and takes about
    /// a second.
    /// </param>
    /// <param name="from">
    /// The first seed. Pass <see cref="SimulationReport.FailedSeed"/> to reproduce a failure.
    /// </param>
    public SimulationReport Run(int seeds, ulong from = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(seeds);
        var report = new SimulationReport();
        for (ulong seed = from; seed - from < (ulong)seeds && report.IsLinearizable; seed = unchecked(seed + 1))
        {
            var subject = new Subject(_ => _machine(), _command, Query);
            report = report.With(
                NodeWorld.Run(
                    seed,
                    new NodeRunSettings
                    {
                        Seconds = Seconds,
                        Trace = Trace,
                        Subject = subject,
                    }
                )
            );
        }

        return report;
    }

    /// <summary>
    /// Verifies that a state machine that was restored from a snapshot returns the same results, for commands and for
    /// reads, as one that replayed the log. This finds incomplete snapshots, and code that depends on the order of a
    /// <see cref="HashSet{T}"/> or <see cref="Dictionary{TKey, TValue}"/>.
    /// </summary>
    /// <param name="seeds">
    /// The number of seeds. Must be positive. Each applies 200 commands and restores about 20 snapshots. No cluster is
    /// simulated, so a seed takes only milliseconds.
    /// </param>
    /// <param name="from">The first seed.</param>
    /// <exception cref="CheckFailedException">A result differs. The message names the seed and the command.</exception>
    public async Task VerifySnapshotsAsync(int seeds, ulong from = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(seeds);
        for (ulong seed = from; seed - from < (ulong)seeds; seed = unchecked(seed + 1))
        {
            await using var check = new SnapshotCheck(_machine, seed);
            await check.RunAsync(_command, Query);
        }
    }
}
