using System.CommandLine;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary><c>graft configuration</c>. For compatibility, the configuration is always shown as JSON.</summary>
internal static class ConfigurationVerb
{
    private static IEnumerable<string> DurationKeys => ClusterSetting.All.Select(static each => each.Key);

    internal static GraftVerb Build(VerbBuilder verbs)
    {
        GraftVerb verb = verbs.Calling(
            new GraftVerb("configuration", "Show and change cluster-wide settings", VerbGroup.Administration)
            {
                Examples = ["graft configuration -c 127.0.0.1:8080"],
                Remarks =
                [
                    "The membership (see graft member) and these settings apply to the whole cluster:",
                    "time-zone, drop-table-cascade, replication, changes, extensions,",
                    $"{string.Join(", ", DurationKeys)}.",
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
        setting.CompletionSources.Add([
            .. SettingCatalog
                .All.Where(static each => each.Use.HasFlag(SettingUse.Nodes))
                .Select(static each => $"{each.Key}="),
        ]);
        setting.CompletionSources.Add(
            $"{DropTableCascade.Key}=",
            $"{ClusterChangeRetention.Key}=",
            $"{ExtensionList.Key}=",
            $"{MaxSizeSetting.Key}="
        );
        setting.CompletionSources.Add([.. DurationKeys.Select(static key => $"{key}=")]);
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
                "The time-zone setting determines the time zone that SQL's 'localtime' modifier",
                "uses on every node. Changing the time zone does not change stored values. If the",
                "rules of your time zone change, such as the daylight saving dates, update the",
                "tzdata package on the machine where you run this command. Then set time-zone",
                "again.",
                "With drop-table-cascade=on, DROP TABLE runs foreign key actions such as ON",
                "DELETE CASCADE. The default is off, so that a migration can rebuild a table",
                "without losing the rows that reference it.",
                "With replication=effects, only the leader executes SQL writes, and the other",
                "nodes receive the resulting changes. Switching to effects replication pauses",
                "writes temporarily, and you can't switch back. See graft help replication-modes.",
                "With changes=on, the cluster retains row changes, by default for 24 hours and up",
                "to 1 GiB. Setting changes=off discards the retained changes. See graft help",
                "row-changes.",
                "With --database, max-size=5GiB limits the size of that named database, and",
                "max-size=off removes the limit.",
                "With extensions=NAME@VERSION, SQL can use an extension that every node has",
                "loaded. See graft help extensions.",
                .. ClusterSetting.All.SelectMany(static each => Words.Wrap(each.Describe(each.Key), HelpText.Width)),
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

            if (parts is [var key, var zone] && key == SettingCatalog.TimeZone.Key)
            {
                return ClusterTimeZone.SetAsync(run, connection, zone, cancellation);
            }

            if (parts is [DropTableCascade.Key, var value])
            {
                return DropTableCascade.SetAsync(run, connection, value, cancellation);
            }

            if (parts is [ClusterChangeRetention.Key, var limits])
            {
                return ClusterChangeRetention.SetAsync(run, connection, limits, cancellation);
            }

            if (parts is [MaxSizeSetting.Key, var size])
            {
                return MaxSizeSetting.SetAsync(run, size, cancellation);
            }

            if (parts is [ExtensionList.Key, var extensions])
            {
                return ClusterExtensions.SetAsync(run, connection, extensions, cancellation);
            }

            if (parts is [_, var duration] && ClusterSetting.Find(parts[0]) is { } replicated)
            {
                return ClusterSettingCalls.SetAsync(run, connection, replicated, duration, cancellation);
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
                            Facts = Suggestions.For(
                                parts[0],
                                SettingCatalog
                                    .All.Where(static each => each.Use.HasFlag(SettingUse.Nodes))
                                    .Select(static each => each.Key)
                                    .Append(DropTableCascade.Key)
                                    .Append(MaxSizeSetting.Key)
                                    .Append(ClusterChangeRetention.Key)
                                    .Append(ExtensionList.Key)
                                    .Concat(DurationKeys)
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
        await run.Terminal.Out.WriteAsync(
            Render(
                view,
                isIndented: !run.IsJson,
                leader?.TimeZone ?? "",
                leader?.DropTableCascade,
                leader?.ReplicatesEffects,
                ClusterChangeRetention.Of(leader),
                ClusterSettingCalls.Of(leader),
                ExtensionFacts.Enabled.Text(leader),
                DatabaseRules.MaxBytes.Number(leader)
            )
        );
        return 0;
    }

    internal static string Render(
        MembersView view,
        bool isIndented,
        string timeZone = "",
        bool? dropTableCascade = null,
        bool? replicatesEffects = null,
        ChangeRetention? changes = null,
        ClusterSettings? settings = null,
        string? extensions = null,
        long? maxBytes = null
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

                if (replicatesEffects is { } effects)
                {
                    json.WriteString("Replication", ReplicationModeNames.Of(effects));
                }

                foreach (ClusterSetting each in settings?.Present ?? [])
                {
                    json.WriteString(
                        string.Concat(
                            each.Key.Split('-').Select(static word => char.ToUpperInvariant(word[0]) + word[1..])
                        ),
                        ClusterSetting.Format(settings![each])
                    );
                }

                if (maxBytes is { } limit)
                {
                    json.WriteString("MaxSize", MaxSizeSetting.Format(limit));
                }

                if (extensions is not (null or ExtensionList.NoneText))
                {
                    json.WriteString("Extensions", extensions);
                }

                if (changes is not null)
                {
                    json.WriteString("Changes", ClusterChangeRetention.Format(changes));
                }

                json.WriteEndObject();
            },
            isIndented
        );
}
