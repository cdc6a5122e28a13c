using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The smallest unit of an import: a row or a SQL statement.</summary>
/// <param name="Line">The line on which the step starts, or the element number in a JSON array.</param>
/// <param name="Statement">The statement to execute.</param>
/// <param name="Size">The approximate size in a request, in bytes.</param>
internal readonly record struct ImportStep(long Line, SqlStatement Statement, int Size)
{
    /// <summary>The line on which the previous step's transaction begins, if this step continues it, or zero.</summary>
    internal long ContinuedLine { get; init; }

    /// <summary>Whether the step must be in the same request as the previous one.</summary>
    internal bool JoinsPrevious { get; init; }

    /// <summary>Whether the step runs with foreign keys off.</summary>
    internal bool AreKeysOff { get; init; }
}
