namespace Graft.Pages;

/// <summary>An opaque key and value that are committed atomically with the pages.</summary>
/// <param name="Key">The row's key.</param>
/// <param name="Value">The row's value, or null to delete the row.</param>
internal readonly record struct StoreRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value);
