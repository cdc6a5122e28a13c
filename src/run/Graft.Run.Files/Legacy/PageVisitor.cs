namespace Graft.Run.Files;

/// <summary>Visits a page.</summary>
/// <param name="database">The page's database.</param>
/// <param name="number">The page number, starting at 1.</param>
/// <param name="page">The page's bytes, valid only during the call.</param>
internal delegate void PageVisitor(PageDatabase database, uint number, ReadOnlySpan<byte> page);
