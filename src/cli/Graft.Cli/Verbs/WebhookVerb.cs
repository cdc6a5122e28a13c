using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;

namespace Graft.Cli;

/// <summary><c>graft webhook</c>, a client of <c>/api/v1/webhooks</c>.</summary>
internal static class WebhookVerb
{
    private const string Path = "api/v1/webhooks";

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("webhook", "Send row changes to HTTP receivers", VerbGroup.Administration)
        {
            Remarks =
            [
                "The leader sends each transaction's row changes to the receiver by HTTP POST, in",
                "commit order and at least once. The leader signs each request according to the",
                "Standard Webhooks specification. A node sends webhook requests only to the hosts",
                "that its --webhook-host flag allows. See graft help row-changes.",
            ],
        };
        verb.Subcommands.Add(Add(verbs));
        verb.Subcommands.Add(List(verbs));
        verb.Subcommands.Add(Change(verbs, "pause", "Pause the deliveries of a webhook", "WebhookPaused"));
        verb.Subcommands.Add(Resume(verbs));
        verb.Subcommands.Add(
            Change(
                verbs,
                "rotate",
                "Replace a webhook's signing secret, and print the new secret",
                "WebhookRotated",
                "For the next 24 hours, each webhook request carries two signatures: one made",
                "with the old secret and one made with the new secret. Configure the receiver",
                "with the new secret within those 24 hours."
            )
        );
        verb.Subcommands.Add(Change(verbs, "remove", "Remove a webhook", "WebhookRemoved"));
        return verb;
    }

    private static Argument<string> NameArgument() => new("name") { Description = "The webhook's name" };

    private static Option<string?> FromOption(string otherwise) =>
        new("--from")
        {
            Description =
                "Send the changes after this position. Specify 0 to send all retained changes, or specify now to "
                + $"send only future changes (default {otherwise})",
            HelpName = "position",
        };

    private static GraftVerb Add(VerbBuilder verbs)
    {
        (Argument<string> name, Option<string[]> table, Option<string?> from) = (
            NameArgument(),
            ChangesVerb.TableOption(),
            FromOption("now")
        );
        var url = new Argument<string>("url") { Description = "The receiver's http or https URL" };
        var rows = new Option<bool>("--rows")
        {
            Description =
                "Send all existing rows before sending changes, unless --from specifies a position. Also send "
                + "all rows whenever a migration or a restore replaces them",
        };
        var verb = new GraftVerb("add", "Add a webhook, and print its signing secret, which can't be shown again")
        {
            Arguments = { name, url },
            Options = { table, from, rows },
            Examples = ["graft webhook add billing https://billing.example/hook --table orders"],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            long? position = ChangesVerb.ReadPosition(run.Typed.GetValue(from));
            string body = JsonText.Of(json =>
            {
                json.WriteStartObject();
                json.WriteString("name", run.Typed.GetValue(name));
                json.WriteString("url", run.Typed.GetValue(url));
                json.WriteStartArray("tables");
                Array.ForEach(run.Typed.GetValue(table) ?? [], json.WriteStringValue);
                json.WriteEndArray();
                if (position is { } after)
                {
                    json.WriteNumber("from", after);
                }

                json.WriteBoolean("rows", run.Typed.GetValue(rows));
                json.WriteEndObject();
            });
            return await ReportAsync(
                run,
                "WebhookAdded",
                await CallAsync(run, connection, HttpMethod.Post, Path, body, cancellation)
            );
        });
    }

    private static GraftVerb List(VerbBuilder verbs) =>
        verbs.Calling(
            new GraftVerb("list", "List webhooks with their progress and errors") { Examples = ["graft webhook list"] },
            async (run, connection, cancellation) =>
            {
                JsonElement response = await CallAsync(run, connection, HttpMethod.Get, Path, null, cancellation);
                JsonElement[] all = [.. response.GetProperty("webhooks").EnumerateArray()];
                await run.Terminal.PrintAsync(run.IsJson ? JsonText.OfKind("WebhookList", json =>
                        {
                            json.WriteStartArray("webhooks");
                            foreach (JsonElement webhook in all)
                            {
                                json.WriteStartObject();
                                WriteFields(json, webhook);
                                json.WriteEndObject();
                            }

                            json.WriteEndArray();
                        }) : run.Shape.Of(["name", "state", "position", "tables", "url", "?error"], all.Select(Row)));
                return 0;
            }
        );

    private static GraftVerb Resume(VerbBuilder verbs)
    {
        (Argument<string> name, Option<string?> from) = (NameArgument(), FromOption("the webhook's position"));
        var verb = new GraftVerb("resume", "Resume a paused webhook, retry a failed delivery, or change its position")
        {
            Arguments = { name },
            Options = { from },
            Examples = ["graft webhook resume billing", "graft webhook resume billing --from now"],
            Remarks =
            [
                "To skip a transaction that the receiver rejects, pass the position of that",
                "transaction to --from. If the webhook was added with --rows, passing the value",
                "now to --from makes the webhook send all existing rows again.",
            ],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            string start =
                run.Typed.GetValue(from) is not { } text ? ""
                : ChangesVerb.ReadPosition(text) is { } position
                    ? string.Create(CultureInfo.InvariantCulture, $"&from={position}")
                : "&now";
            string path = $"{Path}/resume?name={Uri.EscapeDataString(run.Typed.GetValue(name)!)}{start}";
            return await ReportAsync(
                run,
                "WebhookResumed",
                await CallAsync(run, connection, HttpMethod.Post, path, null, cancellation)
            );
        });
    }

    private static GraftVerb Change(
        VerbBuilder verbs,
        string action,
        string description,
        string kind,
        params string[] remarks
    )
    {
        Argument<string> name = NameArgument();
        var verb = new GraftVerb(action, description)
        {
            Arguments = { name },
            Examples = [$"graft webhook {action} billing"],
            Remarks = remarks,
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            (HttpMethod method, string path) =
                action == "remove" ? (HttpMethod.Delete, Path) : (HttpMethod.Post, $"{Path}/{action}");
            path += $"?name={Uri.EscapeDataString(run.Typed.GetValue(name)!)}";
            return await ReportAsync(run, kind, await CallAsync(run, connection, method, path, null, cancellation));
        });
    }

    private static IReadOnlyList<string> Row(JsonElement webhook)
    {
        string Field(string name) => webhook.GetProperty(name).ToString();
        bool IsSet(string name) => webhook.TryGetProperty(name, out JsonElement flag) && flag.GetBoolean();

        string tables = string.Join(", ", webhook.GetProperty("tables").EnumerateArray());
        return
        [
            Field("name"),
            Field("state"),
            Field("position"),
            (tables.Length > 0 ? tables : "all")
                + (
                    IsSet("copying") ? " (copying rows)"
                    : IsSet("rows") ? " (with rows)"
                    : ""
                ),
            Field("url"),
            Field("error")
                + (Field("failed_position") is { Length: > 0 } position ? $"; failing at position {position}" : "")
                + (Field("failing_since") is { Length: > 0 } since ? $", since {since}" : ""),
        ];
    }

    // The CLI's JSON uses camel case.
    private static void WriteFields(Utf8JsonWriter json, JsonElement webhook)
    {
        foreach (JsonProperty member in webhook.EnumerateObject())
        {
            string[] words = member.Name.Split('_', StringSplitOptions.RemoveEmptyEntries);
            json.WritePropertyName(
                words[0] + string.Concat(words[1..].Select(static word => char.ToUpperInvariant(word[0]) + word[1..]))
            );
            member.Value.WriteTo(json);
        }
    }

    private static async Task<int> ReportAsync(Invocation run, string kind, JsonElement webhook)
    {
        bool hasSecret = webhook.TryGetProperty("secret", out JsonElement secret);
        if (hasSecret)
        {
            PrivateOutput.Restrict(run);
        }

        string summary = webhook.TryGetProperty("state", out JsonElement state)
            ? $"webhook {webhook.GetProperty("name")} is {state}"
            : $"removed webhook {webhook.GetProperty("name")}";
        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind(kind, json => WriteFields(json, webhook))
            : hasSecret ? $"{secret}\n"
            : $"{summary}\n"
        );
        if (hasSecret)
        {
            run.Inform($"{summary}; save the secret now, because it can't be shown again");
        }

        return 0;
    }

    private static async Task<JsonElement> CallAsync(
        Invocation run,
        Connection connection,
        HttpMethod method,
        string path,
        string? body,
        CancellationToken cancellation
    )
    {
        // Ask the leader, which is never a witness and whose allowed hosts decide whether a message is sent.
        (Network.NodeAddress leader, _) = await ClusterChangeRetention.FindLeaderAsync(run, connection, cancellation);
        using var http = new NodeHttp(run, [leader]);
        using StringContent? content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        Outcome outcome = method == HttpMethod.Get ? Outcome.None : Outcome.Unknown;
        try
        {
            using HttpResponseMessage response = await http.SendAsync(
                method,
                path,
                content,
                cancellation,
                takesConflict: true
            );
            string text = await response.Content.ReadAsStringAsync(cancellation);
            if (response.StatusCode == HttpStatusCode.Conflict)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, text.Trim()) { Outcome = Outcome.NotApplied }
                );
            }

            using JsonDocument document = NodeHttp.Parse(text, outcome);
            return document.RootElement.Clone();
        }
        catch (Exception broken) when (broken is HttpRequestException or IOException)
        {
            throw new FailureException(http.Broken(broken, outcome));
        }
    }
}
