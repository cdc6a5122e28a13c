namespace Graft.Pages;

/// <summary>Whether the store may cancel a pin to free disk space.</summary>
internal enum PinKind
{
    /// <summary>For queries and transactions. Canceled at <see cref="PageStoreOptions.RetainedBytesMax"/>.</summary>
    Cancelable,

    /// <summary>For snapshots and backups. Never canceled.</summary>
    Protected,
}
