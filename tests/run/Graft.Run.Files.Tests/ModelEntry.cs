namespace Graft.Run.Files.Tests;

/// <summary>An entry of a <see cref="TreeModel"/>.</summary>
internal sealed record ModelEntry(TreeEntryKind Kind, EntryAttributes Attributes, ulong Version, byte[] Contents);
