using System.Text;
using YamlDotNet.RepresentationModel;

namespace Graft.Cli;

/// <summary>
/// Edits the contexts in a configuration file line by line, preserving all other content, including comments.
/// </summary>
internal static class ContextEditor
{
    /// <summary>Sets the default context.</summary>
    internal static string Use(string text, string context)
    {
        YamlMappingNode? root = RootOf(text);
        string line = $"{SettingCatalog.Context.Key}: {Quote(context)}";
        return root is not null && Find(root, SettingCatalog.Context.Key) is { } found
            ? Replace(text, found.Key, found.Value, [line])
            : Append(text, [line]);
    }

    /// <summary>Adds a context with the given settings, replacing any context of the same name.</summary>
    internal static string Set(string text, string context, IEnumerable<KeyValuePair<string, string>> settings)
    {
        string[] Block(string indent) =>
            [
                $"{indent}{Quote(context)}:",
                .. settings.Select(setting => $"{indent}  {setting.Key}: {Quote(setting.Value)}"),
            ];

        if (RootOf(text) is not { } root || Find(root, ConfigFile.ContextsKey) is not { } all)
        {
            return Append(text, [$"{ConfigFile.ContextsKey}:", .. Block("  ")]);
        }

        if (all.Value is not YamlMappingNode { Children.Count: > 0 } contexts)
        {
            return Replace(text, all.Key, all.Value, [$"{ConfigFile.ContextsKey}:", .. Block("  ")]);
        }

        string indent = new(' ', (int)contexts.Children.First().Key.Start.Column - 1);
        if (Find(contexts, context) is { } same)
        {
            return Replace(text, same.Key, same.Value, Block(indent));
        }

        List<string> lines = Lines(text);
        lines.InsertRange(LastLineOf(contexts), Block(indent));
        return Join(lines);
    }

    internal static YamlMappingNode? RootOf(string text)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(text));
        return yaml.Documents is [{ RootNode: YamlMappingNode root }, ..] ? root : null;
    }

    internal static (YamlNode Key, YamlNode Value)? Find(YamlMappingNode mapping, string name)
    {
        foreach ((YamlNode key, YamlNode value) in mapping.Children)
        {
            if (key is YamlScalarNode { Value: { } text } && text == name)
            {
                return (key, value);
            }
        }

        return null;
    }

    // The parser ends a block where the next one starts, which would include the comments between them.
    private static int LastLineOf(YamlNode node) =>
        (int)node.AllNodes.OfType<YamlScalarNode>().Max(static each => each.End.Line);

    private static string Replace(string text, YamlNode key, YamlNode value, string[] by)
    {
        List<string> lines = Lines(text);
        int first = (int)key.Start.Line - 1;
        int last = value is YamlScalarNode { Value: null or "" } or YamlMappingNode { Children.Count: 0 }
            ? (int)key.Start.Line
            : LastLineOf(value);
        lines.RemoveRange(first, last - first);
        lines.InsertRange(first, by);
        return Join(lines);
    }

    // The new lines must precede any marker that ends the document with the settings.
    private static string Append(string text, string[] more)
    {
        List<string> lines = Lines(text);
        int end = RootOf(text) is { } root
            ? lines.FindIndex(Math.Min((int)root.Start.Line, lines.Count), static line =>
                line.TrimEnd() is "---" or "..."
            )
            : -1;
        lines.InsertRange(end < 0 ? lines.Count : end, more);
        return Join(lines);
    }

    private static List<string> Lines(string text) => text.Length == 0 ? [] : [.. text.TrimEnd('\n').Split('\n')];

    private static string Join(IEnumerable<string> lines) => string.Join('\n', lines) + "\n";

    // Leaves a value unquoted only if a YAML parser can't misinterpret the plain form.
    internal static string Quote(string value)
    {
        bool isPlain =
            value.Length > 0
            && !ConfigFile.IsNull(value)
            && !value.EndsWith(':')
            && (char.IsAsciiLetterOrDigit(value[0]) || value[0] == '/')
            && value.All(static letter =>
                char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_' or '/' or ':' or ','
            );
        if (isPlain)
        {
            return value;
        }

        var text = new StringBuilder("\"");
        foreach (char letter in value)
        {
            text.Append(letter is '"' or '\\' ? $"\\{letter}" : letter.ToString());
        }

        return text.Append('"').ToString();
    }
}
