using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Text;

namespace Graft;

/// <summary>A long-lived external program that runs as a real process.</summary>
internal sealed class ProcessProgram : IProgram
{
    private const int ErrorsKept = 4 << 10;

    // The time after which a stopping group kills the program anyway.
    private static readonly TimeSpan ExitTimeout = ApplyPipeline.MachineLimit;

    private readonly string _path;
    private readonly Process _process;
    private readonly ExternalOptions _options;
    private readonly PipeReader _output;
    private readonly Lock _gate = new();
    private readonly StringBuilder _errors = new();
    private readonly Task _listening;
    private SequencePosition? _consumed;

    internal ProcessProgram(string path, Process process, ExternalOptions options)
    {
        (_path, _process, _options) = (path, process, options);
        _output = PipeReader.Create(process.StandardOutput.BaseStream);
        _listening = ListenAsync();
    }

    public async ValueTask WriteAsync(ReadOnlyMemory<byte> lines)
    {
        using var limit = new CancellationTokenSource(_options.Timeout, TimeProvider.System);
        try
        {
            Stream input = _process.StandardInput.BaseStream;
            await input.WriteAsync(lines, limit.Token);
            await input.FlushAsync(limit.Token);
        }
        catch (Exception failure)
            when (failure is IOException or OperationCanceledException or InvalidOperationException)
        {
            throw new ExternalProgramException(
                $"{_path} is not reading its standard input. {DescribeErrors()}",
                failure
            );
        }
    }

    public void Kill() => ProcessHost.Kill(_process);

    public async ValueTask<ReadOnlyMemory<byte>> ReadLineAsync(CancellationToken cancellation)
    {
        if (_consumed is { } consumed)
        {
            _output.AdvanceTo(consumed);
            _consumed = null;
        }

        using var limit = new CancellationTokenSource(_options.Timeout, TimeProvider.System);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        while (true)
        {
            ReadResult read;
            try
            {
                read = await _output.ReadAsync(either.Token);
            }
            catch (OperationCanceledException exception) when (!cancellation.IsCancellationRequested)
            {
                throw new ExternalProgramException(
                    $"{_path} did not respond within {_options.Timeout.TotalSeconds:0.#} s. {DescribeErrors()}",
                    exception
                )
                {
                    IsLate = true,
                };
            }

            if (read.Buffer.PositionOf((byte)'\n') is { } end)
            {
                ReadOnlySequence<byte> line = read.Buffer.Slice(0, end);
                _consumed = read.Buffer.GetPosition(1, end);
                return line.IsSingleSegment ? line.First : line.ToArray();
            }

            if (read.Buffer.Length > _options.OutputBytesMax)
            {
                throw new ExternalProgramException(
                    $"{_path} wrote a line that exceeds the limit of {_options.OutputBytesMax} bytes (OutputBytesMax)."
                );
            }

            if (read.IsCompleted)
            {
                await DrainErrorsAsync();
                throw new ExternalProgramException(
                    $"{_path} exited unexpectedly, and its state is lost. {DescribeErrors()}"
                );
            }

            _output.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    public async ValueTask DisposeAsync()
    {
        using (_process)
        {
            try
            {
                // End of input signals the program to exit.
                _process.StandardInput.Close();
                using var limit = new CancellationTokenSource(ExitTimeout, TimeProvider.System);
                await _process.WaitForExitAsync(limit.Token);
            }
            catch (Exception failure)
                when (failure is IOException or OperationCanceledException or InvalidOperationException)
            {
                ProcessHost.Kill(_process);
            }

            await DrainErrorsAsync();
        }
    }

    private async Task ListenAsync()
    {
        char[] buffer = new char[1024];
        try
        {
            while (await _process.StandardError.ReadAsync(buffer, CancellationToken.None) is > 0 and int count)
            {
                lock (_gate)
                {
                    _errors.Append(buffer, 0, count);
                    if (_errors.Length > ErrorsKept)
                    {
                        _errors.Remove(0, _errors.Length - ErrorsKept);
                    }
                }
            }
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            // The process has exited or been disposed.
        }
    }

    private async Task DrainErrorsAsync()
    {
        try
        {
            await _listening.WaitAsync(TimeSpan.FromSeconds(1), TimeProvider.System);
        }
        catch (TimeoutException)
        {
            // Another process holds the program's standard error open.
        }
    }

    private string DescribeErrors()
    {
        lock (_gate)
        {
            string stderr = _errors.ToString().Trim();
            return stderr.Length == 0
                ? "The program wrote nothing to standard error."
                : $"Its standard error ends with: {stderr}";
        }
    }
}
