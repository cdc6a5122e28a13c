namespace Graft.DatabasePages;

/// <summary>One of the databases that share a log.</summary>
/// <param name="Name">The name by which applications refer to the database.</param>
/// <param name="Id">The ID used in the file name, assigned from 1 in order of creation.</param>
/// <param name="PageSize">The page size in bytes, which never changes.</param>
internal sealed record PageDatabase(string Name, int Id, int PageSize)
{
    /// <summary>The size, in pages.</summary>
    internal uint Size { get; init; }

    /// <summary>The run and transaction number of the last commit.</summary>
    internal (ulong Run, ulong Number) Last { get; init; }
}
