namespace Graft.Run.Files;

/// <summary>A transaction for which some parts have arrived, but not the commit.</summary>
/// <param name="Number">The transaction number.</param>
/// <param name="Parts">The number of parts received.</param>
/// <param name="PageSize">The page size, in bytes.</param>
/// <param name="Size">The database size in pages after the transaction.</param>
/// <param name="SizeInHeader">The size according to the first page, or null if that page has not arrived.</param>
internal sealed record OpenCommit(ulong Number, int Parts, int PageSize, uint Size, uint? SizeInHeader);
