using System.Collections.Immutable;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The users in an rqlite auth file, with their permissions mapped to Graft's.</summary>
/// <param name="Users">The users that can be created.</param>
/// <param name="Omitted">The users that can't be created, with the reasons.</param>
internal sealed record AuthFile(
    ImmutableArray<(string Name, string Password, AccountRights Rights)> Users,
    ImmutableArray<string> Omitted
)
{
    // Among the rqlite permissions not listed, "status", "ready" and "ui" need no permission in Graft.
    private static readonly (string Theirs, string[] Ours)[] Permissions =
    [
        ("all", ["admin"]),
        ("query", ["read"]),
        ("backup", ["read"]),
        // In rqlite, "execute" has always allowed reads through RETURNING, and schema changes.
        ("execute", ["read", "write"]),
        ("load", ["read", "write"]),
        ("join", ["admin"]),
        ("join-read-only", ["admin"]),
        ("remove", ["admin"]),
        ("leader-ops", ["admin"]),
        ("snapshot", ["admin"]),
    ];

    /// <exception cref="FailureException">The content is not an rqlite auth file.</exception>
    internal static AuthFile Read(string text)
    {
        var users = ImmutableArray.CreateBuilder<(string, string, AccountRights)>();
        var omitted = ImmutableArray.CreateBuilder<string>();
        try
        {
            using JsonDocument file = JsonDocument.Parse(text);
            foreach (JsonElement user in file.RootElement.EnumerateArray())
            {
                string name = user.GetProperty("username").GetString() ?? "";
                string password = user.TryGetProperty("password", out JsonElement secret)
                    ? secret.GetString() ?? ""
                    : "";
                IEnumerable<string> theirs = user.TryGetProperty("perms", out JsonElement listed)
                    ? listed.EnumerateArray().Select(static each => each.GetString() ?? "")
                    : [];
                if (name is "*" || name.Length == 0 || password.Length == 0)
                {
                    omitted.Add(
                        name is "*"
                            ? "*: permissions for anonymous users are not supported"
                            : $"{name}: the user has no password"
                    );
                    continue;
                }

                users.Add(
                    (
                        name,
                        password,
                        theirs
                            .SelectMany(OursOf)
                            .Aggregate(AccountRights.None, static (rights, permission) =>
                                rights.Change(permission, isGranted: true)!
                            )
                    )
                );
            }
        }
        catch (Exception exception)
            when (exception is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, "the file is not a valid rqlite -auth file")
                {
                    Facts = [exception.Message],
                }
            );
        }

        return new AuthFile(users.ToImmutable(), omitted.ToImmutable());
    }

    private static string[] OursOf(string theirs) =>
        Permissions.FirstOrDefault(pair => pair.Theirs == theirs).Ours ?? [];
}
