using System.Globalization;

namespace Graft.Run.Supervisor;

/// <summary>The command-line options with which the node starts the supervisor.</summary>
/// <param name="Node">The path of the node's Unix socket.</param>
/// <param name="Run">The run number.</param>
/// <param name="Home">
/// The node's data directory. Remaining processes of the last run with this directory are killed first.
/// </param>
/// <param name="Databases">The paths of the named databases.</param>
/// <param name="Command">The application's executable and arguments. Ignored if <see cref="IsIdle"/> is set.</param>
internal sealed record SupervisorOptions(
    string Node,
    ulong Run,
    string Home,
    IReadOnlyList<string> Databases,
    string[] Command
)
{
    internal const string Usage =
        "--node SOCKET --run NUMBER --home DIRECTORY --protocol 2 --rules NUMBER [--database FILE]... "
        + "[--track-writes (--files NAME=DIRECTORY)...] [--exclude PATTERN]... [--replicated FILE]... [--keep-wal] "
        + "[--stop-signal NUMBER] (--idle | -- PROGRAM [ARGUMENTS])";

    private static readonly string[] WithValue =
    [
        "--node",
        "--run",
        "--home",
        "--protocol",
        "--rules",
        "--database",
        "--files",
        "--exclude",
        "--replicated",
        "--stop-signal",
    ];

    /// <summary>The version of the page group's rules. A node of release 0.6.0 may still run under version 1.</summary>
    internal int Rules { get; private init; }

    /// <summary>Whether the run has no application, and only serves <c>graft exec</c>.</summary>
    internal bool IsIdle { get; private init; }

    /// <summary>
    /// Lets a test postpone the periodic polls, idle checkpoints, background audits and the expiry of the lease until
    /// the event is set. Null in production.
    /// </summary>
    internal ManualResetEventSlim? TimersStarted { get; init; }

    /// <summary>Whether a database's WAL stays open between the application's connections.</summary>
    internal bool KeepsWal { get; private init; }

    /// <summary>Whether to track and pace the writes to ordinary files.</summary>
    internal bool TracksWrites => Roots.Count > 0;

    /// <summary>The signal that asks the application to exit.</summary>
    internal int StopSignal { get; private init; }

    /// <summary>The replicated directories.</summary>
    internal IReadOnlyList<FileRoot> Roots { get; private init; } = [];

    internal IReadOnlyList<string> Excludes { get; private init; } = [];

    /// <summary>The paths of the databases that the node has rebuilt from the replicated pages.</summary>
    internal IReadOnlyList<string> Replicated { get; private init; } = [];

    internal static SupervisorOptions Parse(string[] arguments)
    {
        CheckNodeVersion([.. arguments.TakeWhile(static each => each != "--")]);
        var named = new List<(string Name, string Value)>();
        int index = 0;
        for (; index < arguments.Length && arguments[index] != "--"; index++)
        {
            string name = arguments[index];
            bool hasValue = name is not ("--idle" or "--keep-wal" or "--track-writes");
            if (hasValue && (!WithValue.Contains(name, StringComparer.Ordinal) || ++index == arguments.Length))
            {
                throw new FormatException($"Argument '{name}' is unknown or has no value.");
            }

            named.Add((name, arguments[index]));
        }

        ILookup<string, string> values = named.ToLookup(
            static each => each.Name,
            static each => each.Value,
            StringComparer.Ordinal
        );
        string[] command = [.. arguments.Skip(index + 1)];
        if (command.Length == 0 && !values.Contains("--idle"))
        {
            throw new FormatException("Missing application command. Put it after --.");
        }

        string[] databases = [.. values["--database"]];
        return
            (databases.Length > 0 || values.Contains("--files"))
            && databases.Length <= byte.MaxValue
            && values["--node"].LastOrDefault() is { } node
            && values["--home"].LastOrDefault() is { } home
            && ulong.TryParse(values["--run"].LastOrDefault(), CultureInfo.InvariantCulture, out ulong run)
            ? new SupervisorOptions(node, run, home, databases, command)
            {
                Rules = ParseRules(values["--rules"].LastOrDefault()),
                IsIdle = values.Contains("--idle"),
                KeepsWal = values.Contains("--keep-wal"),
                StopSignal = values["--stop-signal"].LastOrDefault() is { } signal
                    ? ParseSignal(signal)
                    : Linux.Terminate,
                Roots = [.. values["--files"].Select(ParseRoot)],
                Excludes = [.. values["--exclude"]],
                Replicated = [.. values["--replicated"]],
            }
            : throw new FormatException(
                "--node, --run (a number), --home, and --files or 1 to 255 --database options are required."
            );
    }

    // A node that keeps running through a package upgrade starts the new supervisor. An old one would miss changes.
    private static void CheckNodeVersion(string[] options)
    {
        string? protocol = options.SkipWhile(static each => each != "--protocol").ElementAtOrDefault(1);
        bool needsOpenHints =
            options.Contains("--files", StringComparer.Ordinal)
            && !options.Contains("--track-writes", StringComparer.Ordinal);
        if (protocol != $"{MessageHeader.Protocol}" || needsOpenHints)
        {
            throw new FormatException(
                "The application can't start, because the installed graft executable doesn't support the release of "
                    + "the running node. Restart graft run. To upgrade from a release before 0.6.0, restart all nodes "
                    + "together."
            );
        }
    }

    private static int ParseRules(string? text) =>
        text switch
        {
            "1" => 1,
            "2" => 2,
            _ => throw new FormatException($"--rules must be 1 or 2, but was '{text}'."),
        };

    private static int ParseSignal(string text) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out int signal) && signal is >= 1 and <= Linux.SignalMax
            ? signal
            : throw new FormatException($"--stop-signal must be from 1 to {Linux.SignalMax}, but was '{text}'.");

    // The name may contain an equals sign, but no slash, and the directory is absolute.
    private static FileRoot ParseRoot(string text) =>
        text.IndexOf("=/", StringComparison.Ordinal) is > 0 and int end
            ? new FileRoot(text[..end], text[(end + 1)..])
            : throw new FormatException($"--files must be NAME=DIRECTORY with an absolute path, but was '{text}'.");
}
