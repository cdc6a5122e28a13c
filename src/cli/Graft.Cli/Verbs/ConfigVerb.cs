using System.CommandLine;
using System.Text.Json;

namespace Graft.Cli;

/// <summary>
/// <c>graft config</c>: graft's local settings, from files and environment variables. For cluster settings, see
/// <c>graft configuration</c>.
/// </summary>
internal static class ConfigVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("config", "Show and change graft's local settings", VerbGroup.Additional)
        {
            Remarks =
            [
                "A flag overrides an environment variable, which overrides a configuration file,",
                "which overrides the default. A context is a named set of cluster addresses and",
                "credentials. To select a context for one command, pass --context NAME. To select",
                "a context for all later commands, run graft config use-context. For cluster-wide",
                "settings, see graft configuration.",
            ],
        };
        verb.Subcommands.Add(Show(verbs));
        verb.Subcommands.Add(Explain(verbs));
        verb.Subcommands.Add(Paths(verbs));
        verb.Subcommands.Add(Use(verbs));
        verb.Subcommands.Add(Set(verbs));
        return verb;
    }

    private static GraftVerb Show(VerbBuilder verbs)
    {
        Option<bool> ofNode = OfNode();
        return verbs.With(
            new GraftVerb("show", "Print the settings as a configuration file")
            {
                Options = { ofNode },
                Examples = ["graft config show", "graft config show --node > graft.yml"],
            },
            async (run, _) =>
            {
                (Setting Setting, FoundSetting Found)[] all =
                [
                    .. Read(run, verbs, run.Typed.GetValue(ofNode))
                        .Where(static row => row.Found is not null && !row.Setting.IsSecret)
                        .Select(static row => (row.Setting, row.Found!.Value)),
                ];
                if (run.IsJson)
                {
                    await run.Terminal.PrintAsync(JsonText.OfKind("Config", json =>
                        {
                            json.WriteStartObject("settings");
                            foreach ((Setting setting, FoundSetting found) in all)
                            {
                                json.WriteString(setting.Key, ValueOf(setting, found.Value));
                            }

                            json.WriteEndObject();
                        }));
                }
                else
                {
                    await run.Terminal.PrintAsync(
                        string.Concat(
                            all.Select(static row =>
                                $"{row.Setting.Key}: {ContextEditor.Quote(ValueOf(row.Setting, row.Found.Value))}\n"
                            )
                        )
                    );
                }

                if (all.Length == 0)
                {
                    run.Inform("no settings are configured; run graft config explain to list the defaults");
                }

                return 0;
            }
        );
    }

    private static GraftVerb Explain(VerbBuilder verbs)
    {
        var key = new Argument<string?>("setting")
        {
            Description = "A setting to explain in detail",
            Arity = ArgumentArity.ZeroOrOne,
        };
        key.CompletionSources.Add([.. SettingCatalog.All.Select(static setting => setting.Key)]);
        Option<bool> ofNode = OfNode();
        return verbs.With(
            new GraftVerb("explain", "List all settings, and where each value comes from")
            {
                Arguments = { key },
                Options = { ofNode },
                Examples = ["graft config explain", "graft config explain timeout", "graft config explain --node"],
            },
            async (run, _) =>
            {
                bool isNode = run.Typed.GetValue(ofNode);
                if (run.Typed.GetValue(key) is { } name)
                {
                    Setting selected = SettingCatalog.Find(name)
                        ?? throw new FailureException(
                            new Failure(FailureCode.Usage, $"unknown setting '{name}'")
                            {
                                Facts = Suggestions.For(name, SettingCatalog.All.Select(static setting => setting.Key))
                                    is { Length: > 0 } near
                                    ? [$"did you mean: {string.Join(", ", near)}"]
                                    : [],
                                Hints = ["graft config explain"],
                            }
                        );
                    await run.Terminal.PrintAsync(
                        DescribeSetting(
                            run,
                            selected,
                            Find(run, verbs, selected, isNode),
                            Sources(run, verbs, selected, isNode)
                        )
                    );
                    return 0;
                }

                (Setting Setting, FoundSetting? Found)[] all = Read(run, verbs, isNode);
                IEnumerable<string[]> rows = all.Select(static row =>
                    new[] { row.Setting.Key, Display(row.Setting, row.Found), row.Found?.Source ?? "default" }
                );
                await run.Terminal.PrintAsync(
                    !run.IsJson
                        ? run.Shape.Of(["key", "value", "source"], rows)
                        : JsonText.OfKind("ConfigExplained", json =>
                        {
                            json.WriteStartArray("settings");
                            foreach ((Setting setting, FoundSetting? found) in all)
                            {
                                json.WriteStartObject();
                                Write(json, setting, found);
                                json.WriteEndObject();
                            }

                            json.WriteEndArray();
                        })
                );
                return 0;
            }
        );
    }

    private static GraftVerb Paths(VerbBuilder verbs) =>
        verbs.With(
            new GraftVerb("path", "List the configuration files, highest precedence first")
            {
                Examples = ["graft config path"],
            },
            async (run, _) =>
            {
                (string Path, string For)[] all =
                [
                    .. verbs.FilesOf(run, SettingUse.Commands).Select(static path => (path, "commands")),
                    .. verbs.FilesOf(run, SettingUse.Nodes).Select(static path => (path, "start")),
                ];
                if (run.IsJson)
                {
                    await run.Terminal.PrintAsync(JsonText.OfKind("ConfigPaths", json =>
                        {
                            json.WriteStartArray("files");
                            foreach ((string path, string use) in all)
                            {
                                json.WriteStartObject();
                                json.WriteString("path", Path.GetFullPath(path));
                                json.WriteString("for", use);
                                json.WriteBoolean("exists", File.Exists(path));
                                json.WriteEndObject();
                            }

                            json.WriteEndArray();
                        }));
                }
                else
                {
                    await run.Terminal.PrintAsync(
                        run.Shape.Of(
                            ["for", "file", "state"],
                            all.Select(static row =>
                                (IReadOnlyList<string>)[row.For, row.Path, File.Exists(row.Path) ? "read" : "not found"]
                            )
                        )
                    );
                }

                return 0;
            }
        );

    private static GraftVerb Use(VerbBuilder verbs)
    {
        var name = new Argument<string?>("context")
        {
            Description = "The context to use. Omit to list all contexts",
            Arity = ArgumentArity.ZeroOrOne,
        };
        name.CompletionSources.Add(_ =>
            verbs.ContextNames().Select(static each => new System.CommandLine.Completions.CompletionItem(each))
        );
        Option<bool> dryRun = DryRun();
        return verbs.With(
            new GraftVerb(VerbNames.UseContext, "Set the default context for later commands")
            {
                Arguments = { name },
                Options = { dryRun },
                Examples = ["graft config use-context", "graft config use-context production"],
            },
            async (run, _) =>
            {
                Dictionary<string, Dictionary<string, FoundSetting>> all = run
                    .Settings.Files.SelectMany(static file => file.Contexts)
                    .GroupBy(static pair => pair.Key, StringComparer.Ordinal)
                    .ToDictionary(static same => same.Key, static same => same.First().Value, StringComparer.Ordinal);
                if (run.Typed.GetValue(name) is not { } chosen)
                {
                    await run.Terminal.PrintAsync(List(run, all));
                    return 0;
                }

                if (!all.ContainsKey(chosen))
                {
                    throw new FailureException(
                        new Failure(FailureCode.Usage, $"context '{chosen}' not found")
                        {
                            Facts =
                            [
                                all.Count > 0
                                    ? $"contexts: {string.Join(", ", all.Keys.Order(StringComparer.Ordinal))}"
                                    : "no contexts are defined",
                            ],
                            Hints = [$"graft config {VerbNames.SetContext} {chosen} -c HOST:PORT"],
                        }
                    );
                }

                return await WriteAsync(run, run.Typed.GetValue(dryRun), $"switched to context {chosen}", text =>
                    ContextEditor.Use(text, chosen)
                );
            }
        );
    }

    private static GraftVerb Set(VerbBuilder verbs)
    {
        var name = new Argument<string>("context") { Description = "The context's name" };
        Option<bool> dryRun = DryRun();
        return verbs.With(
            new GraftVerb(VerbNames.SetContext, "Save cluster addresses and credentials as a named context")
            {
                Arguments = { name },
                Options = { dryRun },
                Examples = ["graft config set-context production -c 10.0.0.1:8080 --ca ca.pem --user ada"],
                Remarks =
                [
                    "The command saves the cluster address, TLS and authentication flags that you",
                    "pass. If the context already exists, its other values are unchanged, with two",
                    "exceptions. Passing --user, --token-file or --secret-file removes the other two",
                    "of those values, and passing --cert without --key removes the saved key. A",
                    "context stores the paths of password and token files, but never the passwords or",
                    "tokens themselves.",
                ],
            },
            async (run, _) =>
            {
                string context = run.Typed.GetValue(name)!;
                Dictionary<string, string> values = run.Settings.Files.Select(file =>
                        file.Contexts.GetValueOrDefault(context)
                    )
                    .FirstOrDefault(static found => found is not null)
                    ?.ToDictionary(
                        static pair => pair.Key,
                        static pair => ValueOf(SettingCatalog.Find(pair.Key)!, pair.Value.Value),
                        StringComparer.Ordinal
                    )
                    ?? [with(StringComparer.Ordinal)];
                (Setting Setting, string Value)[] typed =
                [
                    .. SettingCatalog
                        .All.Where(static setting => setting is { IsOfCluster: true, IsSecret: false })
                        .Select(setting => (setting, Typed(run, setting)))
                        .Where(static row => row.Item2 is not null)
                        .Select(static row => (row.setting, row.Item2!)),
                ];
                if (typed.Length == 0)
                {
                    throw Failure.Usage(
                        "nothing to save; specify at least one flag, such as -c HOST:PORT",
                        $"graft help config {VerbNames.SetContext}"
                    );
                }

                foreach ((Setting setting, string value) in typed)
                {
                    // New credentials replace the previous ones.
                    foreach (
                        Setting other in SettingCatalog.All.Where(other =>
                            setting.Group != SettingGroup.Single && other.Group == setting.Group
                        )
                    )
                    {
                        values.Remove(other.Key);
                    }
                }

                foreach ((Setting setting, string value) in typed)
                {
                    values[setting.Key] = setting.IsPath ? Path.GetFullPath(value) : value;
                }

                return await WriteAsync(run, run.Typed.GetValue(dryRun), $"saved context {context}", text =>
                    ContextEditor.Set(text, context, values)
                );
            }
        );
    }

    private static async Task<int> WriteAsync(
        Invocation run,
        bool isDryRun,
        string summary,
        Func<string, string> change
    )
    {
        string path = run.Typed.GetValue<string?>("--config")
            ?? (run.Terminal.Variable(ConfigFiles.Variable) is { Length: > 0 } named ? named : null)
            ?? ConfigFiles.OfUser(run.Terminal)
            ?? throw Failure.Usage("can't locate the configuration file because HOME isn't set", "add --config FILE");
        if (path == ConfigFiles.Nothing)
        {
            throw Failure.Usage(
                $"can't save a context, because --config or {ConfigFiles.Variable} turns configuration files off",
                "add --config FILE"
            );
        }

        string changed = change(File.Exists(path) ? ConfigFile.ReadText(path, path) : "");

        // Verify that the edited file still parses.
        ConfigFile.Parse(changed, path);
        if (!isDryRun)
        {
            await NewFile.ReplaceAsync(path, changed, followsLink: true);
        }

        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("ConfigChanged", json =>
                {
                    json.WriteString("path", path);
                    json.WriteBoolean("dryRun", isDryRun);
                })
            : isDryRun
                ? $"{changed}\nnothing was changed; the text above would be written to "
                    + $"{ConfigFiles.Show(path, run.Terminal)}\n"
            : $"{summary}; updated {ConfigFiles.Show(path, run.Terminal)}\n"
        );
        return 0;
    }

    private static string List(Invocation run, Dictionary<string, Dictionary<string, FoundSetting>> all)
    {
        string current = run.Settings.Context?.Value ?? "";
        if (run.IsJson)
        {
            return JsonText.OfKind("Contexts", json =>
            {
                json.WriteString("current", current);
                json.WriteStartObject("contexts");
                foreach ((string name, Dictionary<string, FoundSetting> context) in all)
                {
                    json.WriteStartObject(name);
                    foreach ((string key, FoundSetting found) in context)
                    {
                        json.WriteString(key, ValueOf(SettingCatalog.Find(key)!, found.Value));
                    }

                    json.WriteEndObject();
                }

                json.WriteEndObject();
            });
        }

        return all.Count == 0
            ? "no contexts are defined; create one with graft config set-context NAME -c HOST:PORT\n"
            : run.Shape.Of(
                ["context", "cluster", "login"],
                all.Select(row =>
                    (IReadOnlyList<string>)
                        [
                            $"{row.Key}{(row.Key == current ? " *" : "")}",
                            row.Value.TryGetValue(SettingCatalog.Cluster.Key, out FoundSetting cluster)
                                ? cluster.Value
                                : "-",
                            row.Value.Where(static pair => SettingCatalog.Find(pair.Key)!.Group == SettingGroup.Login)
                                .Select(static pair => $"{pair.Key} {pair.Value.Value}")
                                .FirstOrDefault()
                                ?? "-",
                        ]
                )
            );
    }

    private static string DescribeSetting(Invocation run, Setting setting, FoundSetting? found, FoundSetting[] sources)
    {
        if (run.IsJson)
        {
            return JsonText.OfKind("Setting", json => Write(json, setting, found));
        }

        string flag = setting.Flag.Length > 0 ? setting.Flag : "-";
        string[] lines =
        [
            $"{setting.Key} = {Display(setting, found)}   "
                + $"{(found is { } effective ? $"from {effective.Source}" : "the default")}",
            .. Words.Wrap($"{setting.Description}.", 78),
            $"  flag      {flag}",
            $"  variable  {setting.Variable}",
            $"  file      {(setting.IsSecret ? "not allowed, because the value is a secret" : $"{setting.Key}: ...")}",
            $"  default   {(setting.Default.Length > 0 ? setting.Default : "-")}",
            .. sources
                .Where(source => found is { } winner && source != winner)
                .Select(source => $"  not used  {MisplacedSecret.Mask(setting, source.Value)}, from {source.Source}"),
        ];
        return $"{string.Join('\n', lines)}\n";
    }

    private static void Write(Utf8JsonWriter json, Setting setting, FoundSetting? found)
    {
        json.WriteString("key", setting.Key);
        json.WriteString("value", found is { } effective ? ValueOf(setting, effective.Value) : setting.Default);
        json.WriteString("source", found?.Source ?? "default");
        json.WriteString("default", setting.Default);
        json.WriteString("flag", setting.Flag);
        json.WriteString("variable", setting.Variable);
    }

    private static (Setting Setting, FoundSetting? Found)[] Read(Invocation run, VerbBuilder verbs, bool isNode) =>
        [
            .. SettingCatalog
                .All.Where(setting => !isNode || setting.Use.HasFlag(SettingUse.Nodes))
                .Select(setting => (setting, Find(run, verbs, setting, isNode))),
        ];

    private static FoundSetting? Find(Invocation run, VerbBuilder verbs, Setting setting, bool isNode) =>
        Typed(run, setting) is { } typed
            ? new FoundSetting(typed, setting.Flag)
            : SettingsFor(run, verbs, setting, isNode).Find(setting);

    private static FoundSetting[] Sources(Invocation run, VerbBuilder verbs, Setting setting, bool isNode) =>
        [.. SettingsFor(run, verbs, setting, isNode).FindAll(setting)];

    // For a node-only setting, use the value that graft start would use in this directory.
    private static Settings SettingsFor(Invocation run, VerbBuilder verbs, Setting setting, bool isNode) =>
        isNode || !setting.Use.HasFlag(SettingUse.Commands) ? verbs.SettingsOfNodes(run) : run.Settings;

    private static string? Typed(Invocation run, Setting setting) =>
        run.Typed.RootCommandResult.Command.Options.FirstOrDefault(option => option.Name == setting.Flag) is { } flag
        && run.Typed.GetResult(flag) is { Implicit: false } result
            ? result.Tokens.Count > 0
                ? string.Join(',', result.Tokens.Select(static token => token.Value))
                : "true"
            : null;

    private static string Display(Setting setting, FoundSetting? found) =>
        found is { } effective ? ValueOf(setting, effective.Value)
        : setting.Default.Length > 0 ? setting.Default
        : "-";

    private static string ValueOf(Setting setting, string value) =>
        setting.IsSwitch
            ? value is "1" or "true"
                ? "true"
                : "false"
            : MisplacedSecret.Mask(setting, value);

    private static Option<bool> OfNode() =>
        new("--node") { Description = "Show the settings for a node started in this directory" };

    private static Option<bool> DryRun() =>
        new("--dry-run") { Description = "Print the new configuration file without saving it" };
}
