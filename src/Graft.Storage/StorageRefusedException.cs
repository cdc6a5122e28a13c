namespace Graft.Storage;

/// <summary>
/// Thrown when a data directory belongs to another node, has a newer format, is in use, or contains more than the
/// configured sizes allow. No data was lost.
/// </summary>
public sealed class StorageRefusedException : Exception
{
    internal StorageRefusedException(string message)
        : base(message) { }
}
