namespace Graft.Archive;

/// <summary>An object in a store's listing.</summary>
/// <param name="Name">The object's name.</param>
/// <param name="Bytes">The object's size, or zero for a file that can't be opened.</param>
internal readonly record struct StoredObject(string Name, long Bytes)
{
    /// <summary>A value that changes when the object is overwritten, or null if the store provides none.</summary>
    internal string? Version { get; init; }

    /// <summary>Whether the object's storage class requires a retrieval before the object can be read.</summary>
    internal bool IsCold { get; init; }
}
