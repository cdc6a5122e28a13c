using System.Diagnostics;
using System.Text;
using Graft.Network;

namespace Graft.NodeProcess;

/// <summary>
/// A handle to a node running as a child process. The child exits at the latest when its parent does.
/// </summary>
internal sealed class NodeChild : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Process _process;
    private readonly StringBuilder _errors = new();

    private NodeChild(Process process)
    {
        _process = process;
        _process.ErrorDataReceived += (_, line) =>
        {
            lock (_errors)
            {
                _errors.AppendLine(line.Data);
            }
        };
        _process.BeginErrorReadLine();
    }

    /// <summary>The address that the node listens on.</summary>
    internal NodeAddress Address { get; private set; }

    /// <summary>The node's id, as a string.</summary>
    internal string Node { get; private set; } = "";

    internal bool HasExited => _process.HasExited;

    internal int ExitCode => _process.ExitCode;

    /// <summary>The process's standard error output so far.</summary>
    internal string Errors
    {
        get
        {
            lock (_errors)
            {
                return _errors.ToString().Trim();
            }
        }
    }

    /// <summary>The CPU time that the process has used.</summary>
    internal TimeSpan Processor
    {
        get
        {
            _process.Refresh();
            return _process.TotalProcessorTime;
        }
    }

    /// <summary>The process's resident memory.</summary>
    internal long ResidentBytes
    {
        get
        {
            _process.Refresh();
            return _process.WorkingSet64;
        }
    }

    /// <summary>Starts a node and waits until it is ready.</summary>
    /// <exception cref="IOException">
    /// The process exited or timed out. The message contains its standard error.
    /// </exception>
    internal static async Task<NodeChild> StartAsync(NodeChildOptions options, CancellationToken cancellation)
    {
        var start = new ProcessStartInfo("dotnet", [options.Program, .. options.Arguments()])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        var child = new NodeChild(Process.Start(start) ?? throw new IOException("Failed to start the node process."));
        try
        {
            await child.AwaitReadyAsync(cancellation);
            return child;
        }
        catch
        {
            await child.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc cref="LoadOrder.GiveAsync"/>
    internal Task<LoadResult> LoadAsync(LoadOrder order, Func<Task> edge, CancellationToken cancellation) =>
        order.GiveAsync(_process.StandardInput, _process.StandardOutput, "", edge, cancellation);

    /// <inheritdoc cref="PoolBlock.OrderAsync"/>
    internal Task<(ulong Before, ulong After)> BlockPoolAsync(int seconds, CancellationToken cancellation) =>
        PoolBlock.OrderAsync(_process.StandardInput, _process.StandardOutput, seconds, cancellation);

    /// <summary>Kills the process with SIGKILL to simulate a crash.</summary>
    internal async Task KillAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync(CancellationToken.None);
    }

    /// <summary>Requests a graceful shutdown and waits for it.</summary>
    /// <returns>The exit code.</returns>
    /// <exception cref="TimeoutException">The process didn't exit within a minute.</exception>
    internal async Task<int> StopAsync()
    {
        ProcessSignal.Send(_process, ProcessSignal.Terminate);
        await _process.WaitForExitAsync(CancellationToken.None).WaitAsync(Patience);
        return _process.ExitCode;
    }

    /// <summary>Freezes the process with SIGSTOP.</summary>
    internal void Suspend() => ProcessSignal.Send(_process, ProcessSignal.Stop);

    internal void Resume() => ProcessSignal.Send(_process, ProcessSignal.Continue);

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            await KillAsync();
        }

        _process.Dispose();
    }

    private async Task AwaitReadyAsync(CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Patience);
        string? line;
        try
        {
            line = await _process.StandardOutput.ReadLineAsync(timeout.Token);
        }
        catch (OperationCanceledException late) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException($"The node didn't become ready within {Patience.TotalSeconds:0} s. {Errors}", late);
        }

        string[] words = line?.Split(' ') ?? [];
        if (words is not [NodeProcessCommand.Ready, string address, string node])
        {
            await _process.WaitForExitAsync(timeout.Token);
            throw new IOException($"The node exited with status {_process.ExitCode}. {Errors}");
        }

        (Address, Node) = (NodeAddress.Parse(address), node);
    }
}
