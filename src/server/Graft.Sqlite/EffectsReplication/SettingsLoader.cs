using Graft.Consensus;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// Loads the accounts, the settings and the engine agreement from the newest version. Call on the writer thread.
/// </summary>
/// <remarks>
/// Applying effects needs none of these, so a failure does not halt the node. The node forgets its accounts instead,
/// because stale ones could include revoked credentials, and tries again every second.
/// </remarks>
/// <param name="services">Receives the accounts and the agreement.</param>
/// <param name="store">The store.</param>
/// <param name="reload">Calls <see cref="Load"/> and uses the result, on the writer thread.</param>
internal sealed class SettingsLoader(ReplicaServices services, PageStore store, Action reload) : IDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    // Exists while the last load has failed.
    private ITimer? _retry;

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

    /// <summary>All rows, as of the last load; null if that load failed. Thread-safe.</summary>
    internal SettingRows? Rows
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>The extensions, as of the last load that could read them.</summary>
    internal ExtensionSet Extensions { get; private set; } = services.Extensions;

    private bool AreAccountsLost => services.Accounts.Current.Accounts.ContainsKey(SettingRows.LostAccount);

    /// <summary>Stops retrying.</summary>
    public void Dispose()
    {
        _retry?.Dispose();
        _retry = null;
    }

    /// <summary>Loads everything.</summary>
    /// <returns>The agreed engine, or this node's own engine if the agreed one is unavailable or unknown.</returns>
    internal Engine Load()
    {
        ClusterEngineConfig config = services.EngineConfig;
        try
        {
            services.Options.InjectSettingsFault?.Invoke();
            bool wereLost = AreAccountsLost;
            Read(config);
            Dispose();
            if (AreAccountsLost && !wereLost)
            {
                services.Alarm?.Invoke(SettingRows.LostWarning);
            }
        }
#pragma warning disable CA1031 // Damaged rows can fail to parse in many ways, and must not halt every node.
        catch (Exception exception) when (exception is not InvariantViolationException)
#pragma warning restore CA1031
        {
            services.Accounts.Forget();
            (Current, Rows) = (null, null);
            if (_retry is null)
            {
                services.Alarm?.Invoke(
                    "The database's accounts and settings can't be read, so this node rejects logins: "
                        + exception.Message
                );
            }

            Dispose();
            _retry = services.Time.CreateTimer(
                state => _ = RetryAsync(),
                state: null,
                RetryInterval,
                Timeout.InfiniteTimeSpan
            );
        }

        return config.InForce is not { } agreed ? config.Engines.Own
            : agreed.Value == config.Current.Fingerprint.Value ? config.Current
            : config.Engines.Find(agreed.Value) ?? config.Engines.Own;
    }

    private async Task RetryAsync()
    {
        try
        {
            await services.Writer.RunAsync(() =>
            {
                if (_retry is not null)
                {
                    reload();
                }
            });
        }
        catch (ObjectDisposedException)
        {
            // The state machine has stopped.
        }
#pragma warning disable CA1031 // The node halts, as it does if a commit fails in the same way.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            services.Halt?.Invoke(failure);
        }
    }

    private void Read(ClusterEngineConfig config)
    {
        using ConnectionFactory files = services.OpenFiles(config.Current);
        using var pin = new ReaderPin(store, files, PinKind.Protected);
        using SqliteConnection connection = pin.Pages.Factory.OpenToInspect(PageVfs.Path);

        // This lets an older SQLite read Graft's tables even if part of the schema cannot be parsed.
        connection.Execute("PRAGMA writable_schema=ON");

        using (PagePin newest = store.Pin(PinKind.Protected))
        {
            Rows = SettingRows.Read(connection, ExecutionTag.Read(newest.Version.Tag.Span));
        }

        var extensions = ExtensionList.Parse(connection.Scalar(ExtensionList.Query));
        Extensions = Extensions.WithStored(extensions.WithShared(Setting(connection, SharedNames.RowName)));

        // Read the agreement last: server startup completes as soon as the agreed engine is known.
        services.Accounts.Read(connection);
        services.Upkeep.Uploads.WakeIfAny(connection);
        Current = new DatabaseSettings(
            Setting(connection, WriterSession.TimeZoneSetting) is { } zone ? SqlTimeZone.Parse(zone) : null,
            Setting(connection, WriterSession.DropTableCascadeSetting) == "1",
            ChangeTable.ReadRetention(connection),
            DefaultMaxSize.FromSetting(Setting(connection, DefaultMaxSize.Key))
        );
        services.ClusterSettings = ClusterSettings.Parse(Setting(connection, ClusterSettings.RowName));
        services.Webhooks.Read(connection);
        DatabaseState? state = SizeLimit.ReadState(connection);
        config.Read(connection);
        pin.ThrowIfFailed();
        services.Named.Publish(state);
    }

    private static string? Setting(SqliteConnection connection, string name) =>
        connection.Scalar($"SELECT value FROM _graft_setting WHERE name='{name}'");
}
