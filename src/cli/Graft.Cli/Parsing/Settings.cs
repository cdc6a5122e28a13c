using System.Collections.Immutable;
using System.CommandLine;

namespace Graft.Cli;

/// <summary>
/// Resolves settings from environment variables and configuration files. Flags override all of these, and are read by
/// the code that defines them.
/// </summary>
/// <remarks>
/// The order of precedence is: a context selected with <c>--context</c>, the environment, a context selected in another
/// way, and the files. A context defines a cluster and credentials, so while a context is active, the top-level cluster
/// and credential settings in the files are ignored. If <c>-c</c> or <c>GRAFT_CLUSTER</c> specifies another cluster, a
/// context applies only if selected with <c>--context</c>, so that the context's token isn't sent to the wrong cluster.
/// </remarks>
internal sealed class Settings
{
    private readonly Terminal _terminal;
    private readonly ImmutableArray<Func<Setting, FoundSetting?>> _sources;

    private Settings(
        Terminal terminal,
        ImmutableArray<ConfigFile> files,
        string? flagContext,
        IReadOnlyCollection<string> flagCluster,
        bool isExpected
    )
    {
        _terminal = terminal;
        Files = files;
        FoundSetting? chosen = flagContext is not null
            ? new FoundSetting(flagContext, SettingCatalog.Context.Flag)
            : OfEnvironment(SettingCatalog.Context) ?? OfFiles(SettingCatalog.Context);
        Dictionary<string, FoundSetting>? context = chosen is { Value.Length: > 0 } named
            ? Find(files, named, isExpected)
            : null;
        if (flagContext is null && context is not null && TargetsOtherCluster(context, flagCluster))
        {
            context = null;
        }

        Context = context is null ? null : chosen;
        Func<Setting, FoundSetting?> ofContext = setting =>
            context is not null && context.TryGetValue(setting.Key, out FoundSetting found) ? found : null;
        Func<Setting, FoundSetting?> ofFiles = setting =>
            (context is not null && setting.IsOfCluster) || IsIgnored(setting) ? null : OfFiles(setting);
        _sources = flagContext is not null
            ?
            [
                ofContext,
                setting => setting.IsOfCluster && setting != SettingCatalog.Password ? null : OfEnvironment(setting),
                ofFiles,
            ]
            : [setting => IsIgnored(setting) ? null : OfEnvironment(setting), ofContext, ofFiles];
    }

    /// <summary>The files that were read, highest precedence first.</summary>
    internal ImmutableArray<ConfigFile> Files { get; }

    /// <summary>The active context and the source that selected the context, or null if none is active.</summary>
    internal FoundSetting? Context { get; }

    /// <summary>Loads the settings for one run of a command.</summary>
    /// <exception cref="FailureException">A file is invalid, or the named context doesn't exist.</exception>
    internal static Settings Of(ParseResult typed, Globals globals, Terminal terminal, SettingUse use)
    {
        (string[] paths, bool isNamed) = ConfigFiles.Find(typed.GetValue(globals.Config), terminal, use);

        // For a command that edits the configuration file, the file or the context may not exist yet.
        bool isEdited = typed.CommandResult.Command.Name is VerbNames.UseContext or VerbNames.SetContext;
        ImmutableArray<ConfigFile> files = globals.Inherited?.Files
            ??
            [
                .. paths
                    .Where(path => (isNamed && !isEdited) || Path.Exists(path))
                    .Select(path => ConfigFile.Read(path, ConfigFiles.Show(path, terminal))),
            ];
        return new Settings(
            terminal,
            files,
            typed.GetValue(globals.Context),
            typed.GetValue(globals.Cluster) ?? [],
            !isEdited
        );
    }

    /// <summary>Returns whether a command uses the node settings or the client settings.</summary>
    internal static SettingUse UseOf(ParseResult typed) =>
        typed.CommandResult.Command.Name is VerbNames.Start or VerbNames.Run ? SettingUse.Nodes : SettingUse.Commands;

    /// <summary>Returns a setting's effective value, or null if no source has one.</summary>
    internal FoundSetting? Find(Setting setting)
    {
        foreach (Func<Setting, FoundSetting?> source in _sources)
        {
            if (source(setting) is { } found)
            {
                return found;
            }

            if (
                setting.Group != SettingGroup.Single
                && SettingCatalog.All.Any(other => other.Group == setting.Group && source(other) is not null)
            )
            {
                return null;
            }
        }

        return null;
    }

    /// <summary>Returns a setting's values from all sources, including overridden ones.</summary>
    internal IEnumerable<FoundSetting> FindAll(Setting setting) =>
        new[] { OfEnvironment(setting) }
            .Concat(
                Files.Select(file =>
                    Context is { } context
                    && file.Contexts.GetValueOrDefault(context.Value)?.TryGetValue(setting.Key, out FoundSetting found)
                        == true
                        ? found
                        : (FoundSetting?)null
                )
            )
            .Concat(
                Files.Select(file =>
                    file.Values.TryGetValue(setting.Key, out FoundSetting found) ? found : (FoundSetting?)null
                )
            )
            .OfType<FoundSetting>();

    /// <summary>Returns a terminal whose variables resolve settings from all sources.</summary>
    internal Terminal ToTerminal() =>
        _terminal with
        {
            Variable = name =>
                Array.Find(SettingCatalog.All, setting => setting.Variable == name) is { } setting
                    ? Find(setting)?.Value
                    : _terminal.Variable(name),
            SourceOf = name =>
                Array.Find(SettingCatalog.All, setting => setting.Variable == name) is { } setting
                    ? Find(setting)?.Source ?? name
                    : name,
        };

    private bool IsIgnored(Setting setting) => _terminal.IgnoresDefaultLogin && setting.Group == SettingGroup.Login;

    private FoundSetting? OfEnvironment(Setting setting) =>
        _terminal.Variable(setting.Variable) is { Length: > 0 } value
            ? new FoundSetting(setting.IsSwitch ? SwitchText.Read(value, setting.Variable) : value, setting.Variable)
            : null;

    private FoundSetting? OfFiles(Setting setting)
    {
        foreach (ConfigFile file in Files)
        {
            if (file.Values.TryGetValue(setting.Key, out FoundSetting found))
            {
                return found;
            }

            if (
                setting.Group != SettingGroup.Single
                && SettingCatalog.All.Any(other => other.Group == setting.Group && file.Values.ContainsKey(other.Key))
            )
            {
                return null;
            }
        }

        return null;
    }

    private static Dictionary<string, FoundSetting>? Find(
        ImmutableArray<ConfigFile> files,
        FoundSetting named,
        bool isExpected
    )
    {
        foreach (ConfigFile file in files)
        {
            if (file.Contexts.TryGetValue(named.Value, out Dictionary<string, FoundSetting>? context))
            {
                return context;
            }
        }

        if (!isExpected)
        {
            return null;
        }

        string[] known = [.. files.SelectMany(static file => file.Contexts.Keys).Order(StringComparer.Ordinal)];
        throw new FailureException(
            new Failure(FailureCode.Usage, $"{named.Source}: context '{named.Value}' not found")
            {
                Facts = [known.Length > 0 ? $"contexts: {string.Join(", ", known)}" : "no contexts are defined"],
                Hints = [$"graft config set-context {named.Value} -c HOST:PORT"],
            }
        );
    }

    // Whether the user specified an address that the context doesn't list. Such an address may still belong to the same
    // cluster, in which case the user must also pass --context.
    private bool TargetsOtherCluster(Dictionary<string, FoundSetting> context, IReadOnlyCollection<string> flagCluster)
    {
        string[] named =
            flagCluster.Count > 0 ? [.. flagCluster]
            : OfEnvironment(SettingCatalog.Cluster) is { } variable ? [variable.Value]
            : [];
        string[] known = context.TryGetValue(SettingCatalog.Cluster.Key, out FoundSetting cluster)
            ? cluster.Value.Split(',', StringSplitOptions.TrimEntries)
            : [];
        return named
            .SelectMany(static each => each.Split(',', StringSplitOptions.TrimEntries))
            .Except(known, StringComparer.OrdinalIgnoreCase)
            .Any();
    }
}
