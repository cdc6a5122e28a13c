using System.Security.Cryptography;
using Graft.Archive;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Plans and performs the restore of accounts, settings and webhooks (docs/reference/restores.md).</summary>
/// <remarks>
/// This sends the same commands as an administrator would, so the nodes authorize and audit each one, and may run an
/// older release. Every step can be repeated.
/// </remarks>
internal sealed class MetadataRestore
{
    private const string Accounts = "accounts";
    private const string Settings = "settings";
    private const string Webhooks = "webhooks";
    private const string NoneArchived = "the archived cluster had none";
    private const string NoneSaved = "a backup has none";

    private readonly List<(string Text, byte[] Command)> _settings = [];
    private readonly List<Webhook> _webhooks = [];
    private (AccountList List, string Marker)? _accounts;

    private MetadataRestore() { }

    internal RestoreReport Report { get; } = new();

    /// <summary>The extensions that the restore enables before it loads the data; null if it enables none.</summary>
    internal ExtensionList? Extensions { get; private set; }

    /// <summary>The extensions that the source had enabled; null if they are unknown.</summary>
    internal ExtensionList? SourceExtensions { get; private set; }

    /// <summary>The plan for a backup that has only data.</summary>
    internal static MetadataRestore OfBackup() => Nothing(NoneSaved);

    /// <summary>The plan for a database in the output of <c>graft backup --all</c>.</summary>
    internal static MetadataRestore OfDirectory(SavedSettings saved, RestoreTarget target)
    {
        if (saved.Keys.IsEmpty)
        {
            return OfBackup();
        }

        var plan = new MetadataRestore();
        plan.Report.Omit(Accounts, NoneSaved);
        plan.PlanSettings(saved.Values, target, target.IsNew || target.IsCreated, saved.Keys.Contains);
        plan.Report.Omit(Webhooks, NoneSaved);
        return plan;
    }

    /// <summary>Returns a plan that restores only the data.</summary>
    internal static MetadataRestore Nothing(string reason)
    {
        var plan = new MetadataRestore();
        Array.ForEach([Accounts, Settings, Webhooks], item => plan.Report.Omit(item, reason));
        return plan;
    }

    internal static MetadataRestore Plan(
        ClusterMetadata archived,
        ClusterId source,
        RestoreTarget target,
        AccountSource choice
    )
    {
        var plan = new MetadataRestore();
        AccountList list = archived.Accounts;
        list = list with { Accounts = list.Accounts.RemoveRange(RestoreTarget.MarkersIn(list)) };
        list = GroupNames.IsAssigned(target.Group) ? plan.WithoutAdministrators(list) : list;
        if ((list.Accounts.IsEmpty ? NoneArchived : target.WhyNoAccounts(source, choice)) is { } reason)
        {
            plan.Report.Omit(Accounts, reason);
        }
        else
        {
            plan._accounts = (list, RestoreTarget.MarkerOf(source, target.Time));
            plan.Report.Include(
                Accounts,
                $"{Words.Count(list.Accounts.Count, "user")}, {Words.Count(list.Tokens.Count, "token")}"
            );
        }

        bool isNew = (target.IsNew || target.IsCreated) && source != target.Cluster;
        plan.PlanSettings(archived, target, isNew, static _ => true);
        plan.PlanWebhooks(archived.Webhooks, target, isNew);
        return plan;
    }

    /// <summary>Restores the metadata before and after the load of the data, and returns the load's result.</summary>
    internal async Task<T> ApplyAsync<T>(Connection connection, Func<Task<T>> load, CancellationToken cancellation)
    {
        List<string> changes = [];
        T result;
        try
        {
            await BeforeDataAsync(connection, changes, cancellation);
            result = await load();
        }
        catch (FailureException failed) when (changes.Count > 0)
        {
            Failure failure = failed.Failure;
            if (failure.Outcome == Outcome.NotApplied)
            {
                failure = failure with { Outcome = Outcome.None, Facts = failure.Facts.Add("no data was replaced") };
            }

            string fact = $"already applied: {string.Join(", ", changes)}";
            throw new FailureException(failure with { Facts = failure.Facts.Add(fact) });
        }

        await AfterDataAsync(connection, cancellation);
        return result;
    }

    /// <summary>
    /// Restores the settings and webhooks. Row changes must be on before the load, so that the load records the reset
    /// with which the webhooks resume.
    /// </summary>
    private async Task BeforeDataAsync(Connection connection, List<string> changes, CancellationToken cancellation)
    {
        foreach ((string text, byte[] command) in _settings)
        {
            await ClusterSettingCalls.WriteAsync(connection, command, cancellation);
            changes.Add(text);
        }

        foreach (Webhook webhook in _webhooks)
        {
            try
            {
                byte[] command = WebhookCodec.Encode(new WebhookChange.Put(webhook));
                await ClusterSettingCalls.WriteAsync(connection, command, cancellation);
                changes.Add($"webhook {webhook.Name}");
            }
            catch (FailureException refused) when (refused.Failure.Message == WebhookStore.Exists(webhook.Name))
            {
                // An interrupted restore has added it, or the operator has.
            }
        }

        // After the load, the cluster no longer looks new, and only the marker identifies the source.
        if (_accounts is { Marker: var marker })
        {
            AccountList present = await AccountEdit.ListAsync(connection, cancellation);
            var put = new AccountChange.Put(present.Revision, marker, AccountRights.None, null);
            await ClusterSettingCalls.WriteAsync(connection, SqlWire.Encode(put), cancellation);
            changes.Add($"user {marker}");
        }
    }

    /// <summary>Restores the accounts. They come last, so that no application connects to an empty database.</summary>
    private async Task AfterDataAsync(Connection connection, CancellationToken cancellation)
    {
        if (_accounts is not var (archived, _))
        {
            return;
        }

        try
        {
            AccountList present = await AccountEdit.ListAsync(connection, cancellation);
            ulong revision = present.Revision;
            foreach (AccountChange change in ListChanges(archived, present))
            {
                byte[] command = SqlWire.Encode(change with { Expected = revision });
                revision = await ClusterSettingCalls.WriteAsync(connection, command, cancellation);
            }
        }
        catch (FailureException failed)
        {
            throw new FailureException(
                failed.Failure with
                {
                    Message = "the data was restored, but the accounts are incomplete",
                    Facts = [failed.Failure.Message, .. failed.Failure.Facts],
                    Outcome = Outcome.None,
                    Hints = ["repeat the restore with --yes, before applications write to the cluster"],
                }
            );
        }
    }

    private static IEnumerable<AccountChange> ListChanges(AccountList archived, AccountList present)
    {
        foreach (Account account in archived.Accounts.Values.Where(each => !present.Accounts.ContainsKey(each.Name)))
        {
            yield return new AccountChange.Put(0, account.Name, account.Rights, account.Password);
        }

        foreach (AccountToken token in archived.Tokens.Values.Where(each => !present.Tokens.ContainsKey(each.Id)))
        {
            yield return new AccountChange.AddToken(0, token);
        }

        foreach (string marker in RestoreTarget.MarkersIn(present))
        {
            yield return new AccountChange.Remove(0, marker);
        }
    }

    private static string? OnOrOff(bool? value) => value is { } isOn ? (isOn ? "on" : "off") : null;

    private static IEnumerable<ArchivedSetting> ListSettings(ClusterMetadata archived, NodeVitals leader)
    {
        if (archived.TimeZone is { } zone)
        {
            string? current = leader.TimeZone.Length > 0 ? leader.TimeZone : null;
            yield return new(
                SettingCatalog.TimeZone.Key,
                zone.Name,
                current,
                SqlTimeZone.Utc.Name,
                SqlWire.Encode(zone)
            );
        }

        if (archived.DropTableCascade is { } cascades)
        {
            byte[] command = SqlWire.EncodeDropTableCascade(cascades);
            yield return new(
                DropTableCascade.Key,
                OnOrOff(cascades)!,
                OnOrOff(leader.DropTableCascade),
                "off",
                command
            );
        }

        yield return new(
            ClusterChangeRetention.Key,
            ClusterChangeRetention.Format(archived.Changes),
            leader.ReplicatesEffects == true ? ClusterChangeRetention.Format(ClusterChangeRetention.Of(leader)) : null,
            ClusterChangeRetention.Format(null),
            SqlWire.EncodeChangeRetention(archived.Changes)
        );
        if (archived.Extensions is { Labels.Count: > 0 } extensions)
        {
            bool hasAll = extensions.MissingFrom(ExtensionFacts.Loaded.Text(leader)).Length == 0;
            yield return new(
                ExtensionList.Key,
                extensions.ToString(),
                hasAll ? ExtensionFacts.Enabled.Text(leader) : null,
                ExtensionList.NoneText,
                extensions.EncodeCommand()
            );
        }
    }

    private static IEnumerable<ArchivedSetting> ListDurations(ClusterMetadata archived, RestoreTarget target)
    {
        // A cluster without optimize-interval never updated its statistics, and its query plans must not change.
        ClusterSettings values = archived.Settings ?? ClusterSettings.Parse(null);
        ClusterSettings? own = ClusterSettingCalls.Of(target.Leader);
        bool runsProgram = target.HasTables is null;
        if (
            !runsProgram
            && own?.Has(ClusterSetting.OptimizeInterval) == true
            && !values.Has(ClusterSetting.OptimizeInterval)
        )
        {
            values = values.With(ClusterSetting.OptimizeInterval, TimeSpan.Zero);
        }

        foreach (ClusterSetting setting in values.Present)
        {
            yield return new(
                setting.Key,
                ClusterSetting.Format(values[setting]),
                own?.Has(setting) == true ? ClusterSetting.Format(own[setting]) : null,
                ClusterSetting.Format(setting.Initial),
                setting.EncodeCommand(values[setting])
            )
            {
                IfUnsupported = ClusterSetting.Format(TimeSpan.Zero),
            };
        }
    }

    private AccountList WithoutAdministrators(AccountList list)
    {
        string[] names =
        [
            .. list.Accounts.Values.Where(static each => each.Rights.IsAdministrator).Select(static each => each.Name),
        ];
        if (names.Length > 0)
        {
            Report.Warn(Accounts, $"{string.Join(", ", names)} (a named database has no administrators)");
        }

        IEnumerable<AccountToken> tokens = list.Tokens.Values.Where(each =>
            list.Accounts.GetValueOrDefault(each.User) is { Rights.IsAdministrator: true }
        );
        return list with
        {
            Accounts = list.Accounts.RemoveRange(names),
            Tokens = list.Tokens.RemoveRange(tokens.Select(static each => each.Id)),
        };
    }

    private void PlanSettings(ClusterMetadata archived, RestoreTarget target, bool isNew, Func<string, bool> hasKey)
    {
        SourceExtensions = archived.Extensions;
        List<string> restored = [];
        List<string> omitted = [];
        foreach (
            ArchivedSetting setting in ListSettings(archived, target.Leader)
                .Concat(ListDurations(archived, target))
                .Where(each => hasKey(each.Key))
        )
        {
            string text = $"{setting.Key}={setting.Value}";
            if (setting.Value == (setting.Current ?? setting.IfUnsupported))
            {
                restored.AddRange(setting.Value == setting.Default ? [] : [text]);
            }
            else if (isNew && (setting.Current == setting.Default || (target.IsCreated && setting.Current is not null)))
            {
                restored.Add(text);
                _settings.Add((text, setting.Command));
                Extensions ??= setting.Key == ExtensionList.Key ? archived.Extensions : null;
            }
            else
            {
                omitted.Add(
                    $"{text} (the cluster {(setting.Current is { } own ? $"keeps {own}" : "doesn't support it")})"
                );
            }
        }

        if (target.ForeignKeys is { } enforces && archived.ForeignKeys == !enforces)
        {
            string value = OnOrOff(!enforces)!;
            omitted.Add($"foreign-keys={value} (restart every node with --foreign-keys {value})");
        }

        omitted.ForEach(reason => Report.Warn(Settings, reason));
        if (restored.Count > 0 || omitted.Count == 0)
        {
            Report.Include(Settings, restored.Count > 0 ? string.Join(", ", restored) : "the defaults");
        }
    }

    private void PlanWebhooks(IReadOnlyList<Webhook> archived, RestoreTarget target, bool isNew)
    {
        if (archived.Count == 0 || !isNew)
        {
            Report.Omit(Webhooks, archived.Count == 0 ? NoneArchived : "the cluster keeps its own");
            return;
        }

        // The rule set that added cluster settings also added part limits and copies of rows.
        bool isUpgraded = ClusterSettingCalls.Of(target.Leader) is not null;
        foreach (Webhook webhook in archived)
        {
            if (target.Leader.ReplicatesEffects != true || (webhook.IncludesRows && !isUpgraded))
            {
                string requirement = webhook.IncludesRows
                    ? "effects replication, and Graft 0.4.0 or later on all members"
                    : "effects replication";
                Report.Warn(Webhooks, $"{webhook.Name} (requires {requirement})");
                continue;
            }

            // The old cluster's positions mean nothing here, and a new ID keeps the message IDs unique.
            _webhooks.Add(
                webhook with
                {
                    Id = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8)),
                    Revision = 1,
                    Cluster = target.Cluster?.Value ?? 0,
                    PartLimits = isUpgraded && webhook.PartLimits is [.., var last] ? [new(0, 0, last.Bytes)] : [],
                    SplitAt = default,
                    Progress = new(ChangeReader.PositionMin) { IsSuspended = true, NeedsCopy = webhook.IncludesRows },
                }
            );
        }

        if (_webhooks.Count > 0)
        {
            string state = target.Leader.Webhooks > 0 ? "paused, unless the cluster already has that name" : "paused";
            Report.Include(Webhooks, $"{string.Join(", ", _webhooks)} ({state})");
        }
    }

    /// <summary>An archived value, and the cluster's current one (null if the setting is unsupported).</summary>
    private sealed record ArchivedSetting(string Key, string Value, string? Current, string Default, byte[] Command)
    {
        /// <summary>The value that is in effect in a cluster that doesn't support the setting.</summary>
        internal string IfUnsupported { get; init; } = Default;
    }
}
