using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>A client of a <see cref="Subject"/> that runs several queries before writing.</summary>
/// <param name="Random">The client's random source.</param>
/// <param name="AskAsync">
/// Runs a query, and also returns the number of commands in the state that the query saw.
/// </param>
/// <param name="WriteAsync">
/// Writes a command. The callback first receives the name that identifies the command in the simulation.
/// </param>
/// <param name="PauseAsync">Waits, unless the run is about to end.</param>
/// <param name="Mark">Counts an outcome for the run's report.</param>
/// <param name="CountApplied">Returns the number of commands that any node has applied.</param>
internal sealed record MultiStepClient(
    SeededRandom Random,
    Func<ReadOnlyMemory<byte>, ReadConsistency, Task<(QueryResult Result, int Length)>> AskAsync,
    Func<ReadOnlyMemory<byte>, Action<string>, Task<WriteResult>> WriteAsync,
    Func<TimeSpan, Task> PauseAsync,
    Action<string> Mark,
    Func<int> CountApplied
);
