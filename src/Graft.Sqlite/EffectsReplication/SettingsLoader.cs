using Graft.Consensus;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// Loads the accounts, the settings and the engine agreement from the newest version. Call on the writer thread.
/// </summary>
/// <remarks>
/// Applying effects needs none of these, so a failure does not halt the node. The node forgets its accounts instead,
/// because stale ones could include revoked credentials, and tries again after a later commit.
/// </remarks>
/// <param name="services">Receives the accounts and the agreement.</param>
/// <param name="store">The store.</param>
internal sealed class SettingsLoader(ReplicaServices services, PageStore store)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private long? _failedAt;

    /// <summary>The settings; null if the last load failed. Thread-safe.</summary>
    internal DatabaseSettings? Current
    {
        get
        {
            lock (_gate)
            {
                return field;
            }
        }
        private set
        {
            lock (_gate)
            {
                field = value;
            }
        }
    }

    /// <summary>Whether the last load failed long enough ago to try again.</summary>
    internal bool IsRetryDue => _failedAt is { } failedAt && services.Time.GetElapsedTime(failedAt) >= RetryInterval;

    /// <summary>Loads everything.</summary>
    /// <returns>The agreed engine, or this node's own engine if the agreed one is unavailable or unknown.</returns>
    internal Engine Load()
    {
        ClusterEngineConfig config = services.EngineConfig;
        try
        {
            Read(config);
            _failedAt = null;
        }
#pragma warning disable CA1031 // Damaged rows can fail to parse in many ways, and must not halt every node.
        catch (Exception exception) when (exception is not InvariantViolationException)
#pragma warning restore CA1031
        {
            services.Accounts.Forget();
            Current = null;
            if (_failedAt is null)
            {
                services.Alarm?.Invoke(
                    "The database's accounts and settings can't be read, so this node rejects logins: "
                        + exception.Message
                );
            }

            _failedAt = services.Time.GetTimestamp();
        }

        return config.InForce is not { } agreed ? config.Engines.Own
            : agreed.Value == config.Current.Fingerprint.Value ? config.Current
            : config.Engines.Find(agreed.Value) ?? config.Engines.Own;
    }

    private void Read(ClusterEngineConfig config)
    {
        using ConnectionFactory files = services.OpenFiles(config.Current);
        using var pin = new ReaderPin(store, files, PinKind.Protected);
        using SqliteConnection connection = pin.Pages.Factory.OpenToInspect(PageVfs.Path);

        // This lets an older SQLite read Graft's tables even if part of the schema cannot be parsed.
        connection.Execute("PRAGMA writable_schema=ON");

        // Read the agreement last: server startup completes as soon as the agreed engine is known.
        services.Accounts.Read(connection);
        Current = new DatabaseSettings(
            Setting(connection, WriterSession.TimeZoneSetting) is { } zone ? SqlTimeZone.Parse(zone) : null,
            Setting(connection, WriterSession.DropTableCascadeSetting) == "1"
        );
        config.Read(connection);
        pin.ThrowIfFailed();
    }

    private static string? Setting(SqliteConnection connection, string name) =>
        connection.Scalar($"SELECT value FROM _graft_setting WHERE name='{name}'");
}
