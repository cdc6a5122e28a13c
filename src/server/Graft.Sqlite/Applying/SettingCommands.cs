namespace Graft.Sqlite;

/// <summary>
/// Applies changes to accounts, cluster settings, webhooks and the retention of row changes
/// (docs/internals/row-changes.md), and holds the changes that only take effect at commit.
/// </summary>
/// <remarks>Each command's method returns the reason for rejecting the command, or null if it was applied.</remarks>
internal sealed class SettingCommands(WriterSession session, BatchEntries entries, AccountStore accounts)
{
    private bool _changesAccounts;
    private SqlTimeZone? _nextTimeZone;
    private bool? _nextDropTableCascade;

    /// <summary>Whether a change is waiting for the commit.</summary>
    internal bool HasPending => _changesAccounts || _nextTimeZone is not null || _nextDropTableCascade is not null;

    /// <summary>Puts the pending changes into effect. Call after the commit.</summary>
    internal void Publish()
    {
        if (_changesAccounts)
        {
            _changesAccounts = false;
            accounts.Read(session.Connection);
        }

        if (_nextTimeZone is { } zone)
        {
            _nextTimeZone = null;
            session.SetTimeZone(zone);
        }

        if (_nextDropTableCascade is { } cascades)
        {
            _nextDropTableCascade = null;
            session.DropTableCascade = cascades;
        }
    }

    /// <summary>Forgets the pending changes. Call after a rollback.</summary>
    internal void Discard() => (_changesAccounts, _nextTimeZone, _nextDropTableCascade) = (false, null, null);

    // This command is the only entry in its batch, so that later commands are authorized against committed accounts.
    internal string? ChangeAccounts(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        AccountChange change = AccountCodec.ReadChange(body);
        if (session.Limits.Size is not null && change is AccountChange.Put { Rights.IsAdministrator: true })
        {
            return DatabaseErrors.NoAdministrators;
        }

        if (
            session is { Limits.Size: not null, Rules.ConfinesBackupPermission: true }
            && change is AccountChange.Put { Rights.MayBackUp: true }
        )
        {
            return DatabaseErrors.NoBackupPermission;
        }

        entries.Open();
        if (accounts.Apply(session, change, at) is { } error)
        {
            return error;
        }

        _changesAccounts = true;
        return null;
    }

    // This command is the only entry in its batch: the time zone takes effect at commit, and so applies to every later
    // statement.
    internal string? ChangeTimeZone(ReadOnlyMemory<byte> body)
    {
        SqlTimeZone zone = SqlCommandCodec.ReadTimeZone(body, out bool isFirst);
        entries.Open();
        if (!isFirst || session.AgreedTimeZone is null)
        {
            session.SetSetting(WriterSession.TimeZoneSetting, zone.ToText());
            _nextTimeZone = zone;
        }

        return null;
    }

    // This command is the only entry in its batch, so that a later entry that rolls back the batch can't undo the
    // setting.
    internal string? ChangeDropTableCascade(ReadOnlyMemory<byte> body)
    {
        bool isOn = SqlCommandCodec.ReadDropTableCascade(body);
        entries.Open();
        session.SetSetting(WriterSession.DropTableCascadeSetting, isOn ? 1 : 0);
        _nextDropTableCascade = isOn;
        return null;
    }

    internal string? ChangeSetting(ReadOnlyMemory<byte> body)
    {
        if (
            session.Rules.LoadsExtensions
            && ExtensionList.ReadCommand(body, session.Rules.FiltersExtensions) is { } extensions
        )
        {
            entries.Open();
            return ExtensionChange.Apply(session, extensions);
        }

        if (session.Rules.HasDefaultMaxSize && DefaultMaxSize.ReadCommand(body) is { } bytes)
        {
            if (session.Limits.Size is not null)
            {
                return DatabaseErrors.NoDefaultMaxSize;
            }

            entries.Open();
            session.SetSetting(DefaultMaxSize.Key, bytes);
            return null;
        }

        (ClusterSetting setting, TimeSpan value) = ClusterSetting.ReadCommand(body, session.Rules.Number);
        entries.Open();
        var before = ClusterSettings.Parse(session.Setting(ClusterSettings.RowName));
        session.SetSetting(ClusterSettings.RowName, before.With(setting, value).ToText());
        return null;
    }

    // The executor reopens its connection afterwards, which reads the new state.
    internal string? ChangeDatabase(ReadOnlyMemory<byte> body)
    {
        if (DatabaseChange.Read(body).ApplyTo(session.Limits.Size?.State) is not { } state)
        {
            return DatabaseErrors.NotNamed;
        }

        entries.Open();
        session.SetSetting(DatabaseState.RowName, state.ToText());
        return null;
    }

    internal string? ChangeWebhooks(ReadOnlyMemory<byte> body)
    {
        WebhookChange change = WebhookCodec.ReadChange(body);
        entries.Open();
        return WebhookStore.Apply(session, change);
    }

    // The executor reopens its connection afterwards, which installs or removes the hooks.
    internal string? SetChangeRetention(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        ChangeRetention? retention = ChangeRetention.ReadCommand(body);
        SqliteConnection connection = session.Connection;
        if (retention is not null && PreUpdateApi.WhyUnsupported(connection.Library) is { } error)
        {
            return error;
        }

        entries.Open();
        if (retention is not null)
        {
            session.SetSetting(ChangeTable.RetentionSetting, retention.ToSetting());
            if (session.Capture is null)
            {
                session.SetSetting(ChangeTable.PositionSetting, ChangeTable.Create(connection, 0, at, isReset: false));
                session.ReloadSchema();
            }

            using var table = new ChangeTable(connection, retention);
            table.Trim(at.Clock.ToUnixTimeMilliseconds());
        }
        else if (session.Capture is { } capture)
        {
            session.SetSetting(ChangeTable.PositionSetting, capture.Table.Newest.Position);
            session.DeleteSetting(ChangeTable.RetentionSetting);
            connection.Execute($"DROP TABLE main.{ChangeTable.Name}");
            session.ReloadSchema();
        }

        return null;
    }

    internal string? ExpireChanges(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        // Only an executor captures changes. Under statement replication, every release must reject a body.
        if (!body.IsEmpty && session.Capture is { Table: var table })
        {
            var trim = ChangeTrim.Read(body);
            entries.Open();
            table.Trim(trim, WebhookStore.ReadAll(session.Connection));
            return null;
        }

        new SqlByteReader(body).ExpectEnd();
        if (session.Capture is { } capture)
        {
            entries.Open();
            capture.Table.Trim(at.Clock.ToUnixTimeMilliseconds());
        }

        return null;
    }
}
