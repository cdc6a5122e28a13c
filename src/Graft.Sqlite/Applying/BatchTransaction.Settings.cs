using Graft.Consensus;

namespace Graft.Sqlite;

/// <content>Applies changes to accounts, cluster settings and the SQL engine.</content>
internal sealed partial class BatchTransaction
{
    // This command is the only entry in its batch, so that later commands are authorized against committed accounts.
    private byte[] ChangeAccounts(ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        AccountChange change = AccountCodec.ReadChange(body);
        Open();
        if (accounts.Apply(session, change, at) is { } error)
        {
            return _executor.RefuseUnread(error);
        }

        _changesAccounts = true;
        return _executor.DoneResult();
    }

    // This command is the only entry in its batch: the time zone takes effect at commit, and so applies to every later
    // statement.
    private byte[] ChangeTimeZone(ReadOnlyMemory<byte> body)
    {
        SqlTimeZone zone = SqlCommandCodec.ReadTimeZone(body, out bool isFirst);
        Open();
        if (!isFirst || session.AgreedTimeZone is null)
        {
            session.SetSetting(WriterSession.TimeZoneSetting, zone.ToText());
            _nextTimeZone = zone;
        }

        return _executor.DoneResult();
    }

    // This command is the only entry in its batch, so that a later entry that rolls back the batch can't undo the
    // setting.
    private byte[] ChangeDropTableCascade(ReadOnlyMemory<byte> body)
    {
        bool isOn = SqlCommandCodec.ReadDropTableCascade(body);
        Open();
        session.SetSetting(WriterSession.DropTableCascadeSetting, isOn ? 1 : 0);
        _nextDropTableCascade = isOn;
        return _executor.DoneResult();
    }

    private byte[] ChangeSetting(ReadOnlyMemory<byte> body)
    {
        (ClusterSetting setting, TimeSpan value) = ClusterSetting.ReadCommand(body, session.Rules.Number);
        Open();
        var before = ClusterSettings.Parse(session.Setting(ClusterSettings.RowName));
        session.SetSetting(ClusterSettings.RowName, before.With(setting, value).ToText());
        return _executor.DoneResult();
    }

    private byte[] Agree(ReadOnlyMemory<byte> body)
    {
        Fingerprint proposed = SqlCommandCodec.ReadFingerprint(body);
        Open();
        if (engineConfig.Propose(session, proposed) is { } error)
        {
            return _executor.RefuseUnread(error);
        }

        // A node that joins with an empty disk starts with the locally configured engine. The cluster may have been
        // bootstrapped with older rules, or without foreign keys.
        Successor = engineConfig.OtherSettings();
        if (Successor is null)
        {
            engineConfig.EnsureCurrent();
        }

        return _executor.DoneResult();
    }

    // SwitchExecutor has performed the switch, so this command is a repetition.
    private byte[] Switch(ReadOnlyMemory<byte> body)
    {
        SqlCommandCodec.ReadSwitch(body, out _);
        return _executor.DoneResult();
    }

    private byte[] Offer(ReadOnlyMemory<byte> body)
    {
        Fingerprint offered = SqlCommandCodec.ReadOffer(body, out NodeId node);
        Open();
        engineConfig.Offer(session, node, offered);
        return _executor.DoneResult();
    }

    private byte[] Renew(ReadOnlyMemory<byte> body)
    {
        Fingerprint next = SqlCommandCodec.ReadRenewal(body, out string inForce);
        string? error = engineConfig.WhyNot(inForce, next, session.Errors);
        if (error is not null)
        {
            return _executor.RefuseUnread(error);
        }

        Engine successor = engineConfig.Successor(next);
        if (session.Capture is not null && PreUpdateApi.WhyUnsupported(successor.Library) is { } unsupported)
        {
            error = $"{unsupported}; turn row changes off first";
        }
        else if (successor.OnlyHasNewerRulesThan(engineConfig.Current))
        {
            error = SwitchEngine(successor, next);
        }
        else
        {
            error = upgrade.Prepare(successor, next);
            (HasIncoming, Successor) = error is null ? (true, successor) : (false, null);
        }

        if (error is not null)
        {
            engineConfig.RecordRefusal($"because {error}");
        }

        return error is null ? _executor.DoneResult() : _executor.RefuseUnread(error);
    }

    private string? SwitchEngine(Engine successor, Fingerprint next)
    {
        Open();
        session.Entry.Begin();
        string? error = StaleIndexes.Rebuild(session.Connection, session.Rules, successor.Rules);
        if (error is null)
        {
            session.Entry.Release();
            ClusterEngineConfig.Write(session.Connection, next);
            Successor = successor;
        }
        else
        {
            session.Entry.Undo();
        }

        return error;
    }
}
