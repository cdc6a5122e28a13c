using System.Text;
using Graft.Sqlite;

namespace Graft.Archive;

/// <summary>A cluster's accounts, settings and webhooks.</summary>
/// <param name="Accounts">The users and tokens, with their verifiers.</param>
internal sealed record ClusterMetadata(AccountList Accounts)
{
    /// <summary>The settings that the cluster supported.</summary>
    internal IReadOnlyList<SettingValue> Settings { get; init; } = [];

    /// <summary>Whether the nodes enforced foreign keys; null if that is unknown.</summary>
    internal bool? ForeignKeys { get; init; }

    internal SqlTimeZone? TimeZone => (SqlTimeZone?)Find(ReplicatedSettings.TimeZone)?.Value;

    internal ExtensionList? Extensions => (ExtensionList?)Find(ReplicatedSettings.Extensions)?.Value;

    internal IReadOnlyList<Webhook> Webhooks { get; init; } = [];

    /// <summary>Returns the metadata as of the last applied entry; null if it is unreadable.</summary>
    internal static ClusterMetadata? Of(SqliteStateMachine machine) =>
        machine.KnowsAccounts
            ? new(machine.Accounts)
            {
                Settings = ReplicatedSettings.Read(machine),
                ForeignKeys = machine.EnforcesForeignKeys,
                Webhooks = machine.Webhooks.Current,
            }
            : null;

    /// <summary>Parses the output of <see cref="Encode"/>, and ignores unknown lines.</summary>
    internal static ClusterMetadata Decode(ReadOnlySpan<byte> content)
    {
        (AccountList list, SqlTimeZone? zone) = (AccountList.Empty, null);
        foreach (string line in Encoding.UTF8.GetString(content).Split('\n'))
        {
            switch (line.Split(' ', 2))
            {
                case ["user", var text]:
                    Account account = AccountCodec.AccountOf(text);
                    list = list with { Accounts = list.Accounts.SetItem(account.Name, account) };
                    break;
                case ["token", var text]:
                    AccountToken token = AccountCodec.TokenOf(text);
                    list = list with { Tokens = list.Tokens.SetItem(token.Id, token) };
                    break;
                case ["time-zone", var text]:
                    zone = SqlTimeZone.Parse(text);
                    break;
            }
        }

        return new(list) { Settings = zone is null ? [] : [new(ReplicatedSettings.TimeZone, zone)] };
    }

    internal SettingValue? Find(ReplicatedSetting setting) => Settings.FirstOrDefault(each => each.Setting == setting);

    /// <summary>Adds or replaces a setting.</summary>
    internal ClusterMetadata With(SettingValue value) =>
        this with
        {
            Settings = [.. Settings.Where(each => each.Setting != value.Setting), value],
        };

    /// <summary>Encodes the parts that apply under <c>graft run</c>, which has no SQL writes.</summary>
    internal byte[] Encode() =>
        Encoding.UTF8.GetBytes(
            string.Concat(Accounts.Accounts.Values.Select(static each => $"user {AccountCodec.ToText(each)}\n"))
                + string.Concat(Accounts.Tokens.Values.Select(static each => $"token {AccountCodec.ToText(each)}\n"))
                + (TimeZone is null ? "" : $"time-zone {TimeZone.ToText()}\n")
        );
}
