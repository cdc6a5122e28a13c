using System.Diagnostics;
using System.Text;

namespace Graft.Run;

/// <summary>
/// Copies the application's stdout and stderr to the node's, and retains the latest output. Thread-safe.
/// </summary>
/// <remarks>The output can contain secrets, so only administrators may read it.</remarks>
/// <param name="capacity">The number of bytes to retain.</param>
internal sealed class ProgramOutput(int capacity = 256 << 10)
{
    // The default capacity of a pipe (pipe(7)), so that one read rarely splits one of the application's writes.
    private const int ReadSize = 64 << 10;

    private readonly Lock _gate = new();
    private readonly byte[] _ring = new byte[capacity];
    private long _written;

    /// <summary>Starts the supervisor. A terminal is passed on unchanged, so that it stays interactive.</summary>
    /// <returns>The process, and a task that completes when all of its output has been copied.</returns>
    /// <exception cref="IOException">The process could not be started.</exception>
    internal (Process Process, Task Copying) Start(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = Console.IsOutputRedirected;
        start.RedirectStandardError = Console.IsErrorRedirected;
        Process process = Process.Start(start) ?? throw new IOException("The supervisor process could not be started.");
        return (
            process,
            Task.WhenAll(
                start.RedirectStandardOutput
                    ? CopyAsync(process.StandardOutput.BaseStream, Console.OpenStandardOutput())
                    : Task.CompletedTask,
                start.RedirectStandardError
                    ? CopyAsync(process.StandardError.BaseStream, Console.OpenStandardError())
                    : Task.CompletedTask
            )
        );
    }

    /// <summary>Returns the retained output, starting at a complete line if older output was dropped.</summary>
    internal string Read()
    {
        lock (_gate)
        {
            if (_written <= _ring.Length)
            {
                return Encoding.UTF8.GetString(_ring, 0, (int)_written);
            }

            int oldest = (int)(_written % _ring.Length);
            byte[] all = [.. _ring.AsSpan(oldest), .. _ring.AsSpan(0, oldest)];
            return Encoding.UTF8.GetString(all.AsSpan(all.AsSpan(..^1).IndexOf((byte)'\n') + 1));
        }
    }

    /// <summary>Copies a stream until it ends, and disposes both streams.</summary>
    /// <remarks>Uses its own thread, because a write blocks for as long as the node's reader is slow.</remarks>
    internal Task CopyAsync(Stream from, Stream to) =>
        Task.Factory.StartNew(
            () => Copy(from, to),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private void Copy(Stream from, Stream to)
    {
        using (from)
        using (to)
        {
            byte[] buffer = new byte[ReadSize];
            while (from.Read(buffer) is > 0 and int length)
            {
                Append(buffer.AsSpan(0, length));
                try
                {
                    to.Write(buffer, 0, length);
                }
                catch (Exception failure)
                    when (failure is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
                {
                    // The log's disk is full, or the file is too large. Keep reading, or the application would block.
                }
            }
        }
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            while (!bytes.IsEmpty)
            {
                int position = (int)(_written % _ring.Length);
                int count = Math.Min(bytes.Length, _ring.Length - position);
                bytes[..count].CopyTo(_ring.AsSpan(position));
                bytes = bytes[count..];
                _written += count;
            }
        }
    }
}
