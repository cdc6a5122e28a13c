namespace Graft.Cli;

/// <summary>Locates the configuration files that apply.</summary>
/// <remarks>
/// An explicitly specified file is the only one read. Otherwise commands read the user's file and the system-wide file,
/// and nodes read the working directory's file and the system-wide file. Commands ignore the working directory, because
/// a file that someone else placed there could send the user's credentials to any address.
/// </remarks>
internal static class ConfigFiles
{
    internal const string Variable = "GRAFT_CONFIG";
    internal const string WorkingDirectoryFile = "graft.yml";

    /// <summary>The special file name that disables configuration files.</summary>
    internal const string Nothing = "none";

    private const string OfMachine = "/etc/graft/graft.yml";

    /// <summary>
    /// Returns the paths to read, highest precedence first, and whether they were specified explicitly and so must
    /// exist.
    /// </summary>
    internal static (string[] Paths, bool IsNamed) Find(string? named, Terminal terminal, SettingUse use)
    {
        if ((named ?? terminal.Variable(Variable)) is { Length: > 0 } only)
        {
            return (only == Nothing ? [] : [only], true);
        }

        return use == SettingUse.Nodes ? ([WorkingDirectoryFile, OfMachine], false)
            : OfUser(terminal) is { } user ? ([user, OfMachine], false)
            : ([OfMachine], false);
    }

    /// <summary>Whether the working directory has a configuration file that only a node would have read.</summary>
    internal static bool IgnoresWorkingDirectory(string? named, Terminal terminal, SettingUse use) =>
        use != SettingUse.Nodes
        && !Find(named, terminal, use).IsNamed
        && File.Exists(WorkingDirectoryFile)
        && !IsOfMachine(WorkingDirectoryFile);

    /// <summary>Whether a path is the system-wide file, which commands read in any working directory.</summary>
    internal static bool IsOfMachine(string path) => Path.GetFullPath(path) == OfMachine;

    /// <summary>
    /// Returns the path of the user's file, or null if the user's configuration directory is unknown.
    /// </summary>
    internal static string? OfUser(Terminal terminal) =>
        Below(terminal, "XDG_CONFIG_HOME", ".config") is { } directory
            ? Path.Join(directory, "graft", "config.yml")
            : null;

    /// <summary>Resolves a per-user directory according to the XDG rules.</summary>
    internal static string? Below(Terminal terminal, string variable, string inHome) =>
        terminal.Variable(variable) is { Length: > 0 } directory ? directory
        : HomeOf(terminal) is { } home ? Path.Join(home, inHome)
        : null;

    /// <summary>Formats a path for display, abbreviating the home directory to <c>~</c>.</summary>
    internal static string Show(string path, Terminal terminal) =>
        HomeOf(terminal) is { } home && path.StartsWith(home + Path.DirectorySeparatorChar, StringComparison.Ordinal)
            ? $"~{path[home.Length..]}"
            : path;

    /// <summary>Returns the user's home directory, or null if it is unknown.</summary>
    internal static string? HomeOf(Terminal terminal) =>
        terminal.Variable("HOME") is { Length: > 0 } home ? home
        : terminal.Variable("USERPROFILE") is { Length: > 0 } profile ? profile
        : null;
}
