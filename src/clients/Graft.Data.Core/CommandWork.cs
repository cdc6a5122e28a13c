namespace Graft.Data;

/// <summary>A command or batch to execute.</summary>
/// <param name="Connection">The command's connection.</param>
/// <param name="Transaction">The command's transaction.</param>
/// <param name="Timeout">The timeout in seconds, or 0 for no limit.</param>
/// <param name="Bind">Returns the statements with their parameter values bound.</param>
/// <param name="Operation">The name of the public method, for error messages.</param>
internal readonly record struct CommandWork(
    GraftConnection? Connection,
    GraftTransaction? Transaction,
    int Timeout,
    Func<BoundStatement[]> Bind,
    string Operation
)
{
    /// <summary>Whether an error rolls back all of the statements, even within a transaction.</summary>
    internal bool IsAtomic { get; init; }
}
