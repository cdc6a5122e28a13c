namespace Graft.Storage;

/// <summary>
/// Thrown when a data directory belongs to another node, has a newer format, has a missing or corrupt identity, is in
/// use, fails the disk self-test, or contains more than the configured sizes allow. The refused operation lost no data.
/// </summary>
public sealed class StorageRefusedException : Exception
{
    internal StorageRefusedException(string message)
        : base(message) { }
}
