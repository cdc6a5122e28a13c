namespace Graft.Cli;

/// <summary>The configuration file that <c>graft init</c> finds in its directory.</summary>
internal sealed class ExistingConfig
{
    private readonly string _path;
    private readonly Dictionary<string, FoundSetting> _values;

    /// <exception cref="FailureException">The file can't be read, or is invalid.</exception>
    internal ExistingConfig(string path)
    {
        (_path, Text) = (path, ConfigFile.ReadText(path, path));
        _values = ConfigFile.Parse(Text, path).Values;
    }

    internal string Text { get; }

    /// <summary>Returns the existing file that a setting refers to, unless it is the one with this name.</summary>
    internal string? FindOther(Setting setting, string name) =>
        ValueOf(setting) is { } value && Resolve(value) is var file && file != Resolve(name) && File.Exists(file)
            ? file
            : null;

    /// <summary>Returns the text in which settings refer to the given files.</summary>
    /// <param name="files">The path for each setting.</param>
    /// <param name="notes">Receives a line for each value that is replaced.</param>
    /// <exception cref="FailureException">The file needs a change that can't be made safely.</exception>
    internal string With(Dictionary<Setting, string> files, List<string> notes)
    {
        string text = Text;
        foreach ((Setting setting, string file) in files)
        {
            if (ValueOf(setting) is { } old)
            {
                if (Resolve(old) == Resolve(file))
                {
                    continue;
                }

                notes.Add($"the setting {setting.Key} changes from {old} to {file}");
            }

            text = new FileInfo(_path).LinkTarget is not null
                ? throw Uneditable("it is a symbolic link", files)
                : SettingEditor.TrySet(text, setting.Key, file)
                    ?? throw Uneditable("it doesn't have one plain setting on each line", files);
        }

        return text;
    }

    private string? ValueOf(Setting setting) =>
        _values.GetValueOrDefault(setting.Key).Value is { Length: > 0 } value
        && !value.Contains('\0', StringComparison.Ordinal)
            ? value
            : null;

    // A node resolves relative paths against the directory that it starts in, which is the file's directory.
    private string Resolve(string file) => Path.GetFullPath(file, Path.GetDirectoryName(Path.GetFullPath(_path))!);

    private FailureException Uneditable(string reason, Dictionary<Setting, string> files) =>
        new(
            new Failure(FailureCode.Refused, $"can't update '{_path}', because {reason}")
            {
                Facts =
                [
                    "set these values in the file, and then repeat the command:",
                    .. files.Select(static each => $"{each.Key.Key}: {ContextEditor.Quote(each.Value)}"),
                ],
                Outcome = Outcome.NotApplied,
            }
        );
}
