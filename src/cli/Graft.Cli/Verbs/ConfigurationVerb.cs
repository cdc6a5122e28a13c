using System.CommandLine;
using System.Text.Json;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft configuration</c>. For compatibility, the configuration is always shown as JSON.</summary>
internal static class ConfigurationVerb
{
    private static IEnumerable<string> ReplicatedKeys => ReplicatedSettings.All.Select(static each => each.Key);

    private static IEnumerable<string> AllKeys =>
        SettingCatalog
            .All.Where(static each => each.Use.HasFlag(SettingUse.Nodes))
            .Select(static each => each.Key)
            .Union(ReplicatedKeys, StringComparer.Ordinal);

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        GraftVerb verb = verbs.Calling(
            new GraftVerb("configuration", "Show and change cluster-wide settings", VerbGroup.Administration)
            {
                Examples = ["graft configuration -c 127.0.0.1:8080"],
                Remarks =
                [
                    "The membership (see graft member) and these settings apply to the whole cluster:",
                    .. Words.Wrap($"replication, {string.Join(", ", ReplicatedKeys)}.", HelpText.Width),
                    "All other settings are specific to each node, and are read at startup. To list a",
                    "node's settings, run graft config explain --node.",
                ],
            },
            ShowAsync
        );
        verb.Subcommands.Add(
            verbs.Calling(
                new GraftVerb("show", "Same as graft configuration") { Examples = ["graft configuration show"] },
                ShowAsync
            )
        );
        verb.Subcommands.Add(Set(verbs));
        return verb;
    }

    // Most settings are per node. If changing a setting required a quorum, a bad value that prevents a quorum could
    // never be fixed.
    private static GraftVerb Set(VerbBuilder verbs)
    {
        var setting = new Argument<string>("setting") { Description = "name=value" };
        setting.CompletionSources.Add([.. AllKeys.Select(static key => $"{key}=")]);
        var dryRun = new Option<bool>("--dry-run")
        {
            Description = "For replication: print the plan and change nothing",
        };
        var yes = new Option<bool>("--yes", "-y") { Description = "For replication: skip the confirmation prompt" };
        var verb = new GraftVerb("set", "Change a cluster-wide setting, or show how to change a per-node setting")
        {
            Arguments = { setting },
            Options = { dryRun, yes },
            Examples =
            [
                "graft configuration set time-zone=Europe/Berlin",
                "graft configuration set drop-table-cascade=on",
                "graft configuration set replication=effects --dry-run",
                "graft configuration set changes=24h,1GiB",
                "graft configuration set election-timeout=1s",
            ],
            Remarks =
            [
                .. ReplicatedSettings.All.SelectMany(static each => Words.Wrap(each.Help, HelpText.Width)),
                "With replication=effects, only the leader executes SQL writes, and the other",
                "nodes receive the resulting changes. Switching to effects replication pauses",
                "writes temporarily, and you can't switch back. See graft help replication-modes.",
                "All other settings are specific to each node and are read at startup, so you can",
                "correct them even if the cluster has no quorum. To change such a setting,",
                "reconfigure and restart one node at a time.",
            ],
        };
        return verbs.Calling(verb, (run, connection, cancellation) =>
        {
            string[] parts = run.Typed.GetValue(setting)!.Split('=', 2);
            bool isDryRun = run.Typed.GetValue(dryRun);
            if (parts is [var name, var mode] && name == SettingCatalog.Replication.Key)
            {
                return ClusterReplication.SetAsync(
                    run,
                    connection,
                    mode,
                    isDryRun,
                    run.Typed.GetValue(yes),
                    cancellation
                );
            }

            if (isDryRun)
            {
                throw Failure.Usage("--dry-run applies only to replication=MODE");
            }

            if (parts is [var key, var value] && ReplicatedSettings.Find(key) is { } replicated)
            {
                return SettingChange.RunAsync(run, connection, replicated, value, cancellation);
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
                                : $"unknown setting '{parts[0]}'"
                        )
                        {
                            Facts = Suggestions.For(parts[0], AllKeys) is { Length: > 0 } near
                                ? [$"did you mean: {string.Join(", ", near)}"]
                                : [],
                            Hints = ["graft config explain --node"],
                        }
                    );
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    $"{found.Key} is a per-node setting and can't be changed while the node is running"
                )
                {
                    Facts =
                    [
                        $"on one node at a time, add '{found.Key}: {parts[1]}' to graft.yml, stop the process with "
                            + "SIGTERM, and start the node again",
                    ],
                    Outcome = Outcome.NotApplied,
                    Hints = [$"graft config explain {found.Key} --node"],
                }
            );
        });
    }

    private static async Task<int> ShowAsync(Invocation run, Connection connection, CancellationToken cancellation)
    {
        MembersView view = await connection.ListMembersAsync(cancellation);
        MembersView leaderOnly = view with { Members = view.Members.RemoveAll(member => member.Node != view.Leader) };
        NodeVitals? leader = (await HealthReports.QueryAsync(run, leaderOnly, cancellation)).Find(view.Leader);
        await run.Terminal.PrintAsync(Render(view, isIndented: !run.IsJson, leader));
        return 0;
    }

    internal static string Render(MembersView view, bool isIndented, NodeVitals? leader = null) =>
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
                foreach (ReplicatedSetting setting in ReplicatedSettings.All)
                {
                    Write(json, setting, setting.Read(leader));
                    if (setting == ReplicatedSettings.DropTableCascade && leader?.ReplicatesEffects is { } effects)
                    {
                        json.WriteString("Replication", ReplicationModeNames.Of(effects));
                    }
                }

                json.WriteEndObject();
            },
            isIndented
        );

    private static void Write(Utf8JsonWriter json, ReplicatedSetting setting, string? text)
    {
        if (text is null || (setting.IsHiddenByDefault && text == setting.Default))
        {
            return;
        }

        string name = string.Concat(
            setting.Key.Split('-').Select(static word => char.ToUpperInvariant(word[0]) + word[1..])
        );
        if (setting.Syntax.Kind == SettingKind.Switch)
        {
            json.WriteBoolean(name, text != SettingSyntax.Off);
        }
        else
        {
            json.WriteString(name, text);
        }
    }
}
