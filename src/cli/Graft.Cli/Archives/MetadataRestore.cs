using System.Security.Cryptography;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Plans and performs the restore of accounts, settings and webhooks (docs/reference/restores.md).</summary>
/// <remarks>
/// This sends the same commands as an administrator would, so the nodes authorize and audit each one. Every step can be
/// repeated.
/// </remarks>
internal sealed class MetadataRestore
{
    private const string Accounts = "accounts";
    private const string Settings = "settings";
    private const string Webhooks = "webhooks";
    private const string NoneArchived = "the archived cluster had none";
    private const string NoneSaved = "the backup has none";

    private readonly List<SettingValue> _settings = [];
    private readonly List<Webhook> _webhooks = [];
    private (AccountList List, string Marker)? _accounts;
    private bool _replacesAccounts;

    private MetadataRestore() { }

    internal RestoreReport Report { get; } = new();

    /// <summary>The extensions that the restore enables before it loads the data; null if it enables none.</summary>
    internal ExtensionList? Extensions { get; private set; }

    /// <summary>The extensions that the source had enabled; null if they are unknown.</summary>
    internal ExtensionList? SourceExtensions { get; private set; }

    /// <summary>The plan for a backup that has only data.</summary>
    internal static MetadataRestore OfBackup() => Nothing(NoneSaved);

    /// <summary>The plan for a database in the output of <c>graft backup --all</c>.</summary>
    internal static MetadataRestore OfBackup(
        SavedSettings settings,
        SavedDatabase? saved,
        RestoreTarget target,
        AccountSource choice
    )
    {
        var plan = new MetadataRestore();
        if (saved is { Accounts: { } list } && (!list.Accounts.IsEmpty || choice == AccountSource.Replace))
        {
            plan.PlanSavedAccounts(list, target.OriginOf(saved.Cluster, saved.Group), target, choice);
        }
        else
        {
            plan.Report.Omit(Accounts, NoneSaved);
        }

        if (settings.Keys.IsEmpty)
        {
            plan.Report.Omit(Settings, NoneSaved);
        }
        else
        {
            plan.PlanSettings(settings.Values, target, target.IsNew || target.IsCreated, settings.Keys.Contains);
        }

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
        AccountList list = plan.SelectAccounts(archived.Accounts, target);
        if ((list.Accounts.IsEmpty ? NoneArchived : target.WhyNoAccounts(source, choice)) is { } reason)
        {
            plan.Report.Omit(Accounts, reason);
        }
        else
        {
            plan._accounts = (list, RestoreTarget.MarkerOf(source, target.Time));
            plan.Report.Include(Accounts, Describe(list));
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
        foreach (SettingValue value in _settings)
        {
            await ClusterSettingCalls.WriteAsync(connection, value.EncodeCommand(), cancellation);
            changes.Add($"{value}");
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
            foreach (AccountChange change in ListChanges(archived, present, _replacesAccounts))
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

    private static string Describe(AccountList list) =>
        $"{Words.Count(list.Accounts.Count, "user")}, {Words.Count(list.Tokens.Count, "token")}";

    private static IEnumerable<AccountChange> ListChanges(AccountList archived, AccountList present, bool replaces)
    {
        string[] markers = RestoreTarget.MarkersIn(present);
        if (replaces)
        {
            // This removes the tokens too. An update of a user could not remove a password.
            foreach (string name in present.Accounts.Keys.Except(markers, StringComparer.Ordinal))
            {
                yield return new AccountChange.Remove(0, name);
            }

            present = AccountList.Empty;
        }

        foreach (Account account in archived.Accounts.Values.Where(each => !present.Accounts.ContainsKey(each.Name)))
        {
            yield return new AccountChange.Put(0, account.Name, account.Rights, account.Password);
        }

        foreach (AccountToken token in archived.Tokens.Values.Where(each => !present.Tokens.ContainsKey(each.Id)))
        {
            yield return new AccountChange.AddToken(0, token);
        }

        foreach (string marker in markers)
        {
            yield return new AccountChange.Remove(0, marker);
        }
    }

    // Returns each value to restore, with the target's current one. That is null if the target can't have the value.
    private static IEnumerable<(SettingValue Value, string? Current)> ListSettings(
        ClusterMetadata archived,
        RestoreTarget target
    )
    {
        bool runsProgram = target.HasTables is null;
        bool isNamed = GroupNames.IsAssigned(target.Group);
        foreach (ReplicatedSetting setting in ReplicatedSettings.Restored.Where(each => each.AppliesTo(isNamed)))
        {
            string? current = setting.Read(target.Leader);
            SettingValue? value = archived.Find(setting);
            if (value is null && setting.IsRestoredIfMissing && current is not null && !runsProgram)
            {
                value = setting.Parse(setting.IfUnsupported);
            }

            if (value is { Value: not ExtensionList { Labels.Count: 0 } })
            {
                bool lacksExtension =
                    value.Value is ExtensionList list
                    && list.MissingFrom(ExtensionFacts.Loaded.Text(target.Leader)).Length > 0;
                yield return (value, lacksExtension ? null : current);
            }
        }
    }

    private AccountList SelectAccounts(AccountList list, RestoreTarget target)
    {
        list = list with { Accounts = list.Accounts.RemoveRange(RestoreTarget.MarkersIn(list)) };
        return GroupNames.IsAssigned(target.Group) ? WithoutAdministrators(list) : list;
    }

    private void PlanSavedAccounts(AccountList saved, ClusterId source, RestoreTarget target, AccountSource choice)
    {
        string? reason = target.WhyNoAccounts(source, choice);
        if (reason is null)
        {
            AccountList list = SelectAccounts(saved, target);
            _replacesAccounts = choice == AccountSource.Replace;
            _accounts = (list, RestoreTarget.MarkerOf(source, target.Time, _replacesAccounts && !target.HasNoUsers));
            Report.IncludeWithWarning(
                Accounts,
                $"{Describe(list)}{(_replacesAccounts ? ", replacing the current ones" : "")}; "
                    + "tokens that were revoked since the backup work again"
            );
        }
        else if (choice == AccountSource.None || (source == target.Cluster && !target.IsRestoring(source)))
        {
            Report.Omit(Accounts, reason);
        }
        else
        {
            Report.Warn(Accounts, reason == RestoreTarget.KeepsOwn ? $"{reason} without --accounts replace" : reason);
        }
    }

    private AccountList WithoutAdministrators(AccountList list)
    {
        string[] names =
        [
            .. list.Accounts.Values.Where(static each => each.Rights.CoversCluster).Select(static each => each.Name),
        ];
        if (names.Length > 0)
        {
            string kind = names.All(name => list.Accounts[name].Rights.IsAdministrator)
                ? "administrators"
                : "users with the permission admin or backup";
            Report.Warn(Accounts, $"{string.Join(", ", names)} (a named database has no {kind})");
        }

        IEnumerable<AccountToken> tokens = list.Tokens.Values.Where(each =>
            list.Accounts.GetValueOrDefault(each.User) is { Rights.CoversCluster: true }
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
            (SettingValue value, string? current) in ListSettings(archived, target)
                .Where(each => hasKey(each.Value.Setting.Key))
        )
        {
            ReplicatedSetting setting = value.Setting;
            if (value.Text == (current ?? setting.IfUnsupported))
            {
                restored.AddRange(value.Text == setting.Default ? [] : [$"{value}"]);
            }
            else if (isNew && (current == setting.Default || (target.IsCreated && current is not null)))
            {
                restored.Add($"{value}");
                _settings.Add(value);
                Extensions ??= value.Value as ExtensionList;
            }
            else
            {
                omitted.Add($"{value} (the cluster {(current is null ? "doesn't support it" : $"keeps {current}")})");
            }
        }

        if (target.ForeignKeys is { } enforces && archived.ForeignKeys == !enforces)
        {
            string value = SettingSyntax.Format(!enforces);
            omitted.Add($"foreign-keys={value} (restart every node with --foreign-keys {value})");
        }

        omitted.ForEach(reason => Report.Warn(Settings, reason));
        if (restored.Count > 0 || omitted.Count == 0)
        {
            Report.Include(Settings, restored.Count > 0 ? string.Join(", ", restored) : "the defaults");
        }

        if (Extensions is { HasDeclarations: true } list)
        {
            string functions = string.Join(", ", list.Labels.SelectMany(list.DeclaredFor));
            Report.IncludeWithWarning(
                "declarations",
                $"the database's users can call {functions}, which Graft can't verify to be harmless"
            );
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
        bool isUpgraded = ReplicatedSettings.DurationsIn(target.Leader) is not null;
        foreach (Webhook webhook in archived)
        {
            if (target.Leader.ReplicatesEffects != true || (webhook.IncludesRows && !isUpgraded))
            {
                string requirement = webhook.IncludesRows
                    ? "effects replication, and an upgrade that is final"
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
}
