using System.CommandLine;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft configuration</c>. For compatibility, it prints JSON regardless of the output format.</summary>
internal static class ConfigurationVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        GraftVerb verb = verbs.Calling(
            new GraftVerb("configuration", "Show cluster configuration", VerbGroup.Administration)
            {
                Examples = ["graft configuration -c 127.0.0.1:8080"],
                Remarks =
                [
                    "A cluster has three settings in common: its members, which graft member changes,",
                    "its time zone, and drop-table-cascade. Every other setting belongs to a node,",
                    "which reads it when it starts: graft config explain --node.",
                ],
            },
            ShowAsync
        );
        verb.Subcommands.Add(
            verbs.Calling(
                new GraftVerb("show", "The same as graft configuration") { Examples = ["graft configuration show"] },
                ShowAsync
            )
        );
        verb.Subcommands.Add(Set(verbs));
        return verb;
    }

    // Most settings are per node, because a setting that needs a quorum to change can't be fixed when it is what
    // prevents the quorum.
    private static GraftVerb Set(VerbBuilder verbs)
    {
        var setting = new Argument<string>("setting") { Description = "name=value" };
        setting.CompletionSources.Add([
            .. SettingCatalog
                .All.Where(static each => each.Use.HasFlag(SettingUse.Nodes))
                .Select(static each => $"{each.Key}="),
        ]);
        setting.CompletionSources.Add($"{DropTableCascade.Key}=");
        var verb = new GraftVerb("set", "Change a cluster setting, or explain where to change a node's setting")
        {
            Arguments = { setting },
            Examples =
            [
                "graft configuration set time-zone=Europe/Berlin",
                "graft configuration set drop-table-cascade=on",
                "graft configuration set election-timeout=1s",
            ],
            Remarks =
            [
                "The time zone is what SQL takes for 'localtime', the same on every node. Stored",
                "values stay as they are. When the rules of your zone change, update the time",
                "zone data of this machine (tzdata), and set it again.",
                "With drop-table-cascade=on, DROP TABLE runs foreign key actions such as ON",
                "DELETE CASCADE. It is off by default, so that a migration can rebuild a table",
                "without losing the rows that reference it.",
                "Each node reads its other settings when it starts, so you can correct one even",
                "if the cluster has no majority. Change one node after the other.",
            ],
        };
        return verbs.Calling(verb, (run, connection, cancellation) =>
        {
            string[] parts = run.Typed.GetValue(setting)!.Split('=', 2);
            if (parts is [var key, var zone] && key == SettingCatalog.TimeZone.Key)
            {
                return ClusterTimeZone.SetAsync(run, connection, zone, cancellation);
            }

            if (parts is [DropTableCascade.Key, var value])
            {
                return DropTableCascade.SetAsync(run, connection, value, cancellation);
            }

            Setting found =
                (parts.Length == 2 ? SettingCatalog.Find(parts[0]) : null) is { } known
                && known.Use.HasFlag(SettingUse.Nodes)
                    ? known
                    : throw new FailureException(
                        new Failure(
                            FailureCode.Usage,
                            parts.Length < 2
                                ? $"expected name=value, found '{parts[0]}'"
                                : $"a node has no setting '{parts[0]}'"
                        )
                        {
                            Facts = Suggestions.For(
                                parts[0],
                                SettingCatalog
                                    .All.Where(static each => each.Use.HasFlag(SettingUse.Nodes))
                                    .Select(static each => each.Key)
                                    .Append(DropTableCascade.Key)
                            )
                                is { Length: > 0 } near
                                ? [$"did you mean: {string.Join(", ", near)}"]
                                : [],
                            Hints = ["graft config explain --node"],
                        }
                    );
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    $"{found.Key} is a setting of each node, which reads it when it starts"
                )
                {
                    Facts =
                    [
                        $"on one node after the other: put '{found.Key}: {parts[1]}' into its graft.yml, end it with SIGTERM, and start it again",
                    ],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft config explain {found.Key} --node"],
                }
            );
        });
    }

    private static async Task<int> ShowAsync(Invocation run, Connection connection, CancellationToken cancellation)
    {
        MembersView view = await connection.CallAsync(
            CallKind.Read,
            (client, cancel) => client.Roster.ListAsync(default, cancel),
            cancellation
        );
        NodeVitals? leader = (await MemberHealth.QueryAsync(run, view, cancellation)).Find(view.Leader);
        await run.Terminal.Out.WriteAsync(
            Render(view, isIndented: !run.IsJson, leader?.TimeZone ?? "", leader?.DropTableCascade)
        );
        return 0;
    }

    internal static string Render(
        MembersView view,
        bool isIndented,
        string timeZone = "",
        bool? dropTableCascade = null
    ) =>
        JsonText.Of(
            json =>
            {
                json.WriteStartObject();
                json.WriteStartObject("Peers");
                foreach (MemberView member in NodeNames.InOrder(view.Members))
                {
                    json.WriteStartObject(member.Node.ToString());
                    json.WriteString("Id", member.Node.ToString());
                    json.WriteString("Host", member.Address);
                    json.WriteBoolean("Active", member.Member.IsVoter);
                    json.WriteString("Role", NodeNames.RoleOf(member.Member, view.Leader));
                    json.WriteEndObject();
                }

                json.WriteEndObject();
                json.WriteString("LeaderId", view.Leader.ToString());
                json.WriteNumber("Term", view.Term.Value);
                json.WriteNumber("Index", view.Index.Value);
                json.WriteBoolean("Changing", view.IsChanging);
                if (timeZone.Length > 0)
                {
                    json.WriteString("TimeZone", timeZone);
                }

                if (dropTableCascade is { } cascades)
                {
                    json.WriteBoolean("DropTableCascade", cascades);
                }

                json.WriteEndObject();
            },
            isIndented
        );
}
