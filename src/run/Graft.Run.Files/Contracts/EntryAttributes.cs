namespace Graft.Run.Files;

/// <summary>The replicated metadata of a tree entry. All zero for a database whose metadata was never sent.</summary>
/// <param name="Mode">The permission bits, without the file type.</param>
/// <param name="User">The owner's user ID.</param>
/// <param name="Group">The owner's group ID.</param>
/// <param name="ModifiedNs">The modification time, in nanoseconds since the Unix epoch.</param>
internal readonly record struct EntryAttributes(ushort Mode, uint User, uint Group, long ModifiedNs);
