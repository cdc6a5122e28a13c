using System.ComponentModel;
using System.Diagnostics;

namespace Graft;

/// <summary>
/// Runs external programs as real processes. Continuations run on the thread pool, so this class is used only in
/// production, never in simulation.
/// </summary>
internal sealed class ProcessHost(string path, ExternalOptions options) : IProgramHost
{
    // After a program exits, all of its output is already in the pipes. If draining takes longer than this, another
    // process is holding the pipes open.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    public async ValueTask<ProgramEnd> RunAsync(string argument, CancellationToken cancellation)
    {
        using Process process = Start(argument);
        using var limit = new CancellationTokenSource(options.Timeout, TimeProvider.System);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            process.StandardInput.Close();
            Task<byte[]> output = ReadAsync(process, process.StandardOutput.BaseStream);
            Task<byte[]> errors = ReadAsync(process, process.StandardError.BaseStream);
            await process.WaitForExitAsync(either.Token);
            byte[] stdout = await output.WaitAsync(DrainTimeout, TimeProvider.System, CancellationToken.None);
            return new ProgramEnd(
                process.ExitCode,
                stdout,
                await errors.WaitAsync(DrainTimeout, TimeProvider.System, CancellationToken.None)
            );
        }
        catch (OperationCanceledException exception)
        {
            throw cancellation.IsCancellationRequested
                ? new ExternalProgramException($"{path} was killed, because this node is stopping.", exception)
                : new ExternalProgramException(
                    $"{path} timed out after {options.Timeout.TotalSeconds:0.#} s and was killed.",
                    exception
                );
        }
        catch (TimeoutException exception)
        {
            throw new ExternalProgramException(
                $"{path} has exited, but a child process is still running and holding its output open. "
                    + "The program must stop its child processes before exiting.",
                exception
            );
        }
        finally
        {
            Kill(process);
        }
    }

    IProgram IProgramHost.Start() => new ProcessProgram(path, Start(null), options);

    public override string ToString() => path;

    internal static void Kill(Process process)
    {
        try
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
            }
        }
        catch (Exception exception) when (exception is InvalidOperationException or Win32Exception)
        {
            // The process has already exited or is no longer accessible.
        }
    }

    private Process Start(string? argument)
    {
        var start = new ProcessStartInfo(path)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = options.WorkingDirectory ?? "",
        };
        foreach (string each in options.Arguments)
        {
            start.ArgumentList.Add(each);
        }

        if (argument is not null)
        {
            start.ArgumentList.Add(argument);
        }

        try
        {
            return Process.Start(start) ?? throw new ExternalProgramException($"{path} couldn't be started.");
        }
        catch (Exception failure) when (failure is Win32Exception or IOException or InvalidOperationException)
        {
            throw new ExternalProgramException($"{path} couldn't be started. {failure.Message}", failure);
        }
    }

    private async Task<byte[]> ReadAsync(Process process, Stream stream)
    {
        var all = new MemoryStream();
        byte[] buffer = new byte[16 << 10];
        try
        {
            while (await stream.ReadAsync(buffer, CancellationToken.None) is > 0 and int count)
            {
                Append(all, buffer.AsSpan(0, count));
            }
        }
        catch (ExternalProgramException)
        {
            // We stop reading, so the program would block and be misreported as timed out.
            Kill(process);
            throw;
        }

        return all.ToArray();
    }

    private void Append(MemoryStream all, ReadOnlySpan<byte> bytes)
    {
        all.Write(bytes);
        if (all.Length > options.OutputBytesMax)
        {
            throw new ExternalProgramException(
                $"{path} was killed, because its output exceeded the limit of {options.OutputBytesMax} bytes "
                    + $"(OutputBytesMax)."
            );
        }
    }
}
