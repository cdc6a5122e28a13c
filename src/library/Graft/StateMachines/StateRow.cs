namespace Graft;

/// <summary>
/// A row of the node's own data that is stored with an on-disk state: sessions, addresses and the log position.
/// </summary>
/// <remarks>
/// Keys are at most 17 bytes long, and values can be as large as a result of the state machine. Treat both as opaque.
/// </remarks>
/// <param name="Key">The row's key.</param>
/// <param name="Value">The row's value, or null to delete the row.</param>
public readonly record struct StateRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value);
