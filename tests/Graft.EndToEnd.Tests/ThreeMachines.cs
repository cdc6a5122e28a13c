using System.Diagnostics;
using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Simulates the machines of a deployment guide, by default docs/operations/three-machines.md. Each machine is a
/// directory with its own <c>/etc</c> and <c>/var/lib</c>, and <c>systemctl</c> runs the unit's command.
/// </summary>
internal sealed partial class ThreeMachines : IAsyncDisposable
{
    internal const int Count = 3;

    private const string Password = "correct horse battery";
    private const string ServiceSettings = "/etc/default/graft";

    // The package would create the service user. Here all files belong to the user who runs the tests.
    private const string Prelude = """
        set -e
        graft() { eval "$GRAFT_PROGRAM"' "$@"'; }
        chown() { test -e "${@: -1}"; }
        install() { mkdir -p "${@: -1}"; }
        useradd() { :; }
        rsync() { test -e "$2"; }

        """;

    // The cluster has its own CA. Loading the system's root certificates would almost double a command's CPU time.
    private static readonly (string Name, string Value)[] NoSystemRoots =
    [
        ("SSL_CERT_FILE", "/dev/null"),
        ("SSL_CERT_DIR", "/nonexistent"),
    ];

    private readonly CancellationTokenSource _bound;
    private readonly string _root = Directory.CreateTempSubdirectory("graft-machines-").FullName;
    private readonly string[] _addresses = [.. Enumerable.Range(0, Count).Select(_ => $"{FreePorts.Reserve()}")];
    private readonly string[] _sites = [.. Enumerable.Range(0, Count).Select(_ => $"{FreePorts.Reserve()}")];
    private readonly ExampleProcess?[] _services = new ExampleProcess?[Count];

    internal ThreeMachines()
    {
        _bound = HangLimit.Start();
        foreach (int machine in Enumerable.Range(0, Count))
        {
            Directory.CreateDirectory(PathOn(machine, "/etc/default"));
            Directory.CreateDirectory(PathOn(machine, "/var/lib"));
            Directory.CreateDirectory(PathOn(machine, "/mnt/safe"));
        }

        Directory.CreateDirectory($"{_root}/backups");
        File.WriteAllText($"{_root}/password", Password);
    }

    /// <summary>Returns a machine's arguments of <c>graft run</c>, for the service named site.</summary>
    internal Func<int, string[]>? Site { get; init; }

    /// <summary>The program that embeds a node and its systemd unit, for the service named app.</summary>
    internal (string Program, string Unit)? Application { get; init; }

    /// <summary>The directory for the pages' <c>/backups/graft</c>, which all machines share.</summary>
    internal string Archive => $"{_root}/archive";

    /// <summary>The timeout of <c>graft</c> commands. A command that finds no quorum takes this long.</summary>
    internal string CommandTimeout { get; init; } = "15s";

    private CancellationToken Bound => _bound.Token;

    private string Logs =>
        string.Join('\n', _services.Select(static (service, machine) => $"Machine {machine + 1}:\n{service?.Said}"));

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess? service in _services)
        {
            await (service?.DisposeAsync() ?? ValueTask.CompletedTask);
        }

        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    /// <summary>Returns the lines of each command block in a page of docs/operations.</summary>
    internal static async Task<(string Before, string[] Lines)[]> ReadAsync(string page) =>
        [
            .. from block in MarkdownBlock.Of(
                await File.ReadAllTextAsync(
                    Path.Join(SourceTree.Root, "docs", "operations", page),
                    TestContext.Current.CancellationToken
                )
            )
            where block.Language is "sh" or "console"
            let lines = block.Text.TrimEnd('\n').Split('\n')
            select (block.Before, (string[])[.. lines.Select(static line => line.TrimStart('$', ' '))]),
        ];

    /// <summary>Follows the page from the step that creates the secret, skipping the package installation.</summary>
    /// <param name="configure">A command that adds to the first machine's settings before they are copied.</param>
    internal async Task BuildAsync(string configure = "true")
    {
        (string Before, string[] Lines)[] blocks = await ReadAsync("three-machines.md");
        int secret = Array.FindIndex(blocks, static block =>
            block.Lines[0].StartsWith("graft init ", StringComparison.Ordinal)
        );
        Assert.Equal(1, secret);
        foreach ((string before, string[] lines) in blocks[secret..])
        {
            if (lines[0].StartsWith("#!", StringComparison.Ordinal))
            {
                await TypeAsync(0, string.Join('\n', lines));
                continue;
            }

            int count = before.Contains("**each**", StringComparison.Ordinal) ? Count : 1;
            foreach (int machine in Enumerable.Range(0, count))
            {
                foreach (string line in lines)
                {
                    string own = $"=10.0.0.{machine + 1}:";
                    await TypeAsync(machine, line.Replace("=10.0.0.1:", own, StringComparison.Ordinal));
                }
            }

            // Steps that the page describes in prose after these blocks.
            if (lines[0].StartsWith("graft init ", StringComparison.Ordinal))
            {
                File.Delete(PathOn(0, "/etc/graft/ca-key.pem"));
                await TypeAsync(0, configure);
            }

            CopySettings();
        }
    }

    /// <summary>Simulates replacing a machine's disk with one that has only Graft and its settings.</summary>
    internal async Task LoseDiskAsync(int machine)
    {
        await _services[machine]!.DisposeAsync();
        _services[machine] = null;
        Directory.Delete(PathOn(machine, "/var/lib/graft"), recursive: true);
    }

    /// <summary>Kills all nodes, and deletes all their files except <c>/mnt/safe</c> and the backups.</summary>
    internal async Task LoseAllAsync()
    {
        foreach (int machine in Enumerable.Range(0, Count))
        {
            await (_services[machine]?.DisposeAsync() ?? ValueTask.CompletedTask);
            _services[machine] = null;
            await TypeAsync(machine, "rm -rf /etc/graft /etc/default/graft /var/lib/graft /var/lib/site /srv/site");
            await TypeAsync(machine, "rm -rf /var/lib/app");
        }
    }

    /// <summary>Runs a command line on a machine and returns its output.</summary>
    /// <param name="machine">The zero-based machine index.</param>
    /// <param name="line">The command as the page shows it.</param>
    /// <param name="code">The expected exit code.</param>
    internal async Task<string> TypeAsync(int machine, string line, int code = 0)
    {
        string[] words = line.Split(' ');
        if (words[0] == "systemctl")
        {
            Assert.Equal(
                Application is not null ? "app"
                    : Site is not null ? "site"
                    : "graft",
                words[^1]
            );
            await ServeAsync(machine, words[1]);
            return "";
        }

        (int ended, string said) = await RunAsync(machine, line);
        Assert.True(ended == code, $"'{line}' ended with {ended}, not {code}:\n{said}\n{Logs}");
        return said;
    }

    /// <summary>
    /// Repeats a command until it has the expected exit code and output, because a node takes time to join.
    /// </summary>
    internal async Task<string> UntilAsync(int machine, string line, int code = 0, string says = "")
    {
        if (line.StartsWith("systemctl ", StringComparison.Ordinal))
        {
            return await TypeAsync(machine, line);
        }

        (_, string said) = await Poll.UntilAsync(
            () => RunAsync(machine, line),
            last => last.Code == code && last.Said.Contains(says, StringComparison.Ordinal),
            () => $"Expected '{line}' to exit with {code}.\n{Logs}"
        );
        return said;
    }

    private async Task ServeAsync(int machine, string verb)
    {
        if (verb is "stop" or "restart" && _services[machine] is { } running)
        {
            await running.StopAsync(Bound);
        }

        if (verb is "start" or "restart" or "enable")
        {
            await (_services[machine]?.DisposeAsync() ?? ValueTask.CompletedTask);
            _services[machine] = await StartAsync(machine);
        }
    }

    private async Task<ExampleProcess> StartAsync(int machine)
    {
        if (Application is var (program, service))
        {
            ILookup<string, string[]> lines = Here(machine, service)
                .Split('\n')
                .Select(static line => line.Split('=', 3))
                .ToLookup(static parts => parts[0], static parts => parts[1..]);
            return ExampleProcess.Start(
                program,
                lines["ExecStart"].Single()[0].Split(' ').Skip(1),
                [.. lines["Environment"].Select(static pair => (pair[0], pair[1])), .. NoSystemRoots]
            );
        }

        if (Site is not null)
        {
            Directory.CreateDirectory(PathOn(machine, "/srv/site"));
            return ExampleProcess.Start(
                GraftCommand.Project,
                ["run", _addresses[machine], .. Site(machine).Select(word => Here(machine, word))],
                [("GRAFT_CONFIG", PathOn(machine, "/etc/graft/graft.yml")), .. NoSystemRoots]
            );
        }

        string unit = await File.ReadAllTextAsync(Path.Join(SourceTree.Root, "deploy", "graft.service"), Bound);
        Dictionary<string, string> settings = (await File.ReadAllLinesAsync(PathOn(machine, ServiceSettings), Bound))
            .Select(static line => line.Split('=', 2))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);
        string command = Assert.Single(unit.Split('\n'), static line =>
            line.StartsWith("ExecStart=", StringComparison.Ordinal)
        );

        // systemd drops an unset variable.
        IEnumerable<string> words = command
            .Split(' ')
            .Skip(1)
            .Select(word => word.StartsWith('$') ? settings.GetValueOrDefault(word[1..], "") : word)
            .Where(static word => word.Length > 0)
            .Select(word => Here(machine, word));
        return ExampleProcess.Start(
            GraftCommand.Project,
            [.. words, "--tied"],
            [("GRAFT_CONFIG", PathOn(machine, "/etc/graft/graft.yml")), .. NoSystemRoots]
        );
    }

    private async Task<(int Code, string Said)> RunAsync(int machine, string line)
    {
        var start = new ProcessStartInfo("bash", ["-c", $"{Prelude}{{ {Here(machine, line)}\n}} 2>&1"])
        {
            WorkingDirectory = _root,
            RedirectStandardOutput = true,
            RedirectStandardInput = true,
            UseShellExecute = false,
        };
        start.Environment["GRAFT_PROGRAM"] = GraftCommand.InShell;
        Array.ForEach(NoSystemRoots, each => start.Environment[each.Name] = each.Value);

        // Bootstrapping waits for three processes to start, and no test expects it to time out.
        start.Environment["GRAFT_TIMEOUT"] = line.StartsWith("graft bootstrap", StringComparison.Ordinal)
            ? HangLimit.Argument
            : CommandTimeout;
        if (File.Exists(PathOn(machine, "/etc/graft/graft.yml")))
        {
            start.Environment["GRAFT_CONFIG"] = PathOn(machine, "/etc/graft/graft.yml");
        }

        // The password that a user would enter at the prompt.
        if (line.Contains("--user root", StringComparison.Ordinal))
        {
            start.Environment["GRAFT_PASSWORD"] = Password;
        }

        using Process shell = Process.Start(start)!;
        try
        {
            shell.StandardInput.Close();
            string said = await shell.StandardOutput.ReadToEndAsync(Bound);
            await shell.WaitForExitAsync(Bound);
            return (shell.ExitCode, said);
        }
        finally
        {
            if (!shell.HasExited)
            {
                shell.Kill(entireProcessTree: true);
            }
        }
    }

    /// <summary>Copies the first machine's settings to the others, with each machine's own root directory.</summary>
    internal void CopySettings()
    {
        foreach (int machine in Enumerable.Range(1, Count - 1))
        {
            Directory.CreateDirectory(PathOn(machine, "/etc/graft"));
            foreach (string file in Directory.GetFiles(PathOn(0, "/etc/graft")))
            {
                // Like rsync, never show a partly written file to a node that is starting.
                string copy = PathOn(machine, "/etc/copy");
                string text = File.ReadAllText(file);
                File.WriteAllText(copy, text.Replace(PathOn(0, ""), PathOn(machine, ""), StringComparison.Ordinal));
                File.Move(copy, PathOn(machine, $"/etc/graft/{Path.GetFileName(file)}"), overwrite: true);
            }
        }
    }

    // Rewrites a command line to use this machine's files and local addresses.
    private string Here(int machine, string line)
    {
        string here = OwnPath().Replace(line, match => PathOn(machine, match.Value));
        here = Address().Replace(here, match => _addresses[match.Groups["machine"].Value[0] - '1']);
        here = here.Replace(" /backups/graft", $" {Archive}", StringComparison.Ordinal)
            .Replace("/var/backups", $"{_root}/backups", StringComparison.Ordinal)
            .Replace("0.0.0.0:4101", _addresses[machine], StringComparison.Ordinal)
            .Replace("127.0.0.1:8000", _sites[machine], StringComparison.Ordinal);
        here = Host().Replace(here, "127.0.0.1");
        return here.Replace(
            "graft user add root admin",
            $"graft user add root admin --new-password-file {_root}/password",
            StringComparison.Ordinal
        );
    }

    private string PathOn(int machine, string path) => $"{_root}/m{machine + 1}{path}";

    [GeneratedRegex(
        "/(etc|var/lib|srv|mnt)/(graft|default|site|app|safe)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex OwnPath();

    [GeneratedRegex(
        @"10\.0\.0\.(?<machine>[1-3]):(8080|4000|4101)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Address();

    [GeneratedRegex(@"10\.0\.0\.[1-3]", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Host();
}
