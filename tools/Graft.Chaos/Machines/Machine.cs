using System.Diagnostics;
using System.Globalization;

namespace Graft.Chaos;

/// <summary>One machine: a directory, an address and all processes started on it.</summary>
/// <param name="number">The 1-based machine number.</param>
/// <param name="directory">The machine's directory.</param>
/// <param name="network">The network between the machines.</param>
internal sealed class Machine(int number, string directory, MachineNetwork network)
{
    // All of the machine's processes inherit this environment variable, which is how they are found.
    private const string Mark = "GRAFT_CHAOS_MACHINE";

    private static readonly TimeSpan StopTimeout = TimeSpan.FromMinutes(2);

    // Enough for an error message and its details.
    private const int LastLines = 10;

    // The exit code when SIGTERM arrives before the node is up.
    private const int Interrupted = 130;

    // Prevents a race between stopping a node on purpose and restarting one that has exited.
    private readonly Lock _gate = new();

    private readonly string _mark = $"{Mark}={directory}\0";
    private Process? _node;

    internal int Number => number;

    internal string Directory => directory;

    /// <summary>The node's data directory.</summary>
    internal string Data => Path.Join(directory, "data");

    /// <summary>The file with the output of the node and its application.</summary>
    internal string Log => Path.Join(directory, "log");

    /// <summary>Whether the node was stopped on purpose.</summary>
    internal bool IsDown { get; private set; } = true;

    /// <summary>The periods in which the machine's processes were frozen or killed.</summary>
    internal UnableTimes Unable { get; } = new();

    /// <summary>The arguments to <c>graft</c> that start the node.</summary>
    internal required IReadOnlyList<string> Arguments { get; init; }

    /// <summary>Additional environment variables for all of the machine's processes.</summary>
    internal Dictionary<string, string> Environment { get; } =
        new(StringComparer.Ordinal)
        {
            // A released build would reject the flag.
            ["GRAFT_ALLOW_NO_TLS"] = "true",
        };

    /// <summary>The graft command in this program's own directory.</summary>
    internal static IReadOnlyList<string> Graft { get; } =
    [System.Environment.ProcessPath!, Path.Join(AppContext.BaseDirectory, "Graft.Cli.dll")];

    /// <summary>The graft command that the next start uses.</summary>
    internal IReadOnlyList<string> Installed { get; set; } = Graft;

    /// <summary>Starts the node without waiting for it.</summary>
    internal void Start()
    {
        _node?.Dispose();
        _node = Launch([.. Installed, .. Arguments]);
        IsDown = false;
    }

    /// <summary>Starts a command on the machine, with its output going to the machine's log.</summary>
    internal Process Launch(IReadOnlyList<string> command) => Launch(command, Log);

    /// <summary>Runs a command with the machine's installed graft version and waits for it to exit.</summary>
    /// <returns>The exit code and the combined output.</returns>
    internal async Task<(int Code, string Said)> TypeAsync(IReadOnlyList<string> words, CancellationToken cancellation)
    {
        string outputPath = Path.Join(directory, $"typed-{Guid.NewGuid():N}");
        using Process process = Launch([.. Installed, .. words], outputPath);
        await process.WaitForExitAsync(cancellation);
        string text = await File.ReadAllTextAsync(outputPath, cancellation);
        File.Delete(outputPath);
        return (process.ExitCode, text);
    }

    private Process Launch(IReadOnlyList<string> command, string output)
    {
        System.IO.Directory.CreateDirectory(directory);
        string[] words = ["-c", "exec \"$@\" >>\"$0\" 2>&1", output, .. network.PrefixFor(number), .. command];
        var start = new ProcessStartInfo("sh", words)
        {
            UseShellExecute = false,
            WorkingDirectory = directory,
            RedirectStandardInput = true,
        };
        foreach ((string name, string value) in Environment)
        {
            start.Environment[name] = value;
        }

        start.Environment[Mark] = directory;
        return Process.Start(start)!;
    }

    /// <summary>Finds all of the machine's processes.</summary>
    internal IReadOnlyList<MachineProcess> Find()
    {
        var found = new List<MachineProcess>();
        foreach (string folder in System.IO.Directory.EnumerateDirectories("/proc"))
        {
            if (
                !int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out int id)
                || id == System.Environment.ProcessId
            )
            {
                continue;
            }

            try
            {
                if (File.ReadAllText(Path.Join(folder, "environ")).Contains(_mark, StringComparison.Ordinal))
                {
                    found.Add(new MachineProcess(id, PartOf(File.ReadAllText(Path.Join(folder, "cmdline")))));
                }
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // The process has exited or belongs to another user.
            }
        }

        return found;
    }

    /// <summary>Sends a signal to all processes of the given kinds.</summary>
    internal void Signal(int signal, params ProcessPart[] parts)
    {
        foreach (MachineProcess process in Find().Where(each => parts.Contains(each.Part)))
        {
            ProcessSignals.TrySend(process.Id, signal);
        }

        Unable.Note(signal, parts);
    }

    /// <summary>Sends SIGKILL to the node only.</summary>
    internal void KillNode()
    {
        ExpectEnd();
        Signal(ProcessSignals.Kill, ProcessPart.Node);
    }

    /// <summary>Kills all processes. Like a power failure, except that data written to files survives.</summary>
    internal void KillAll()
    {
        ExpectEnd();
        Unable.Note(ProcessSignals.Kill, ProcessPart.Node, ProcessPart.Supervisor);
        while (Find() is { Count: > 0 } left)
        {
            foreach (MachineProcess process in left)
            {
                ProcessSignals.TrySend(process.Id, ProcessSignals.Kill);
            }
        }
    }

    /// <summary>Sends SIGTERM and waits for a graceful shutdown.</summary>
    /// <returns>An error message; null on success.</returns>
    internal async Task<string?> StopAsync(CancellationToken cancellation)
    {
        ExpectEnd();
        Signal(ProcessSignals.Terminate, ProcessPart.Node);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(StopTimeout);
        try
        {
            await _node!.WaitForExitAsync(timeout.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return $"machine {number}: the node didn't exit within {StopTimeout.TotalSeconds} s of SIGTERM";
        }

        // The node exits with the last exit code of its application.
        return _node.ExitCode is 0 or 1 or Interrupted or 128 + ProcessSignals.Kill or 128 + ProcessSignals.Terminate
            ? null
            : $"machine {number}: the node exited with unexpected status {_node.ExitCode} after SIGTERM";
    }

    /// <summary>
    /// Checks whether the node has exited unexpectedly. A node that failed to start in time is restarted, as a service
    /// manager would do, because the disk may have been too slow.
    /// </summary>
    /// <returns>An error message; null if there is no problem.</returns>
    internal string? FindEnd()
    {
        lock (_gate)
        {
            if (IsDown || _node is not { HasExited: true } ended)
            {
                return null;
            }

            if (
                ended.ExitCode == 1
                && File.ReadLines(Log)
                    .TakeLast(LastLines)
                    .Any(static line => line.StartsWith("error: the node failed to start", StringComparison.Ordinal))
            )
            {
                Start();
                return null;
            }

            return $"machine {number}: the node exited unexpectedly with status {ended.ExitCode}";
        }
    }

    /// <summary>Marks the node's coming exit as expected.</summary>
    internal void ExpectEnd()
    {
        lock (_gate)
        {
            IsDown = true;
        }
    }

    private static ProcessPart PartOf(string words)
    {
        string[] all = words.Split('\0');
        int graft = Array.FindIndex(all, static word => word.EndsWith("Graft.Cli.dll", StringComparison.Ordinal));
        int program = Array.FindIndex(all, static word => word.EndsWith("program.py", StringComparison.Ordinal));
        return (graft, program) switch
        {
            (1, _) => all[2] switch
            {
                "supervise" => ProcessPart.Supervisor,
                "run" or "start" => ProcessPart.Node,
                _ => ProcessPart.Other,
            },
            (_, > 0) when all[program + 1] == "serve" => ProcessPart.Program,
            (_, > 0) => ProcessPart.Worker,
            _ => ProcessPart.Other,
        };
    }
}
