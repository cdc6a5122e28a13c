namespace Graft.Cli;

/// <summary>
/// The shell's history file, created with owner-only permissions. Stores one statement per line, with line breaks
/// escaped as <c>\n</c>.
/// </summary>
internal sealed class HistoryFile
{
    private const string Off = "off";

    private readonly string? _path;

    private HistoryFile(string? path) => _path = path;

    internal static HistoryFile Of(Terminal terminal)
    {
        string? setting = terminal.Variable(SettingCatalog.History.Variable);
        var found = new FoundSetting(setting ?? "", terminal.SourceOf(SettingCatalog.History.Variable));
        SettingCheck.ThrowIfNotLiteral(SettingCatalog.History, found, terminal);
        return new HistoryFile(
            setting == Off ? null
            : setting is { Length: > 0 } ? setting
            : ConfigFiles.Below(terminal, "XDG_STATE_HOME", Path.Join(".local", "state")) is { } directory
                ? Path.Join(directory, "graft", "history")
            : null
        );
    }

    /// <summary>
    /// Returns the statements from earlier sessions, oldest first, or none if the file can't be read.
    /// </summary>
    internal string[] Read()
    {
        try
        {
            return _path is not null && File.Exists(_path)
                ? [.. File.ReadLines(_path).TakeLast(ShellHistory.EntriesMax).Select(Decode)]
                : [];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Appends a statement. Write errors are ignored.</summary>
    internal void Add(string statement)
    {
        if (_path is null)
        {
            return;
        }

        var options = new FileStreamOptions
        {
            Mode = FileMode.Append,
            Access = FileAccess.Write,
            Share = FileShare.ReadWrite,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(_path))!);
            using var writer = new StreamWriter(_path, options) { NewLine = "\n" };
            writer.WriteLine(Encode(statement));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // History is only a convenience.
        }
    }

    internal static string Encode(string statement) =>
        statement.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);

    internal static string Decode(string line)
    {
        var text = new System.Text.StringBuilder();
        for (int i = 0; i < line.Length; i++)
        {
            bool isEscaped = line[i] == '\\' && i + 1 < line.Length;
            text.Append(
                !isEscaped ? line[i]
                : line[++i] == 'n' ? '\n'
                : line[i]
            );
        }

        return text.ToString();
    }
}
