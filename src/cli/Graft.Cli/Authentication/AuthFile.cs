using System.Collections.Immutable;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The users in an rqlite auth file, with their permissions mapped to Graft's.</summary>
/// <param name="Users">The users that can be created.</param>
/// <param name="Omitted">The users and permissions that aren't imported, with the reasons.</param>
internal sealed record AuthFile(
    ImmutableArray<(string Name, string Password, AccountRights Rights)> Users,
    ImmutableArray<string> Omitted
)
{
    /// <exception cref="FailureException">The content is not an rqlite auth file.</exception>
    internal static AuthFile Read(string text)
    {
        try
        {
            using JsonDocument file = JsonDocument.Parse(text);
            return file.RootElement.ValueKind == JsonValueKind.Array
                ? Read(file.RootElement)
                : throw Invalid("the file must contain a list of users");
        }
        catch (JsonException invalid)
        {
            // The exception's message quotes the text, which may be a password.
            throw Invalid($"line {invalid.LineNumber + 1} is not valid JSON");
        }
        catch (InvalidOperationException)
        {
            throw Invalid(@"a string contains a \u escape that isn't a whole character");
        }
    }

    private static AuthFile Read(JsonElement list)
    {
        var users = ImmutableArray.CreateBuilder<(string, string, AccountRights)>();
        var omitted = ImmutableArray.CreateBuilder<string>();
        foreach ((int index, JsonElement user) in list.EnumerateArray().Index())
        {
            string entry = $"entry {index + 1}";
            if (Find(user, entry, "username", JsonValueKind.String)?.GetString() is not { Length: > 0 } name)
            {
                throw Invalid($"{entry} has no \"username\"");
            }

            string password = Find(user, entry, "password", JsonValueKind.String)?.GetString() ?? "";
            string? problem =
                name is "*" ? "permissions for anonymous users are not supported"
                : password.Length == 0 ? "the user has no password"
                : password is ['$', '2', _, '$', ..] and { Length: 60 }
                    ? "the password is a bcrypt hash; create the user with graft user add"
                : null;
            if (problem is not null)
            {
                omitted.Add($"{name}: {problem}");
                continue;
            }

            JsonElement[] listed = Find(user, entry, "perms", JsonValueKind.Array)?.EnumerateArray().ToArray() ?? [];
            string[] theirs = Array.TrueForAll(listed, static each => each.ValueKind == JsonValueKind.String)
                ? [.. listed.Select(static each => each.GetString()!)]
                : throw Invalid($"the \"perms\" of {entry} must be strings");
            AccountRights rights = theirs
                .SelectMany(static each => OursOf(each) ?? [])
                .Aggregate(AccountRights.None, static (all, each) => all.Change(each, isGranted: true)!);
            users.Add((name, password, rights));
            if (!theirs.Contains("all") && theirs.Where(static each => OursOf(each) is null).ToArray() is [_, ..] lost)
            {
                omitted.Add(
                    $"{name}: Graft has no permission like {string.Join(" or ", lost)}; only admin manages the "
                        + "cluster, and can also read and write all data"
                );
            }
        }

        return new AuthFile(users.ToImmutable(), omitted.ToImmutable());
    }

    // Returns null for a permission that Graft can't grant on its own, such as "join" or "snapshot".
    private static string[]? OursOf(string theirs) =>
        theirs switch
        {
            "all" => ["admin"],
            "query" or "backup" => ["read"],
            // In rqlite, "execute" has always allowed reads through RETURNING, and schema changes.
            "execute" or "load" => ["read", "write"],
            "status" or "ready" or "ui" => [],
            _ => null,
        };

    // As in Go's encoding/json, names are case-insensitive, the last value counts, and null is ignored.
    private static JsonElement? Find(JsonElement user, string entry, string name, JsonValueKind kind)
    {
        JsonElement value =
            user.ValueKind == JsonValueKind.Object
                ? user.EnumerateObject()
                    .Where(each => each.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                    .Select(static each => each.Value)
                    .LastOrDefault()
                : throw Invalid($"{entry} must be an object");
        return value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null ? null
            : value.ValueKind == kind ? value
            : throw Invalid($"the \"{name}\" of {entry} must be a {(kind == JsonValueKind.Array ? "list" : "string")}");
    }

    private static FailureException Invalid(string reason) =>
        new(
            new Failure(FailureCode.Usage, "the file is not a valid rqlite -auth file")
            {
                Facts = [reason, "expected: a list of objects with username, password and perms"],
            }
        );
}
