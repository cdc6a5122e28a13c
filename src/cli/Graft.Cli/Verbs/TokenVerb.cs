using System.CommandLine;
using System.Globalization;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft token</c>.</summary>
internal static class TokenVerb
{
    private const string Default = "90d";

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("token", "Manage access tokens for applications", VerbGroup.Administration)
        {
            Remarks =
            [
                "A token has the same permissions as its user. Each token is shown only once,",
                "because the cluster stores only a hash.",
            ],
        };
        verb.Subcommands.Add(Create(verbs));
        verb.Subcommands.Add(List(verbs));
        verb.Subcommands.Add(Revoke(verbs));
        return verb;
    }

    private static GraftVerb Create(VerbBuilder verbs)
    {
        var user = new Argument<string>("user") { Description = "The user that the token authenticates as" };
        var note = new Option<string?>("--note")
        {
            Description = "A note, such as the name of the application that uses the token",
            HelpName = "text",
        };
        var expires = new Option<string?>("--expires")
        {
            Description = $"Token lifetime, such as 12h or 30d, or never to disable expiration (default {Default})",
            HelpName = "time",
        };
        Option<bool> dryRun = AccountEdit.DryRun();
        var verb = new GraftVerb("create", "Create and print a token, which can't be shown again")
        {
            Arguments = { user },
            Options = { note, expires, dryRun },
            Examples = ["graft token create app --note \"web server\" > token"],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            PrivateOutput.Restrict(run);
            DateTimeOffset? expiry = ReadExpiry(run.Typed.GetValue(expires) ?? Default, run.Terminal.Time.GetUtcNow());
            (string text, string id, Verifier verifier) = Credential.NewToken();
            bool isDryRun = run.Typed.GetValue(dryRun);
            string summary = await AccountEdit.MakeAsync(
                connection,
                isDryRun,
                list =>
                {
                    string owner = AccountEdit.Find(list, run.Typed.GetValue(user)!).Name;
                    var token = new AccountToken(id, owner, run.Typed.GetValue(note) ?? "", expiry, verifier);
                    return (
                        new AccountChange.AddToken(list.Revision, token),
                        $"create a token for {owner} that {Describe(expiry)}"
                    );
                },
                cancellation
            );
            if (isDryRun)
            {
                return await AccountEdit.ReportAsync(run, isDryRun, summary);
            }

            if (run.IsJson)
            {
                await run.Terminal.PrintAsync(JsonText.OfKind("TokenCreated", json =>
                    {
                        json.WriteString("id", id);
                        json.WriteString("token", text);
                        json.WriteString("expires", expiry?.ToString("O", CultureInfo.InvariantCulture));
                    }));
            }
            else
            {
                await run.Terminal.PrintAsync($"{text}\n");
            }

            run.Inform($"token {id} {Describe(expiry)}; save the token now, because it can't be shown again");
            return 0;
        });
    }

    private static GraftVerb List(VerbBuilder verbs) =>
        verbs.Calling(
            new GraftVerb("list", "List tokens, without their secret values") { Examples = ["graft token list"] },
            async (run, connection, cancellation) =>
            {
                AccountList list = await AccountEdit.ListAsync(connection, cancellation);
                if (run.IsJson)
                {
                    await run.Terminal.PrintAsync(JsonText.OfKind("TokenList", json =>
                        {
                            json.WriteStartArray("tokens");
                            foreach (AccountToken token in list.Tokens.Values)
                            {
                                json.WriteStartObject();
                                json.WriteString("id", token.Id);
                                json.WriteString("user", token.User);
                                json.WriteString("note", token.Note);
                                json.WriteString("expires", token.Expires?.ToString("O", CultureInfo.InvariantCulture));
                                json.WriteEndObject();
                            }

                            json.WriteEndArray();
                        }));
                }
                else
                {
                    await run.Terminal.PrintAsync(
                        run.Shape.Of(
                            ["id", "user", "expires", "?note"],
                            list.Tokens.Values.Select(token =>
                                (IReadOnlyList<string>)
                                    [
                                        token.Id,
                                        token.User,
                                        token.Expires?.ToString("yyyy-MM-dd HH:mm'Z'", CultureInfo.InvariantCulture)
                                            ?? "never",
                                        token.Note,
                                    ]
                            )
                        )
                    );
                }

                return 0;
            }
        );

    private static GraftVerb Revoke(VerbBuilder verbs)
    {
        var id = new Argument<string>("id") { Description = "The token ID, as shown by graft token list" };
        Option<bool> dryRun = AccountEdit.DryRun();
        var verb = new GraftVerb("revoke", "Revoke a token")
        {
            Arguments = { id },
            Options = { dryRun },
            Examples = ["graft token revoke 4f0c2a9be1d3"],
        };
        return verbs.Calling(verb, async (run, connection, cancellation) =>
        {
            bool isDryRun = run.Typed.GetValue(dryRun);
            string tokenId = run.Typed.GetValue(id)!;
            string summary = await AccountEdit.MakeAsync(
                connection,
                isDryRun,
                list =>
                    list.Tokens.GetValueOrDefault(tokenId) is { } token
                        ? (
                            new AccountChange.RevokeToken(list.Revision, tokenId),
                            $"revoke token {tokenId} of user {token.User}"
                        )
                        : throw AccountEdit.Refused($"token '{tokenId}' does not exist", "graft token list"),
                cancellation
            );
            return await AccountEdit.ReportAsync(run, isDryRun, summary);
        });
    }

    private static string Describe(DateTimeOffset? expiry) =>
        expiry is { } set
            ? $"expires at {set.ToString("yyyy-MM-dd HH:mm'Z'", CultureInfo.InvariantCulture)}"
            : "never expires";

    private static DateTimeOffset? ReadExpiry(string text, DateTimeOffset now)
    {
        if (text == "never")
        {
            return null;
        }

        return Durations.TryParse(text, out TimeSpan length) && length > TimeSpan.Zero
            ? now + length
            : throw Failure.Usage($"--expires: expected a duration such as 12h or 30d, or never, found '{text}'");
    }
}
