using System.Diagnostics;
using System.Text;

namespace Graft.Bench.Http;

/// <summary>A server's child process, which is killed on disposal.</summary>
internal sealed class ServerChild : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly Process _process;
    private readonly StringBuilder _errors = new();
    private TimeSpan? _timeAtKill;

    private ServerChild(Process process)
    {
        _process = process;
        _process.ErrorDataReceived += (_, line) =>
        {
            lock (_errors)
            {
                // Normal output is long, and its tail is enough to diagnose a failure.
                _errors.AppendLine(line.Data);
                _errors.Remove(0, Math.Max(0, _errors.Length - 4000));
            }
        };
        _process.BeginErrorReadLine();
    }

    internal int Id => _process.Id;

    /// <summary>The CPU time that the process has used.</summary>
    internal TimeSpan ProcessorTime
    {
        get
        {
            _process.Refresh();
            return _timeAtKill ?? _process.TotalProcessorTime;
        }
    }

    /// <summary>The resident memory, the threads and the open files.</summary>
    internal (long Bytes, int Threads, int Files) Resources
    {
        get
        {
            _process.Refresh();
            return (_process.WorkingSet64, _process.Threads.Count, _process.HandleCount);
        }
    }

    internal IEnumerable<string> Arguments => _process.StartInfo.ArgumentList;

    internal void Kill()
    {
        _timeAtKill = ProcessorTime;
        _process.Kill();
    }

    /// <summary>Starts a server process.</summary>
    /// <exception cref="IOException">The program could not be started.</exception>
    internal static ServerChild Start(string program, IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        try
        {
            return new ServerChild(Process.Start(start) ?? throw new IOException($"Failed to start {program}."));
        }
        catch (System.ComponentModel.Win32Exception exception)
        {
            throw new IOException($"Failed to start {program}: {exception.Message}", exception);
        }
    }

    /// <summary>Reads the next line of standard output.</summary>
    /// <exception cref="IOException">
    /// The process exited or timed out. The message contains its standard error.
    /// </exception>
    internal async Task<string> ReadLineAsync(CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        try
        {
            return await _process.StandardOutput.ReadLineAsync(timeout.Token)
                ?? throw new IOException($"A server exited unexpectedly. {Errors()}");
        }
        catch (OperationCanceledException late) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException($"A server didn't become ready within {Timeout.TotalSeconds:0} s. {Errors()}", late);
        }
    }

    /// <summary>Throws if the process has exited.</summary>
    /// <exception cref="IOException">The process has exited. The message contains its standard error.</exception>
    internal void ExpectRunning()
    {
        if (_process.HasExited)
        {
            throw new IOException($"A server exited with status {_process.ExitCode}. {Errors()}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            await _process.WaitForExitAsync();
        }

        _process.Dispose();
    }

    private string Errors()
    {
        lock (_errors)
        {
            return _errors.ToString().Trim();
        }
    }
}
