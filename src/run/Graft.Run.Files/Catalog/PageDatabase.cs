namespace Graft.Run.Files;

/// <summary>One of the databases that share a log.</summary>
/// <param name="Name">The name by which commands refer to the database: its path in the tree.</param>
/// <param name="Id">The ID of the file that stores the pages.</param>
/// <param name="PageSize">The page size, in bytes.</param>
internal sealed record PageDatabase(string Name, int Id, int PageSize)
{
    /// <summary>The size, in pages.</summary>
    internal uint Size { get; init; }

    /// <summary>The run and transaction number of the last commit.</summary>
    internal (ulong Run, ulong Number) Last { get; init; }
}
