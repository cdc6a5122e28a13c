using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>A demo node. Runs as a child process that exits with this process.</summary>
internal sealed class DemoNode : IAsyncDisposable
{
    private readonly string _directory;
    private Process? _process;

    internal DemoNode(string name, string directory) => (Name, _directory) = (name, directory);

    internal string Name { get; }

    /// <summary>The listen address, or null before the first start.</summary>
    internal NodeAddress? Address { get; private set; }

    /// <summary>The node ID, as reported by the node.</summary>
    internal string Id { get; private set; } = "";

    internal bool IsRunning => _process is { HasExited: false };

    /// <summary>The directory of the continuous backup, which all nodes share.</summary>
    internal string Archive => Path.GetFullPath(Path.Join(_directory, "archive"));

    private string LogFile => Path.Join(_directory, $"{Name}.log");

    /// <summary>Starts the node, reusing any existing data, and waits until the node is ready.</summary>
    /// <param name="listen">The listen address for the first start.</param>
    /// <param name="peer">A member of the cluster to join, or null to bootstrap a new cluster.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    internal async Task StartAsync(NodeAddress listen, NodeAddress? peer, CancellationToken cancellation)
    {
        string[] joinArguments = peer is { } member ? ["-c", member.ToString()] : ["--bootstrap"];
        ProcessStartInfo start = OwnProcess([
            "start",
            (Address ?? listen).ToString(),
            "--name",
            Name,
            "--data",
            Path.Join(_directory, Name),
            "--archive",
            Archive,
            "--json",
            "--tied",
            "--log-level",
            "info",
            .. joinArguments,
        ]);

        // The nodes share a machine, so they start sooner if they don't spin or optimize their startup code. The
        // numbers are hexadecimal (clrconfigvalues.h in dotnet/runtime): 1,024 calls, counted after one second.
        start.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
        start.Environment.TryAdd("DOTNET_TC_CallCountThreshold", "400");
        start.Environment.TryAdd("DOTNET_TC_CallCountingDelayMs", "3E8");
        Process process = Process.Start(start) ?? throw new IOException($"Failed to start the process for {Name}.");
        _process = process;
        process.ErrorDataReceived += (_, line) =>
        {
            // The lines of one process are delivered sequentially.
            if (line.Data is { } text)
            {
                File.AppendAllText(LogFile, text + Environment.NewLine);
            }
        };
        process.BeginErrorReadLine();
        string? ready = await process.StandardOutput.ReadLineAsync(cancellation);
        if (ready is null)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"{Name} failed to start") { Facts = [.. Tail()] }
            );
        }

        using JsonDocument document = JsonDocument.Parse(ready);
        Address = NodeAddress.Parse(document.RootElement.GetProperty("address").GetString()!);
        Id = document.RootElement.GetProperty("id").GetString()!;
    }

    /// <summary>Kills the process to simulate a crash, with no further messages, writes or fsyncs.</summary>
    internal async Task CrashAsync()
    {
        if (_process is { } process)
        {
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None);
            process.Dispose();
            _process = null;
        }
    }

    /// <summary>Shuts the node down gracefully, leaving the data ready for a restart.</summary>
    internal async Task StopAsync()
    {
        if (_process is { } process)
        {
            process.StandardInput.Close();
            await process.WaitForExitAsync(CancellationToken.None);
            process.Dispose();
            _process = null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await CrashAsync();
        _process?.Dispose();
    }

    /// <summary>
    /// Creates the start info to run this executable with other arguments and all three standard streams redirected.
    /// </summary>
    internal static ProcessStartInfo OwnProcess(IEnumerable<string> arguments)
    {
        IReadOnlyList<string> command = OwnProgram.CommandFor(arguments);
        var start = new ProcessStartInfo(command[0], command.Skip(1))
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            // On Windows the default is the console's code page.
            StandardOutputEncoding = Encoding.UTF8,
            StandardErrorEncoding = Encoding.UTF8,
            UseShellExecute = false,
        };

        // The runtime creates debugger pipes in the temp directory, and a killed process leaves them behind.
        start.Environment["DOTNET_EnableDiagnostics"] = "0";

        // These variables configure the user's real cluster. The demo is a separate cluster without authentication.
        foreach (Setting setting in SettingCatalog.All.Except([SettingCatalog.Otlp, SettingCatalog.Replication]))
        {
            start.Environment.Remove(setting.Variable);
        }

        start.Environment[ConfigFiles.Variable] = ConfigFiles.Nothing;

        return start;
    }

    private string[] Tail() => File.Exists(LogFile) ? [.. File.ReadLines(LogFile).TakeLast(3)] : [];
}
