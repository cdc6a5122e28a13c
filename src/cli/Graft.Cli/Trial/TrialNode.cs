using System.Diagnostics;
using Graft.Network;

namespace Graft.Cli;

/// <summary>A node of a trial. Runs as a child process that exits with this process.</summary>
/// <param name="name">The node's name.</param>
/// <param name="address">The node's address.</param>
/// <param name="root">The trial's directory.</param>
internal sealed class TrialNode(string name, NodeAddress address, string root)
{
    // A symbolic link next to the data directory, which marks a trial node and leads to its working directory.
    private const string CopyLink = "../.graft-trial-copy";

    private Process? _process;

    internal string Name => name;

    internal NodeAddress Address => address;

    /// <summary>The node's copy of the application's directory.</summary>
    /// <remarks>
    /// All copies have the original's name, because a replicated directory is identified by its name.
    /// </remarks>
    internal required string WorkingDirectory { get; init; }

    internal string DataDirectory => Path.Join(root, name, "graft-data");

    internal bool IsRunning => _process is { HasExited: false };

    internal int? ProcessId => _process?.Id;

    /// <summary>The exit code, if the process has exited without <see cref="KillAsync"/>.</summary>
    internal int? ExitCode => _process is { HasExited: true } process ? process.ExitCode : null;

    /// <summary>Returns the working directory of the trial node with this data directory, or else null.</summary>
    internal static string? FindCopy(string dataDirectory) =>
        new FileInfo(Path.Join(dataDirectory, CopyLink)).LinkTarget;

    /// <param name="arguments">The arguments of <c>graft</c>.</param>
    /// <param name="relocate">Redirects the paths in an environment variable to this node's copy.</param>
    /// <param name="print">Receives each line of the node's and the application's output.</param>
    internal void Start(IEnumerable<string> arguments, Func<string, string> relocate, Action<string> print)
    {
        if (FindCopy(DataDirectory) is null)
        {
            File.CreateSymbolicLink(
                Path.GetFullPath(CopyLink, DataDirectory),
                Graft.Run.Supervisor.PhysicalPath.Resolve(WorkingDirectory)
            );
        }

        ProcessStartInfo start = DemoNode.OwnProcess(arguments);
        start.WorkingDirectory = WorkingDirectory;
        foreach ((string variable, string? value) in start.Environment.ToArray())
        {
            // The temporary directory holds sockets, whose paths must stay short.
            start.Environment[variable] = value is null || variable == "TMPDIR" ? value : relocate(value);
        }

        start.Environment["PWD"] = WorkingDirectory;
        _process = Process.Start(start) ?? throw new IOException($"Failed to start the process for {name}.");
        _process.OutputDataReceived += Print;
        _process.ErrorDataReceived += Print;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();

        void Print(object sender, DataReceivedEventArgs line)
        {
            if (line.Data is { } text)
            {
                print($"{name} | {text}");
            }
        }
    }

    /// <summary>Kills the node and its application, as the loss of a machine would.</summary>
    internal async Task KillAsync()
    {
        if (_process is { } process)
        {
            process.Kill();
            await Task.Run(() => Graft.Run.Supervisor.LastRun.End(DataDirectory), CancellationToken.None);

            // Also waits for the end of the output.
            await process.WaitForExitAsync(CancellationToken.None);
            process.Dispose();
            _process = null;
        }
    }
}
