using System.CommandLine;
using System.CommandLine.Parsing;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Graft.Network;
using Graft.Pages;
using Graft.Run;
using Graft.Run.Supervisor;

namespace Graft.Cli;

/// <summary>The command lines of the three nodes of <c>graft run --trial</c>.</summary>
internal sealed class TrialPlan
{
    internal const string Flag = "--trial";
    internal const int NodeCount = 3;

    // Any other option describes a real machine or cluster.
    private static readonly string[] ListenOptions = ["--listen", "--listen-proxy", "--listen-bytes"];
    private static readonly string[] PassedOptions =
    [
        "--database",
        "--files",
        "--exclude",
        "--keep-deleted",
        "--health",
        "--health-grace",
        "--stop-signal",
        "--stop-timeout",
        "--trust-proxy",
        "--election-timeout",
        "--log-level",
        "--ui",
    ];

    private readonly OptionResult[] _typed;
    private readonly ProgramOptions _program;
    private readonly ExcludePatterns _excludes;
    private readonly string[] _databases;
    private readonly ProgramRoot[] _roots;
    private readonly List<(string Option, ListenRule[] Rules)> _listeners = [];

    /// <param name="typed">The command line, whose values have been validated.</param>
    /// <param name="program">The application's options.</param>
    /// <param name="source">The working directory.</param>
    /// <param name="isFree">Whether a local port is free.</param>
    /// <exception cref="FailureException">The command line can't be used for a trial.</exception>
    internal TrialPlan(ParseResult typed, ProgramOptions program, string source, Func<IPEndPoint, bool> isFree)
    {
        (_program, Source) = (program, PhysicalPath.Resolve(source));
        _typed =
        [
            .. typed
                .CommandResult.Children.Concat(typed.RootCommandResult.Children)
                .OfType<OptionResult>()
                .Where(static each => !each.Implicit && each.Option.Name != Flag),
        ];
        string[] allowed = [.. PassedOptions, .. ListenOptions, "--keep-wal", "--no-input"];
        if (_typed.FirstOrDefault(each => !allowed.Contains(each.Option.Name, StringComparer.Ordinal)) is { } other)
        {
            throw Failure.Usage($"{other.Option.Name} can't be used with {Flag}, which sets up its own local cluster");
        }

        _excludes = ExcludePatterns.Parse(program.Excludes);
        _databases = [.. ValuesOf("--database").Select(path => Resolve("--database", path))];
        _roots =
        [
            .. ValuesOf("--files").Zip(program.Roots, (path, root) => root with { Path = Resolve("--files", path) }),
        ];
        ChoosePorts(isFree);
    }

    /// <summary>The directory to copy.</summary>
    internal string Source { get; }

    /// <summary>Whether a port can be bound now.</summary>
    internal static bool IsFree(IPEndPoint endPoint)
    {
        try
        {
            using var probe = new TcpListener(endPoint);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Whether the nodes replicate the file with this real path, or the database that it belongs to.</summary>
    internal bool IsReplicated(string path) =>
        _databases.Any(database => SqliteFiles.SidecarSuffixes.Append("").Any(suffix => path == database + suffix))
        || _roots.Any(root =>
            TrialCopy.Inside(root.Path, path) is { } relative
            && !_excludes.IsExcludedInTree(Encoding.UTF8.GetBytes($"{root.Name}/{relative}"), isDirectory: false)
        );

    /// <summary>
    /// Redirects the absolute paths in an argument or an environment variable from the original directory to a copy.
    /// </summary>
    /// <param name="text">The argument or value.</param>
    /// <param name="copy">The copy.</param>
    /// <param name="alias">Another path of the original, such as the shell's PWD with its symbolic links.</param>
    internal string Relocate(string text, string copy, string? alias)
    {
        string original = Regex.Escape(Source);
        if (alias is ['/', _, ..] && PhysicalPath.Resolve(alias) == Source)
        {
            original += $"|{Regex.Escape(alias.TrimEnd('/'))}";
        }

        // Match whole components only, but allow URLs such as sqlite:////srv/site/db.
        string pattern = $@"(?<![\w.~-])(?:{original})(?![\w.~-])";
        return Source == "/"
            ? text
            : Regex.Replace(text, pattern, _ => copy, RegexOptions.None, TimeSpan.FromSeconds(10));
    }

    /// <summary>Returns the values that were specified for an option.</summary>
    internal IEnumerable<string> ValuesOf(string option) =>
        _typed
            .Where(each => each.Option.Name == option)
            .SelectMany(static each => each.Tokens)
            .Select(static token => token.Value);

    /// <summary>Returns the addresses at which a node accepts the application's clients.</summary>
    internal IEnumerable<string> UrlsOf(int node) =>
        _listeners.Select(listener =>
            new IPEndPoint(listener.Rules[node].Address!, listener.Rules[node].Port) is var endPoint
            && listener.Option == ListenOptions[0]
                ? $"http://{endPoint}/"
                : endPoint.ToString()
        );

    /// <summary>Returns a node's arguments.</summary>
    internal string[] ArgumentsOf(
        int node,
        string name,
        string data,
        IReadOnlyList<NodeAddress> cluster,
        Func<string, string> relocate
    ) =>
        [
            VerbNames.Run,
            cluster[node].ToString(),
            "-c",
            string.Join(',', cluster),
            "--name",
            name,
            "--data",
            data,
            "--tied",
            .. ValuesOf("--log-level").Any() ? Array.Empty<string>() : ["--log-level", "warn"],
            .. PassedOptions.SelectMany(option => ValuesOf(option).Select(value => $"{option}={value}")),
            .. _listeners.SelectMany(listener => (string[])[listener.Option, listener.Rules[node].ToString()]),
            .. _program.KeepsWal ? ["--keep-wal"] : Array.Empty<string>(),
            "--",
            .. _program.Command.Select(relocate),
        ];

    private string Resolve(string option, string path)
    {
        string real = PhysicalPath.Resolve(Path.Join(Source, path));
        bool looksInside = !Path.IsPathRooted(path) && !path.Split('/').Contains("..", StringComparer.Ordinal);
        if (looksInside && TrialCopy.Inside(Source, real) is not null)
        {
            return real;
        }

        throw new FailureException(
            new Failure(
                FailureCode.Usage,
                $"{option}: {Flag} requires a relative path inside the current directory, found '{path}'"
            )
            {
                Facts =
                [
                    .. looksInside ? DescribeOutsideLink(path) : [],
                    "each node gets its own copy of the current directory, and the original must not change",
                ],
            }
        );
    }

    private string[] DescribeOutsideLink(string path)
    {
        string prefix = "";
        foreach (string component in path.Split('/'))
        {
            prefix = Path.Join(prefix, component);
            string real = PhysicalPath.Resolve(Path.Join(Source, prefix));
            if (TrialCopy.Inside(Source, real) is null)
            {
                return
                [
                    $"'{prefix}' is a symbolic link that leads outside the current directory, to {real}",
                    "run the trial in a copy of this directory, with the link replaced by a copy of its target",
                ];
            }
        }

        return [];
    }

    // The first node gets the requested port, and the others get the next free ones that the application doesn't use.
    private void ChoosePorts(Func<IPEndPoint, bool> isFree)
    {
        const int FirstUnprivileged = 1024;
        (string Option, ListenRule Rule)[] requested =
        [
            .. ListenOptions.SelectMany(option => ValuesOf(option).Select(text => (option, ListenRule.Parse(text)))),
        ];
        HashSet<int> taken = [.. requested.SelectMany(static each => (int[])[each.Rule.Port, each.Rule.ProgramPort])];
        foreach ((string option, ListenRule rule) in requested)
        {
            IPAddress address = rule.Address ?? IPAddress.Loopback;
            if (rule.Port == 0 || rule.Port == rule.ProgramPort || !isFree(new IPEndPoint(address, rule.Port)))
            {
                throw Failure.Usage(
                    $"{option}: can't listen on port {rule.Port}; choose a free port that the application doesn't use"
                );
            }

            if (!isFree(new IPEndPoint(IPAddress.Loopback, rule.ProgramPort)))
            {
                throw Failure.Usage(
                    $"{option}: the application's port {rule.ProgramPort} is in use; stop the application first"
                );
            }

            IEnumerable<int> next = Enumerable
                .Range(Math.Max(rule.Port, FirstUnprivileged), IPEndPoint.MaxPort)
                .Select(static port =>
                    port <= IPEndPoint.MaxPort ? port : FirstUnprivileged + (port % FirstUnprivileged)
                )
                .Where(port => taken.Add(port) && isFree(new IPEndPoint(address, port)));
            _listeners.Add(
                (
                    option,
                    [
                        .. next.Take(NodeCount - 1)
                            .Prepend(rule.Port)
                            .Select(port => new ListenRule(address, port, rule.ProgramPort)),
                    ]
                )
            );
        }
    }
}
