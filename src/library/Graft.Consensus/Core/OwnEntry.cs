namespace Graft.Consensus;

/// <summary>A no-op or configuration entry that the core appended itself. The host must encode the entry.</summary>
/// <param name="Id">The entry's term and index.</param>
/// <param name="Membership">The configuration, or null for the no-op that begins a term.</param>
public readonly record struct OwnEntry(EntryId Id, Membership? Membership);
