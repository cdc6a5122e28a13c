namespace Graft.Run.Files;

/// <summary>The disk space that a rejected command lacks.</summary>
/// <param name="Bytes">The number of bytes to free so that the command fits.</param>
/// <param name="BatchBytes">The uncompressed size of the command if it is a batch, and otherwise zero.</param>
internal readonly record struct SpaceShortage(long Bytes, long BatchBytes);
