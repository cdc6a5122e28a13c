using System.Globalization;

namespace Graft.Chaos;

/// <summary>The workload's tables and statements.</summary>
internal static class DatabaseSchema
{
    internal const int Accounts = 8;

    /// <summary>The number of operations after which clients move on to new registers, lists and locks.</summary>
    internal const int PerKey = 400;

    internal const string Transfers = "transfers";
    internal const string Claims = "claims";

    internal static IReadOnlyList<string> Statements { get; } =
    [
        "CREATE TABLE registers(key TEXT PRIMARY KEY, value INTEGER)",
        "CREATE TABLE lists(key TEXT PRIMARY KEY, items TEXT)",
        "CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance INTEGER)",
        "CREATE TABLE transfers(id INTEGER PRIMARY KEY, source INTEGER, target INTEGER, amount INTEGER)",
        "CREATE TABLE claims(place INTEGER UNIQUE, id INTEGER)",
        "CREATE TABLE locks(name TEXT PRIMARY KEY, holder INTEGER, number INTEGER)",
        "INSERT INTO accounts SELECT value, 1000 FROM json_each('[1,2,3,4,5,6,7,8]')",
    ];

    internal const string ReadBalances = "SELECT balance FROM accounts ORDER BY id";

    /// <summary>Selects the accounts whose balance doesn't match their transfers.</summary>
    internal const string ReadWrongBalances =
        "SELECT id FROM accounts WHERE balance <> 1000 "
        + "+ (SELECT coalesce(sum(amount), 0) FROM transfers WHERE target = accounts.id) "
        + "- (SELECT coalesce(sum(amount), 0) FROM transfers WHERE source = accounts.id)";

    /// <summary>Reads that detect lost or partially applied writes.</summary>
    internal static IReadOnlyList<(string Kind, string Key, string Sql)> Whole { get; } =
    [
        ("elements", Transfers, ReadIds(Transfers)),
        ("elements", Claims, ReadIds(Claims)),
        ("balances", "accounts", ReadBalances),
        // Nothing is ever added to this set, so any element is a violation.
        ("elements", "accounts that lack half a transfer", ReadWrongBalances),
    ];

    internal static string Write(string register, long value) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"INSERT INTO registers VALUES ('{register}', {value}) ON CONFLICT DO UPDATE SET value = excluded.value"
        );

    internal static string Read(string register) => $"SELECT value FROM registers WHERE key = '{register}'";

    internal static string Append(string list, long value) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"INSERT INTO lists VALUES ('{list}', '{value}') ON CONFLICT DO UPDATE SET items = items || ',{value}'"
        );

    internal static string ReadList(string list) => $"SELECT items FROM lists WHERE key = '{list}'";

    internal static IReadOnlyList<string> Transfer(long id, int source, int target, int amount) =>
        [
            string.Create(
                CultureInfo.InvariantCulture,
                $"UPDATE accounts SET balance = balance - {amount} WHERE id = {source}"
            ),
            string.Create(
                CultureInfo.InvariantCulture,
                $"UPDATE accounts SET balance = balance + {amount} WHERE id = {target}"
            ),
            string.Create(
                CultureInfo.InvariantCulture,
                $"INSERT INTO transfers VALUES ({id}, {source}, {target}, {amount})"
            ),
        ];

    internal static string Claim(long place, long id) =>
        string.Create(CultureInfo.InvariantCulture, $"INSERT INTO claims VALUES ({place}, {id})");

    internal static string Take(string name, long holder) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"INSERT INTO locks VALUES ('{name}', {holder}, 1) "
                + $"ON CONFLICT DO UPDATE SET holder = excluded.holder, number = number + 1 RETURNING number"
        );

    internal static string ReadIds(string table) => $"SELECT id FROM {table} ORDER BY id";
}
