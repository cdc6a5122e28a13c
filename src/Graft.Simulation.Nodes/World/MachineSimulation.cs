using System.Diagnostics.CodeAnalysis;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>
/// Tests your state machine by deterministic simulation: runs it on simulated clusters with injected faults, and checks
/// that the results its callers received are linearizable.
/// </summary>
/// <remarks>
/// <para>
/// The nodes and clients are the production code. Machines, disks, networks and clocks are simulated on one thread and
/// driven by a seed, so the same seed reproduces the same run. Machines lose power, and are killed, paused, partitioned
/// and replaced. Snapshots are taken and installed.
/// </para>
/// <para>
/// The reference model is the state machine itself: a fresh instance executes the same commands one at a time, and must
/// return the same result that each caller received, and the same result for each query at its position. This finds
/// nondeterminism and incomplete snapshots. It does not check that the state machine does what you intend, which is the
/// job of your own tests.
/// </para>
/// <para>
/// Everything that the state machine awaits must resume on the context that awaited it. It must not use threads, the
/// thread pool or the system clock.
/// </para>
/// </remarks>
public sealed class MachineSimulation
{
    /// <summary>The maximum command size that a simulated cluster accepts, in bytes.</summary>
    public const int CommandBytesMax = 7_900;

    private readonly Func<IStateMachine> _machine;
    private readonly Func<SeededRandom, ReadOnlyMemory<byte>> _command;

    /// <summary>Creates a simulation without running it.</summary>
    /// <param name="machine">Creates a new, empty state machine. Called each time that a node starts.</param>
    /// <param name="command">
    /// Generates a command of at most <see cref="CommandBytesMax"/> bytes. It must take all randomness from its
    /// argument.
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
    /// <param name="command">Generates a command. It must take all randomness from its argument.</param>
    /// <param name="read">Reads a value from the state machine, which is compared as JSON.</param>
    /// <typeparam name="TMachine">The state machine type.</typeparam>
    /// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
    /// <typeparam name="TResult">The type of a command's result.</typeparam>
    [RequiresUnreferencedCode("JSON by reflection. Where code is trimmed, use the constructor.")]
    [RequiresDynamicCode("JSON by reflection. Where code is compiled ahead of time, use the constructor.")]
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
}
