using System.Globalization;
using Graft.Network;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Graft.Cli;

/// <summary>
/// A YAML configuration file, with one key per setting and a <c>contexts</c> section for the user's clusters.
/// </summary>
/// <remarks>Unknown keys are rejected, because a misspelled key would silently leave the default in effect.</remarks>
internal sealed class ConfigFile
{
    internal const string ContextsKey = "contexts";

    // Keys from the Go implementation's configuration file, in milliseconds. The heartbeat key is accepted but ignored,
    // because the heartbeat interval here is always a tenth of the election timeout.
    private const string TimeoutsKey = "timeouts";
    private const string ElectionKey = "election";
    private const string HeartbeatKey = "heartbeat";

    private readonly string _name;

    private ConfigFile(string name) => _name = name;

    /// <summary>Whether the file can be read only once.</summary>
    internal bool IsPipe { get; private set; }

    internal Dictionary<string, FoundSetting> Values { get; } = new(StringComparer.Ordinal);

    internal Dictionary<string, Dictionary<string, FoundSetting>> Contexts { get; } = new(StringComparer.Ordinal);

    /// <exception cref="FailureException">The file can't be read, or is invalid.</exception>
    internal static ConfigFile Read(string path, string name)
    {
        string text = ReadText(path, name);
        ConfigFile file = Parse(text, name);
        FileSystemInfo source = File.ResolveLinkTarget(Path.GetFullPath(path), returnFinalTarget: true)
            ?? new FileInfo(path);
        file.IsPipe = text.Length > 0 && source is not FileInfo { Exists: true, Length: > 0 };
        return file;
    }

    /// <exception cref="FailureException">The file can't be read.</exception>
    internal static string ReadText(string path, string name)
    {
        try
        {
            return StrictTextReader.ReadFile(path);
        }
        catch (Exception unreadable)
            when (unreadable is IOException or UnauthorizedAccessException or DecodingException)
        {
            throw new FailureException(
                new Failure(FailureCode.Usage, $"can't read the configuration file '{name}'")
                {
                    Facts = [unreadable.Message],
                }
            );
        }
    }

    /// <param name="text">The file's content.</param>
    /// <param name="name">The file name to show in messages.</param>
    /// <exception cref="FailureException">The content is invalid.</exception>
    internal static ConfigFile Parse(string text, string name)
    {
        var file = new ConfigFile(name);
        var yaml = new YamlStream();
        try
        {
            yaml.Load(new StringReader(text));
        }
        catch (YamlException exception)
        {
            throw Failure.Usage($"{name}:{exception.Start.Line}: invalid YAML: {exception.Message.TrimEnd('.')}");
        }
        catch (InvalidOperationException)
        {
            // YamlDotNet's scanner reports some unclosed brackets in this way.
            throw Failure.Usage($"{name}: invalid YAML: check for an unclosed bracket");
        }

        // Settings after an empty document were once ignored, so applying them now would be a silent change too.
        if (yaml.Documents.Skip(1).FirstOrDefault(static each => !IsEmpty(each)) is { } later)
        {
            throw file.Invalid(
                later.RootNode,
                "the settings must be in the file's first YAML document; remove the '---' line above them"
            );
        }

        if (yaml.Documents is [{ RootNode: YamlMappingNode root }, ..])
        {
            file.ReadRoot(root);
        }
        else if (yaml.Documents is [var first, ..] && !IsEmpty(first))
        {
            throw file.Invalid(first.RootNode, "expected a mapping of settings, such as 'timeout: 5s'");
        }

        return file;
    }

    /// <summary>Whether YAML reads a value as null unless it is quoted.</summary>
    internal static bool IsNull(string? text) => text is "~" or "null" or "Null" or "NULL";

    private static bool IsEmpty(YamlDocument document) => document.RootNode is YamlScalarNode { Value: null or "" };

    private void ReadRoot(YamlMappingNode root)
    {
        foreach ((YamlNode key, YamlNode value) in root.Children)
        {
            switch (NameOf(key))
            {
                case ContextsKey:
                    foreach ((YamlNode context, YamlNode settings) in MappingOf(value, ContextsKey).Children)
                    {
                        Contexts.Add(NameOf(context), ReadContext(MappingOf(settings, NameOf(context))));
                    }

                    break;
                case TimeoutsKey:
                    ReadTimeouts(MappingOf(value, TimeoutsKey));
                    break;
                default:
                    Read(Values, key, value, SettingCatalog.All, [ContextsKey]);
                    break;
            }
        }
    }

    private Dictionary<string, FoundSetting> ReadContext(YamlMappingNode settings)
    {
        var values = new Dictionary<string, FoundSetting>(StringComparer.Ordinal);
        foreach ((YamlNode key, YamlNode value) in settings.Children)
        {
            Read(values, key, value, [.. SettingCatalog.All.Where(static setting => setting.IsOfCluster)], []);
        }

        return values;
    }

    private void ReadTimeouts(YamlMappingNode timeouts)
    {
        foreach ((YamlNode key, YamlNode value) in timeouts.Children)
        {
            string name = NameOf(key);
            if (name is not (ElectionKey or HeartbeatKey))
            {
                throw Unknown(
                    key,
                    $"{TimeoutsKey}.{name}",
                    [$"{TimeoutsKey}.{ElectionKey}", $"{TimeoutsKey}.{HeartbeatKey}"]
                );
            }

            string text = TextOf(value, name);
            if (
                !int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int milliseconds)
                || milliseconds == 0
            )
            {
                throw Invalid(
                    value,
                    $"{TimeoutsKey}.{name}: expected a positive number of milliseconds, found '{text}'"
                );
            }

            string setting = SettingCatalog.ElectionTimeout.Key;
            if (name == ElectionKey && !Values.TryAdd(setting, new FoundSetting($"{milliseconds}ms", Location(key))))
            {
                throw Invalid(key, $"'{setting}' is set more than once");
            }
        }
    }

    private void Read(
        Dictionary<string, FoundSetting> into,
        YamlNode key,
        YamlNode value,
        Setting[] known,
        string[] others
    )
    {
        string name = NameOf(key);
        if (Array.Find(known, setting => setting.Key == name) is not { } setting)
        {
            throw Unknown(
                key,
                name,
                [.. known.Where(static each => !each.IsSecret).Select(static each => each.Key), .. others]
            );
        }

        if (setting.IsSecret)
        {
            throw Invalid(
                key,
                "secrets are not allowed in a configuration file; put the secret in a separate file and "
                    + $"set '{name}-file'"
            );
        }

        string text =
            value is YamlSequenceNode list && (list.Children.Count < 2 || SettingCatalog.Lists.Contains(setting))
                ? string.Join(',', list.Children.Select(each => TextOf(each, name)))
                : TextOf(value, name);
        if (setting.IsSwitch)
        {
            text = string.IsNullOrWhiteSpace(text)
                ? throw Invalid(value, $"{name}: expected true or false, found ''")
                : SwitchText.Read(text, $"{Location(value)}: {name}");
        }

        if (!into.TryAdd(name, new FoundSetting(text, Location(key))))
        {
            throw Invalid(key, $"'{name}' is set more than once");
        }
    }

    private string TextOf(YamlNode value, string name) =>
        value switch
        {
            { Tag.IsLocal: true } => throw Invalid(
                value,
                $"{name}: the YAML tag {value.Tag} isn't supported; write out the value"
            ),
            YamlScalarNode { Style: ScalarStyle.Plain } scalar when IsNull(scalar.Value) => throw Invalid(
                value,
                $"{name}: YAML's null isn't supported; remove the setting, or write '{scalar.Value}' in quotes if you "
                    + "mean that text"
            ),
            YamlScalarNode scalar => scalar.Value ?? "",
            _ => throw Invalid(value, $"{name}: expected a single value"),
        };

    private string NameOf(YamlNode key) =>
        key is YamlScalarNode { Value: { Length: > 0 } name } ? name : throw Invalid(key, "expected a setting name");

    private YamlMappingNode MappingOf(YamlNode value, string name) =>
        value as YamlMappingNode
        ?? throw Invalid(value, $"{name}: expected an indented mapping, such as 'cluster: 10.0.0.5:8080'");

    private string Location(YamlNode node) => $"{_name}:{node.Start.Line}";

    private FailureException Invalid(YamlNode node, string message) => Failure.Usage($"{Location(node)}: {message}");

    private FailureException Unknown(YamlNode key, string name, string[] known) =>
        new(
            new Failure(FailureCode.Usage, $"{Location(key)}: unknown setting '{name}'")
            {
                Facts = Suggestions.For(name.Replace('_', '-'), known) is { Length: > 0 } near
                    ? [$"did you mean: {string.Join(", ", near)}"]
                    : [$"valid settings: {string.Join(", ", known)}"],
                Hints = ["graft config explain"],
            }
        );
}
