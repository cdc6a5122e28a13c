using Graft.Archive;

namespace Graft.Server;

/// <summary>A node's archive configuration.</summary>
/// <param name="Url">The archive's location, or null for no archive.</param>
/// <param name="KeyFile">The file with the encryption keys, or null for none.</param>
/// <param name="Retention">How far back point-in-time recovery must reach.</param>
/// <param name="DataDirectory">The node's data directory, or null for an in-memory node.</param>
internal sealed record ArchiveSettings(string? Url, string? KeyFile, TimeSpan Retention, string? DataDirectory)
{
    /// <summary>
    /// Returns a description of the configuration error, or null if there is none. Doesn't contact the storage.
    /// </summary>
    internal string? FindFault()
    {
        if (Url is null)
        {
            return KeyFile is null ? null : "ArchiveKeyFile requires Archive to be set.";
        }

        try
        {
            ReadKeys();
            if (ArchiveUrl.Parse(Url, out string? error) is not { } url)
            {
                return $"Archive: {error}";
            }

            ArchiveStores.Open(url, TimeProvider.System).Dispose();
            return null;
        }
        catch (ArchiveException exception)
        {
            return $"Archive: {exception.Message}";
        }
    }

    /// <summary>
    /// Reads the encryption keys. Unencrypted objects stay readable, because encryption may have been enabled after the
    /// archive was created.
    /// </summary>
    internal ArchiveKeys ReadKeys() =>
        KeyFile is null ? ArchiveKeys.None : new ArchiveKeys(ArchiveKey.ReadFile(KeyFile)) { AcceptsPlain = true };
}
