namespace Graft.Pages;

/// <summary>Thrown when the page store cannot read or write its files.</summary>
internal sealed class PageStoreException(string message, bool isStateLost, Exception? cause = null)
    : Exception(message, cause)
{
    /// <summary>
    /// Whether the store was given up, after a failed fsync or corruption. The next open finds no state. Otherwise the
    /// next open recovers at least the durable commits.
    /// </summary>
    internal bool IsStateLost { get; } = isStateLost;
}
