namespace Graft.Run.Files;

/// <summary>The state of a database that changes with each transaction.</summary>
/// <param name="Entry">The ID of the database's entry.</param>
/// <param name="PageSize">The page size, in bytes.</param>
/// <param name="Size">The size, in pages.</param>
/// <param name="Last">The run and transaction number of the last commit.</param>
internal sealed record DatabaseFile(int Entry, int PageSize, uint Size, (ulong Run, ulong Number) Last)
{
    internal long Bytes => (long)Size * PageSize;
}
