namespace Graft.Archive;

/// <summary>One page of a store's listing.</summary>
/// <param name="Objects">The objects, in ordinal name order. Empty only on the last page.</param>
/// <param name="IsLast">Whether this is the last page.</param>
internal sealed record ObjectPage(IReadOnlyList<StoredObject> Objects, bool IsLast);
