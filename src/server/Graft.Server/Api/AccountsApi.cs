using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Archive;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Manages users and tokens: <c>/api/v1/users</c> and <c>/api/v1/tokens</c>. Only <see cref="ExportAsync"/> returns the
/// verifiers of passwords and tokens.
/// </summary>
internal sealed class AccountsApi(ClusterView cluster, ISqlDatabase database, TimeProvider time)
{
    private const int PasswordLengthMin = 8;
    private const int AttemptsMax = 5;

    private static readonly TimeSpan TokenLifetime = TimeSpan.FromDays(90);

    /// <summary>Sends the users and tokens with their verifiers, for an encrypted backup.</summary>
    internal async Task ExportAsync(RequestContext exchange)
    {
        AccountList? list = exchange.Parameters.Has("noleader")
            ? database.Machine?.Accounts
            : await ReadAsync(exchange);
        if (list is null || database.Machine is { KnowsAccounts: false })
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                "this node can't read its accounts; send the request to another node"
            );
        }

        exchange.Response.Headers.CacheControl = "no-store";
        string accounts = Encoding.UTF8.GetString(new ClusterMetadata(list).Encode());
        await RespondAsync(exchange, new JsonObject { ["accounts"] = accounts });
    }

    internal async Task ListUsersAsync(RequestContext exchange)
    {
        AccountList list = await ReadAsync(exchange);
        await RespondAsync(
            exchange,
            new JsonObject
            {
                ["users"] = new JsonArray([
                    .. list.Accounts.Values.Select(account =>
                        (JsonNode)
                            new JsonObject
                            {
                                ["name"] = account.Name,
                                ["has_password"] = account.Password is not null,
                                ["tokens"] = list.Tokens.Values.Count(token => token.User == account.Name),
                                ["permissions"] = new JsonArray([
                                    .. account.Rights.Names.Select(static name => (JsonNode)name),
                                ]),
                            }
                    ),
                ]),
            }
        );
    }

    /// <summary>
    /// Creates a user, or updates the fields given in the body:
    /// <c>{"name":"ada","permissions":["read","write:orders"],"password":"…"}</c>.
    /// </summary>
    internal async Task PutUserAsync(RequestContext exchange)
    {
        (string? name, string? password, AccountRights? rights) = (null, null, null);
        foreach (JsonProperty member in (await ReadBodyAsync(exchange)).EnumerateObject())
        {
            switch (member.Name)
            {
                case "name":
                    name = TextOf(member);
                    break;
                case "password":
                    password = TextOf(member);
                    break;
                case "permissions" when member.Value.ValueKind == JsonValueKind.Array:
                    rights = member
                        .Value.EnumerateArray()
                        .Aggregate(AccountRights.None, static (granted, each) => With(granted, each));
                    break;
                default:
                    throw new RequestRefusedException(
                        $"unknown or invalid field '{member.Name}'; expected name, password or permissions (an array)"
                    );
            }
        }

        // In Basic authentication a colon terminates the username.
        if (
            string.IsNullOrEmpty(name)
            || name.Contains(':', StringComparison.Ordinal)
            || name.Any(char.IsControl)
            || Encoding.UTF8.GetByteCount(name) > Account.NameBytesMax
        )
        {
            throw new RequestRefusedException(
                $"name must be 1 to {Account.NameBytesMax} bytes long and must not contain colons or control characters"
            );
        }

        if (password is { Length: < PasswordLengthMin })
        {
            throw new RequestRefusedException($"password must be at least {PasswordLengthMin} characters long");
        }

        if (rights is { IsAdministrator: true } && cluster.DatabaseName is not null)
        {
            throw new RequestRefusedException(
                "a named database can't have administrators, because admin covers the whole cluster; grant read and "
                    + "write, or add the user to the default database"
            );
        }

        if (rights is { MayBackUp: true } && cluster.DatabaseName is not null)
        {
            throw new RequestRefusedException(DatabaseErrors.NoBackupPermission);
        }

        Verifier? verifier = password is null ? null : Verifier.OfPassword(password);
        await ChangeAsync(exchange, list => new AccountChange.Put(
            list.Revision,
            name,
            rights ?? list.Accounts.GetValueOrDefault(name)?.Rights ?? AccountRights.None,
            verifier
        ));
    }

    internal Task RemoveUserAsync(RequestContext exchange)
    {
        string name = RequireParameter(exchange, "name");
        return ChangeAsync(exchange, list =>
            list.Accounts.ContainsKey(name)
                ? new AccountChange.Remove(list.Revision, name)
                : throw NotFound($"user '{name}' not found")
        );
    }

    internal async Task ListTokensAsync(RequestContext exchange)
    {
        AccountList list = await ReadAsync(exchange);
        await RespondAsync(
            exchange,
            new JsonObject
            {
                ["tokens"] = new JsonArray([
                    .. list.Tokens.Values.Select(static token =>
                        (JsonNode)
                            new JsonObject
                            {
                                ["id"] = token.Id,
                                ["user"] = token.User,
                                ["note"] = token.Note,
                                ["expires"] = TextOf(token.Expires),
                            }
                    ),
                ]),
            }
        );
    }

    /// <summary>
    /// Creates a token: <c>{"user":"app","note":"web server","lifetime":"720h"}</c>. The token is returned only in this
    /// response.
    /// </summary>
    internal async Task AddTokenAsync(RequestContext exchange)
    {
        (string? user, string note, TimeSpan? lifetime) = (null, "", TokenLifetime);
        foreach (JsonProperty member in (await ReadBodyAsync(exchange)).EnumerateObject())
        {
            switch (member.Name)
            {
                case "user":
                    user = TextOf(member);
                    break;
                case "note":
                    note = TextOf(member);
                    break;
                case "lifetime":
                    string text = TextOf(member);
                    lifetime =
                        text == "never" ? null
                        : GoDuration.TryParse(text, out TimeSpan duration)
                        && duration > TimeSpan.Zero
                        && duration < TimeSpan.FromDays(36500)
                            ? duration
                        : throw new RequestRefusedException(
                            "lifetime must be a positive duration of less than 100 years, such as 720h, or 'never'"
                        );
                    break;
                default:
                    throw new RequestRefusedException(
                        $"unknown field '{member.Name}'; expected user, note or lifetime"
                    );
            }
        }

        (string token, string id, Verifier verifier) = Credential.NewToken();
        DateTimeOffset? expires = time.GetUtcNow() + lifetime;
        await ChangeAsync(
            exchange,
            list =>
                user is not null && list.Accounts.ContainsKey(user)
                    ? new AccountChange.AddToken(list.Revision, new AccountToken(id, user, note, expires, verifier))
                    : throw NotFound($"user '{user}' not found"),
            new JsonObject
            {
                ["id"] = id,
                ["token"] = token,
                ["expires"] = TextOf(expires),
            }
        );
    }

    internal Task RevokeTokenAsync(RequestContext exchange)
    {
        string id = RequireParameter(exchange, "id");
        return ChangeAsync(exchange, list =>
            list.Tokens.ContainsKey(id)
                ? new AccountChange.RevokeToken(list.Revision, id)
                : throw NotFound($"token '{id}' not found")
        );
    }

    private ValueTask<AccountList> ReadAsync(RequestContext exchange) =>
        database.AccountsAsync(exchange.Timeout, exchange.Aborted);

    // A change is valid only for the revision of the account list that was read beforehand. After a concurrent change,
    // reread the list and retry.
    private async Task ChangeAsync(
        RequestContext exchange,
        Func<AccountList, AccountChange> createChange,
        JsonObject? response = null
    )
    {
        if (cluster.Options.SecretFile is null)
        {
            throw NodeAuthenticator.WithoutSecret();
        }

        for (int attempt = 1; ; attempt++)
        {
            AccountList list = await ReadAsync(exchange);
            ReadOnlyMemory<byte> command = SqlWire.Encode(createChange(list));
            exchange.AuditAction = AuditedCommands.Describe(command);
            command = database.Machine?.WithSender(command, exchange.Caller.Sender) ?? command;
            WriteResult written = await cluster.Group.WriteAsync(
                command,
                new WriteOptions { Timeout = exchange.Timeout },
                exchange.Aborted
            );
            if (SqlWire.DecodeAnswer(written.Answer).Refusal is not { } refusal)
            {
                response ??= [];
                response["index"] = written.Index.Value;
                await RespondAsync(exchange, response);
                return;
            }

            if (refusal.Code == ResultCode.Authorization)
            {
                throw new RequestRefusedException(StatusCodes.Status403Forbidden, refusal.Message);
            }

            if (attempt == AttemptsMax || (await ReadAsync(exchange)).Revision == list.Revision)
            {
                throw new RequestRefusedException(StatusCodes.Status409Conflict, refusal.Message);
            }
        }
    }

    private static async Task<JsonElement> ReadBodyAsync(RequestContext exchange) =>
        JsonTree.ReadObject(await exchange.ReadBodyAsync())
        ?? throw new RequestRefusedException("the request body must be a JSON object");

    private static string RequireParameter(RequestContext exchange, string parameter) =>
        exchange.Parameters.Find(parameter) is { Length: > 0 } value
            ? value
            : throw new RequestRefusedException($"missing required query parameter '{parameter}'");

    private static RequestRefusedException NotFound(string message) => new(StatusCodes.Status404NotFound, message);

    private static AccountRights With(AccountRights rights, JsonElement permission) =>
        (permission.ValueKind == JsonValueKind.String ? rights.Change(permission.GetString()!, isGranted: true) : null)
        ?? throw new RequestRefusedException(
            $"unknown permission '{permission}'; expected admin, backup, read, write, read:TABLE or write:TABLE"
        );

    private static string TextOf(JsonProperty member) =>
        member.Value.ValueKind == JsonValueKind.String
            ? member.Value.GetString()!
            : throw new RequestRefusedException($"{member.Name} must be a string");

    private static string? TextOf(DateTimeOffset? time) => time?.ToString("O", CultureInfo.InvariantCulture);

    private static Task RespondAsync(RequestContext exchange, JsonNode response) =>
        exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
}
