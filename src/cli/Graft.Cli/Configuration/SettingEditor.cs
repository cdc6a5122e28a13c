using YamlDotNet.RepresentationModel;

namespace Graft.Cli;

/// <summary>Changes a top-level setting of a configuration file, and preserves all other text.</summary>
internal static class SettingEditor
{
    /// <summary>Sets a value in a valid configuration file.</summary>
    /// <returns>The new text, or null if the edit would affect anything else, as with a YAML alias.</returns>
    internal static string? TrySet(string text, string key, string value)
    {
        Dictionary<string, string> expected = ValuesOf(text);
        expected[key] = value;
        string edited = Edit(text, key, ContextEditor.Quote(value));
        try
        {
            return ValuesOf(edited).ToHashSet().SetEquals(expected) ? edited : null;
        }
        catch (FailureException)
        {
            return null;
        }
    }

    private static Dictionary<string, string> ValuesOf(string text) =>
        ConfigFile
            .Parse(text, "")
            .Values.ToDictionary(static each => each.Key, static each => each.Value.Value, StringComparer.Ordinal);

    private static string Edit(string text, string key, string value)
    {
        YamlMappingNode? root = ContextEditor.RootOf(text);
        if (root is not null && ContextEditor.Find(root, key) is { Value: var old })
        {
            (int start, int end) = ((int)old.Start.Index, (int)old.End.Index);
            return $"{text[..start]}{(start == end ? " " : "")}{value}{text[end..]}";
        }

        int indent = root is { Children.Count: > 0 } ? (int)root.Children.First().Key.Start.Column - 1 : 0;
        string newLine = text.Contains("\r\n", StringComparison.Ordinal) ? "\r\n" : "\n";
        string line = $"{new string(' ', indent)}{key}: {value}{newLine}";

        // A generated file has a placeholder below the description of each setting.
        string placeholder = $"\n#{key}:{newLine}";
        return text.IndexOf(placeholder, StringComparison.Ordinal) is >= 0 and int at
            ? $"{text[..at]}\n{line}{text[(at + placeholder.Length)..]}"
            : $"{text}{(text is "" or [.., '\n'] ? "" : newLine)}{line}";
    }
}
