using System.CommandLine;
using System.CommandLine.Parsing;

namespace Graft.Cli;

/// <summary>Refuses settings that would silently have another effect than their author intended.</summary>
internal static class SettingCheck
{
    /// <summary>Checks the values that a command or node is about to use, whatever their source.</summary>
    /// <param name="typed">The command line.</param>
    /// <param name="settings">The environment variables and configuration files.</param>
    /// <param name="machine">The terminal with the process's own environment variables.</param>
    /// <exception cref="FailureException">A value is empty, overridden by accident, or not a literal path.</exception>
    internal static void ThrowIfMisread(ParseResult typed, Settings settings, Terminal machine)
    {
        OptionResult[] flags = [.. FlagsOf(typed.CommandResult)];

        // An empty value is usually an unset shell variable. These flags would fall back to another cluster.
        foreach (string flag in (string[])["--config", SettingCatalog.Context.Flag])
        {
            if (Find(flag) is { Value: "" })
            {
                throw Failure.Usage($"{flag}: the value is empty; set or remove it");
            }
        }

        // These commands show and repair settings.
        CommandResult? verb = typed.RootCommandResult.Children.OfType<CommandResult>().FirstOrDefault();
        if (verb?.Command.Name is "config" or "init" or "help")
        {
            return;
        }

        SettingUse use = Settings.UseOf(typed);
        if (ConfigFiles.Find(Find("--config")?.Value, machine, use) is (var defaultPaths, IsNamed: false))
        {
            Array.ForEach(defaultPaths, path => ThrowIfMisnamed(path, machine));
        }

        // Without another choice of a cluster, a command would fall back to the default context.
        if (
            use == SettingUse.Commands
            && machine.Variable(SettingCatalog.Context.Variable) is ""
            && (Find(SettingCatalog.Context.Flag) ?? Find(SettingCatalog.Cluster.Flag)) is null
        )
        {
            throw Failure.Usage($"{SettingCatalog.Context.Variable}: the value is empty; set or unset it");
        }

        foreach (Setting setting in SettingCatalog.ProtectiveFor(use))
        {
            // Such a node needs no addresses and can't create a second cluster. The Debian service passes this flag.
            if (setting == SettingCatalog.Cluster && Find("--no-bootstrap") is { Value: "1" })
            {
                continue;
            }

            FoundSetting? found = Find(setting.Flag) ?? settings.Find(setting);
            if (found is null && machine.Variable(setting.Variable) is "")
            {
                found = new FoundSetting("", setting.Variable);
            }

            if (found is { } empty && string.IsNullOrWhiteSpace(empty.Value))
            {
                throw Failure.Usage(
                    $"{empty.Source}: {setting.Key} is empty; set a value, or remove the setting to use the default"
                );
            }

            if (found is null && use == SettingUse.Nodes && settings.FindAll(setting).ToArray() is [var hidden, ..])
            {
                ThrowIfHidden(setting, hidden, settings);
            }
        }

        Setting[] created = use == SettingUse.Nodes ? [SettingCatalog.Data, SettingCatalog.Archive] : [];
        foreach (Setting setting in created)
        {
            FoundSetting? flag = Find(setting.Flag);
            if ((flag ?? settings.Find(setting)) is { } found)
            {
                ThrowIfNotLiteral(setting, found, machine, isFlag: flag is not null);
            }
        }

        // A Boolean flag has no token, and counts as a value that isn't empty.
        FoundSetting? Find(string name) =>
            Array.Find(flags, each => each.Option.Name == name) is { } flag
                ? new FoundSetting(flag.Tokens is [.., var last] ? last.Value : "1", name)
                : null;
    }

    /// <summary>Checks a location that Graft creates if necessary, where a mistake would go unnoticed.</summary>
    /// <exception cref="FailureException">The value has shell or template syntax.</exception>
    internal static void ThrowIfNotLiteral(Setting setting, FoundSetting found, Terminal terminal, bool isFlag = false)
    {
        string path = MisplacedSecret.Mask(setting, found.Value);
        if (LiteralPath.FindProblem(path, ConfigFiles.HomeOf(terminal), allowsVariables: isFlag) is { } problem)
        {
            throw Failure.Usage($"{found.Source}: {problem}");
        }
    }

    private static void ThrowIfMisnamed(string expected, Terminal terminal)
    {
        string other = Path.ChangeExtension(expected, ".yaml");
        if (File.Exists(other) && HasOtherSettings(other, expected))
        {
            throw Failure.Usage(
                $"the settings in '{ConfigFiles.Show(other, terminal)}' would be ignored, because Graft reads "
                    + $"{Path.GetFileName(expected)}; rename the file, or select a file with --config"
            );
        }
    }

    // The file may belong to another tool, such as Kubernetes, or be the target of a link with the expected name.
    private static bool HasOtherSettings(string path, string expected)
    {
        try
        {
            string text = ConfigFile.ReadText(path, path);
            return ConfigFile.Parse(text, path) is not { Values.Count: 0, Contexts.Count: 0 }
                && (!File.Exists(expected) || ConfigFile.ReadText(expected, expected) != text);
        }
        catch (FailureException)
        {
            return false;
        }
    }

    // A context, or a client's credentials, replace several settings at once. A node must not lose its secret that way.
    private static void ThrowIfHidden(Setting setting, FoundSetting hidden, Settings settings)
    {
        if (hidden.Value.Length == 0 || (setting.IsSwitch && hidden.Value == "0"))
        {
            return;
        }

        FoundSetting? other = SettingCatalog
            .All.Where(each => each.Group == setting.Group && each.Group != SettingGroup.Single)
            .Select(settings.Find)
            .FirstOrDefault(static each => each is not null);
        throw Failure.Usage(
            $"{hidden.Source}: the node would ignore {setting.Key}, because of "
                + $"{(other ?? settings.Context)?.Source}; remove one of the two, or pass {setting.Flag}"
        );
    }

    private static IEnumerable<OptionResult> FlagsOf(CommandResult command) =>
        command
            .Children.OfType<OptionResult>()
            .Where(static each => !each.Implicit)
            .Concat(command.Parent is CommandResult parent ? FlagsOf(parent) : []);
}
