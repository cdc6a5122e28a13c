using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Manages webhooks under <c>/api/v1/webhooks</c>. A secret appears only in the response to the request that created
/// it.
/// </summary>
internal sealed class WebhooksApi(ClusterView cluster, ISqlDatabase database, ChangesApi changes, TimeProvider time)
{
    private const string Path = "/api/v1/webhooks";
    private const int NameLengthMax = 64;
    private const int UrlLengthMax = 2048;
    private const int SecretBytes = 32;

    private static readonly TimeSpan RotationOverlap = TimeSpan.FromHours(24);

    internal Route[] Routes =>
        [
            new Route(Path, RequiredPermission.Administrator)
            {
                Get = ListAsync,
                Post = AddAsync,
                Delete = RemoveAsync,
                DeleteOptions = RouteOptions.Webhook,
            },
            new Route($"{Path}/pause", RequiredPermission.Administrator)
            {
                Post = PauseAsync,
                PostOptions = RouteOptions.Webhook,
            },
            new Route($"{Path}/resume", RequiredPermission.Administrator)
            {
                Post = ResumeAsync,
                PostOptions = RouteOptions.ResumeWebhook,
            },
            new Route($"{Path}/rotate", RequiredPermission.Administrator)
            {
                Post = RotateAsync,
                PostOptions = RouteOptions.Webhook,
            },
        ];

    private static string NewSecret() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(SecretBytes));

    private static Task RespondAsync(RequestContext exchange, JsonObject response)
    {
        exchange.SetHeader("Cache-Control", "no-store");
        return exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private static JsonObject Describe(WebhookStatus status)
    {
        (Webhook webhook, WebhookProgress progress) = (status.Webhook, status.Webhook.Progress);
        return new JsonObject
        {
            ["name"] = webhook.Name,

            // A query string often holds a token.
            ["url"] = webhook.Url.Split('?') is [var path, _, ..] ? $"{path}?..." : webhook.Url,
            ["tables"] = new JsonArray([.. webhook.Tables.Select(static table => (JsonNode)table)]),
            ["state"] = status.State,
            ["stuck"] = status.IsStuck,
            ["position"] = progress.Position,
            ["error"] = status.Error.Length > 0 ? status.Error : null,
            ["failing_since"] = progress.FailingSince is { } since ? ChangeJson.TimeOf(since) : null,
            ["failed_position"] = progress.FailedPosition > 0 ? progress.FailedPosition : null,
            ["lag_seconds"] = (long)status.Lag.TotalSeconds,
            ["rows"] = webhook.IncludesRows,
            ["copying"] = progress.NeedsCopy,
        };
    }

    private static (string Name, string Url, string[] Tables, long? From, bool Rows) ReadDefinition(
        ReadOnlyMemory<byte> body
    )
    {
        (string? name, string? url, string[] tables, long? from, bool rows) = (null, null, [], null, false);
        foreach (JsonProperty member in (JsonTree.ReadObject(body) ?? throw Malformed()).EnumerateObject())
        {
            switch (member)
            {
                case { Name: "name", Value.ValueKind: JsonValueKind.String }:
                    name = member.Value.GetString();
                    break;
                case { Name: "url", Value.ValueKind: JsonValueKind.String }:
                    url = member.Value.GetString();
                    break;
                case { Name: "tables", Value.ValueKind: JsonValueKind.Array }
                    when member.Value.GetArrayLength() <= ChangesApi.TablesMax
                        && member.Value.EnumerateArray().All(static each => each.ValueKind == JsonValueKind.String):
                    tables = [.. member.Value.EnumerateArray().Select(static each => each.GetString()!)];
                    break;
                case { Name: "from", Value.ValueKind: JsonValueKind.Number }
                    when member.Value.TryGetInt64(out long position) && position >= 0:
                    from = position;
                    break;
                case { Name: "rows", Value.ValueKind: JsonValueKind.True or JsonValueKind.False }:
                    rows = member.Value.GetBoolean();
                    break;
                default:
                    throw Malformed();
            }
        }

        return (name ?? throw Malformed(), url ?? throw Malformed(), tables, from, rows);

        static RequestRefusedException Malformed() =>
            new(
                """the body must be {"name":"…","url":"…"}, optionally """
                    + """with "tables":["…"], "from":POSITION and "rows":true"""
            );
    }

    private async Task ListAsync(RequestContext exchange)
    {
        WebhookStatus[] all = WebhookStatus.OfAll(await CatchUpAsync(exchange), cluster.Node.Cluster, time.GetUtcNow());
        await RespondAsync(exchange, new JsonObject { ["webhooks"] = new JsonArray([.. all.Select(Describe)]) });
    }

    private async Task AddAsync(RequestContext exchange)
    {
        changes.RequireSupport();
        (string name, string url, string[] tables, long? from, bool rows) = ReadDefinition(
            await exchange.ReadBodyAsync()
        );
        if (
            name.Length is 0 or > NameLengthMax
            || !name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
        )
        {
            throw new RequestRefusedException(
                $"a webhook's name must consist of 1 to {NameLengthMax} ASCII letters, digits, hyphens and underscores"
            );
        }

        if ((await CatchUpAsync(exchange)).Conversion.WhyNot("add a webhook") is { } reason)
        {
            throw new RequestRefusedException(StatusCodes.Status409Conflict, reason);
        }

        string id = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8));
        var webhook = new Webhook(name, id, ValidateUrl(url), tables, NewSecret())
        {
            Cluster = cluster.Node.Cluster.Value,
            IncludesRows = rows,
            PartLimits = [WebhookMessageBuilder.DefaultLimit],
            Progress = await StartAtAsync(exchange, new ChangeStreamOptions { From = from, Tables = tables }, rows),
        };
        await PutAsync(exchange, webhook, showsSecret: true);
    }

    private async Task RemoveAsync(RequestContext exchange)
    {
        Webhook webhook = await FindAsync(exchange);
        await WriteAsync(exchange, new WebhookChange.Remove(webhook.Name));
        await RespondAsync(exchange, new JsonObject { ["name"] = webhook.Name });
    }

    private async Task PauseAsync(RequestContext exchange)
    {
        Webhook webhook = await FindAsync(exchange);
        var progress = new WebhookProgress(webhook.Progress.Position)
        {
            IsSuspended = true,
            NeedsCopy = webhook.Progress.NeedsCopy,
        };
        await PutAsync(exchange, webhook with { Revision = webhook.Revision + 1, Progress = progress });
    }

    // Also retries a failing webhook at once, and moves the cursor if the request has "from" or "now".
    private async Task ResumeAsync(RequestContext exchange)
    {
        if (exchange.Parameters.Has("now") && exchange.Parameters.Has("from"))
        {
            throw new RequestRefusedException("from and now exclude each other");
        }

        Webhook webhook = await FindAsync(exchange);
        if (webhook.Progress.NeedsCopy && exchange.Parameters.Has("from"))
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"webhook {webhook.Name} hasn't finished its copy of the rows; resume it without a position, which "
                    + "sends a new copy"
            );
        }

        long? from =
            exchange.Parameters.Has("now") || webhook.Progress.NeedsCopy
                ? null
                : exchange.Parameters.Count("from") ?? webhook.Progress.Position;
        var options = new ChangeStreamOptions
        {
            From = from,
            Tables = webhook.Tables,
            AllowsMissingTables = true,
        };
        await PutAsync(
            exchange,
            webhook with
            {
                Revision = webhook.Revision + 1,
                Cluster = cluster.Node.Cluster.Value,
                SplitAt = exchange.Parameters.Has("from") ? default : webhook.SplitAt,
                Progress = await StartAtAsync(exchange, options, webhook.IncludesRows),
            }
        );
    }

    private async Task RotateAsync(RequestContext exchange)
    {
        Webhook webhook = await FindAsync(exchange);
        await PutAsync(
            exchange,
            webhook with
            {
                Revision = webhook.Revision + 1,
                Secret = NewSecret(),
                PreviousSecret = webhook.Secret,
                PreviousSecretExpires = time.GetUtcNow() + RotationOverlap,
            },
            showsSecret: true
        );
    }

    private string ValidateUrl(string text)
    {
        if (
            text.Length > UrlLengthMax
            || !Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
            || url is not { Scheme: "http" or "https", UserInfo: "", Fragment: "" }
        )
        {
            throw new RequestRefusedException(
                $"a webhook's URL must be an http or https URL of at most {UrlLengthMax} characters, without a user "
                    + "name or fragment"
            );
        }

        return WebhookAllowList.Allows(cluster.Options.WebhookHosts, url)
            ? url.AbsoluteUri
            : throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"this node may not call {url.Authority}; restart every node with --webhook-host {url.Authority}"
            );
    }

    // Checks the setting, the tables and the position by reading the first page. Position 0 is never stored,
    // because a later sender would start at a newer change without noticing the gap.
    private async Task<WebhookProgress> StartAtAsync(
        RequestContext exchange,
        ChangeStreamOptions options,
        bool includesRows
    )
    {
        await using ChangeSubscription subscription = database.Subscribe(options);
        try
        {
            await subscription.NextAsync(TimeSpan.Zero, exchange.Aborted);
            return new WebhookProgress(subscription.Start ?? subscription.Position ?? 0)
            {
                NeedsCopy = includesRows && options.From is null,
            };
        }
        catch (ChangeStreamException refused)
        {
            ChangeFailure failure = ChangeFailure.Of(refused);
            string remedy = includesRows
                ? "Continue from now, which sends a new copy of the rows"
                : "Bring the receiver up to date in another way, and continue from now, or from 0 for the oldest "
                    + "retained change";
            throw new RequestRefusedException(
                failure.IsTransient ? failure.Status : StatusCodes.Status409Conflict,
                failure.Status == StatusCodes.Status410Gone
                    ? $"the changes after position {options.From} aren't available. {remedy}"
                    : failure.Message
            );
        }
    }

    private async Task<SqliteStateMachine> CatchUpAsync(RequestContext exchange)
    {
        SqliteStateMachine machine = changes.RequireSupport();
        await cluster.Group.WaitAsync(ReadConsistency.Linearizable, exchange.Timeout, exchange.Aborted);
        return machine;
    }

    private async Task<Webhook> FindAsync(RequestContext exchange)
    {
        string name = exchange.Parameters.Find("name") ?? throw new RequestRefusedException("name is required");
        return (await CatchUpAsync(exchange)).Webhooks.Current.FirstOrDefault(each => each.Name == name)
            ?? throw new RequestRefusedException(StatusCodes.Status409Conflict, $"webhook '{name}' does not exist");
    }

    private async Task PutAsync(RequestContext exchange, Webhook webhook, bool showsSecret = false)
    {
        await WriteAsync(exchange, new WebhookChange.Put(webhook));
        JsonObject response = Describe(WebhookStatus.Of(webhook, cluster.Node.Cluster, 0, time.GetUtcNow()));
        if (showsSecret)
        {
            response["secret"] = $"whsec_{webhook.Secret}";
        }

        await RespondAsync(exchange, response);
    }

    private async Task WriteAsync(RequestContext exchange, WebhookChange change)
    {
        exchange.AuditAction = AuditedCommands.Describe(change);
        WriteResult written = await cluster.Group.WriteAsync(
            changes.RequireSupport().WithSender(WebhookCodec.Encode(change), exchange.Caller.Sender),
            new WriteOptions { Timeout = exchange.Timeout },
            exchange.Aborted
        );
        if (SqlWire.DecodeAnswer(written.Answer).FirstFailure is { } refusal)
        {
            throw new RequestRefusedException(
                refusal.Code == ResultCode.Authorization
                    ? StatusCodes.Status403Forbidden
                    : StatusCodes.Status409Conflict,
                refusal.Message
            );
        }
    }
}
